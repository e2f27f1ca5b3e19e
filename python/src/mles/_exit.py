"""When the program ends, waits for storage reports, and fails if a message may not be stored."""

import asyncio
import atexit
import importlib
import os
import sys
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from ._background import background
from ._callbacks import await_callbacks

if TYPE_CHECKING:
    from ._driver import Driver

in_background: set["Driver"] = set()
unraised: dict["Driver", int] = {}  # The unstored messages that no NotStored has reported.
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=unraised.clear)
    os.register_at_fork(after_in_child=in_background.clear)


class _FailingStream:
    """Python exits with status 120 if its last flush of `sys.stderr` fails.

    An `atexit` function has no other way to fail, except `os._exit`, which would skip the program's own cleanup.
    """

    def __init__(self, stream: Any) -> None:
        self._stream = stream

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)

    def flush(self) -> None:
        self._stream.flush()
        if unraised and sys.is_finalizing():
            raise OSError("a message may not be stored")


@atexit.register
def _await_reports_at_exit() -> None:
    """For blocking clients that were not closed. They stay open, because a later `atexit` function may use them."""
    waiting = [driver for driver in in_background.copy() if driver.protocol.outbox.reports.are_awaited]
    if waiting:
        background().run(lambda: asyncio.gather(*(driver.await_reports() for driver in waiting)))
    if unraised and sys.stderr is not None:
        sys.stderr = _FailingStream(sys.stderr)


@lru_cache(maxsize=1)
def watch_child_process(_pid: int) -> None:
    """A forked child of `multiprocessing` runs none of our `atexit` functions, and ends with `os._exit`."""
    multiprocessing = sys.modules.get("multiprocessing")
    if multiprocessing is None or multiprocessing.parent_process() is None:
        return
    real_exit = os._exit

    def exit_after_reports(status: int) -> None:
        try:
            _await_reports_at_exit()
            await_callbacks()
        finally:
            real_exit(status or (120 if unraised else 0))

    # Only the final call waits. By then, the child's threads and queues have ended.
    finalize = importlib.import_module("multiprocessing.util").Finalize
    finalize(None, setattr, (os, "_exit", exit_after_reports), exitpriority=-1000)
