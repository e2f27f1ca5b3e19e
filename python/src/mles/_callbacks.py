"""Calls the program's own code, such as its log handlers, which may block or use the client."""

import asyncio
import contextlib
import logging
from collections import deque
from collections.abc import Callable

from ._background import Loop


class Callbacks:
    """Makes the calls of one client, in order."""

    def __init__(self) -> None:
        self._waiting: deque[Callable[[], object]] = deque()
        self._task: asyncio.Task[None] | None = None

    def call(self, function: Callable[[], object]) -> None:
        loop = asyncio.get_running_loop()
        if not isinstance(loop, Loop):
            return _call(function)
        self._waiting.append(function)
        if self._task is None or self._task.done():
            self._task = loop.create_task(self._drain(loop))

    async def _drain(self, loop: Loop) -> None:
        while self._waiting:
            with contextlib.suppress(SystemExit, KeyboardInterrupt):  # They would stop the loop of all clients.
                await loop.call_aside(lambda: _call(self._waiting.popleft()))


def _call(function: Callable[[], object]) -> None:
    try:
        function()
    except Exception:
        logging.getLogger("mles").exception("a callback has failed")
