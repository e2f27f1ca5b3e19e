"""The thread in which the blocking API runs asyncio. No caller waits for it when it cannot respond."""

import asyncio
import concurrent.futures
import contextlib
import functools
import logging
import os
import selectors
import socket
import sys
import threading
from collections.abc import Awaitable, Callable
from typing import Any, TypeVar

_T = TypeVar("_T")
_Job = TypeVar("_Job")


class NoThread(RuntimeError):
    """Python starts no further thread, as in an `atexit` function of Python 3.12."""


def _start_thread(function: Callable[[], _T]) -> concurrent.futures.Future[_T]:
    """Unlike an executor, this works after the main thread has ended, and never delays the program's exit."""
    future: concurrent.futures.Future[_T] = concurrent.futures.Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result(function())
        except BaseException as error:  # noqa: BLE001 - The owner of the future receives it.
            future.set_exception(error)

    try:
        threading.Thread(target=run, name="mles", daemon=True).start()
    except RuntimeError as error:
        raise NoThread(f"the client needs a thread ({error}): connect earlier, or use mles.publish") from None
    return future


def _new_selector() -> selectors.BaseSelector:
    pid = os.getpid()

    class Selector(selectors.DefaultSelector):  # gevent may replace the base class after this module's import.
        def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
            events = super().select(timeout)
            if os.getpid() != pid:  # A thread of gevent survives a fork, and would read the parent's sockets.
                threading.Event().wait()
            return events

    return Selector()


class Loop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        # The base class logs a line, for which a log handler that publishes would create another loop.
        def keeps(record: logging.LogRecord) -> bool:
            return record.msg != "Using selector: %s"

        logging.getLogger("asyncio").addFilter(keeps)
        try:
            super().__init__(_new_selector())
        finally:
            logging.getLogger("asyncio").removeFilter(keeps)
        self.set_debug(False)  # Its log lines would wait for a log handler that waits for this loop.

    async def call_aside(self, function: Callable[[], _T]) -> _T:
        """Calls a function that may block, in another thread if Python allows that."""
        try:
            future = _start_thread(function)
        except NoThread:
            return function()
        return await asyncio.wrap_future(future)

    async def getaddrinfo(self, *arguments: Any, **keywords: Any) -> Any:
        return await self.call_aside(functools.partial(socket.getaddrinfo, *arguments, **keywords))


class Background:
    """A loop and its thread. `background` returns the instance of this process."""

    def __init__(self, loop: Loop) -> None:
        self._pid = os.getpid()
        self._thread_id = threading.get_ident()
        self._loop = loop

    def is_own_process(self) -> bool:
        return os.getpid() == self._pid

    def run(self, function: Callable[[], Awaitable[_T]]) -> _T:
        """Waits for the result. Raises RuntimeError if it could never arrive."""
        self._check_caller()
        future = self._submit(function)
        try:
            return future.result()
        finally:
            future.cancel()  # After Ctrl-C.

    def call(self, start: Callable[[Callable[[_T], None]], _Job], cancel: Callable[[_Job], None]) -> _T:
        """Like `run`, but without the cost of a task and two futures.

        `start` runs in the loop, and receives a function that must be called once with the result.
        After Ctrl-C, `cancel` runs in the loop, and receives what `start` has returned.
        """
        self._check_caller()
        jobs: list[_Job] = []
        results: list[_T] = []
        errors: list[Exception] = []
        running = threading.Lock()
        running.acquire()

        def begin() -> None:
            try:
                jobs.append(start(finish))
            except Exception as error:  # noqa: BLE001 - The caller receives it.
                errors.append(error)
                running.release()

        def finish(result: _T) -> None:
            results.append(result)
            running.release()

        def interrupt() -> None:
            if jobs:
                cancel(jobs[0])

        try:
            self._loop.call_soon_threadsafe(begin)
            running.acquire()
        except BaseException:
            self._loop.call_soon_threadsafe(interrupt)
            raise

        if errors:
            raise errors.pop()
        return results[0]

    def clean_up(self, function: Callable[[], Awaitable[None]]) -> None:
        """Like `run`, but safe in `__del__`. A child process leaves its parent's connections alone."""
        if sys.is_finalizing() or not self.is_own_process():
            return
        if threading.get_ident() == self._thread_id:
            self._submit(function)
        else:
            self.run(function)

    def _check_caller(self) -> None:
        _check_interpreter()
        if not self.is_own_process():
            raise RuntimeError("the client belongs to the parent process: connect after the fork, or use mles.publish")
        if threading.get_ident() == self._thread_id:
            raise RuntimeError("this call has interrupted the client's own thread: make it from another thread")

    def _submit(self, function: Callable[[], Awaitable[_T]]) -> concurrent.futures.Future[_T]:
        async def wait() -> _T:
            return await function()

        return asyncio.run_coroutine_threadsafe(wait(), self._loop)


_by_process: dict[int, Background] = {}


def background() -> Background:
    """Takes no lock, because a fork or a signal handler could find the lock held forever."""
    _check_interpreter()
    pid = os.getpid()
    if pid not in _by_process:
        ready: concurrent.futures.Future[None] = concurrent.futures.Future()
        serving = _start_thread(lambda: _serve(ready))
        concurrent.futures.wait([ready, serving], return_when=concurrent.futures.FIRST_COMPLETED)
        if pid not in _by_process:  # With gevent, for example, a loop of the program may occupy the thread.
            raise RuntimeError(f"the blocking client cannot start ({serving.exception()}): use mles.aio")
    return _by_process[pid]


def _serve(ready: concurrent.futures.Future[None]) -> None:
    """Runs the loop of this process, unless another thread was faster."""
    with contextlib.closing(Loop()) as loop:
        candidate = Background(loop)
        loop.call_soon(ready.set_result, None)
        if _by_process.setdefault(os.getpid(), candidate) is candidate:
            try:
                loop.run_forever()
            finally:
                del _by_process[os.getpid()]


def run_once(function: Callable[[], Awaitable[_T]]) -> _T:
    """Runs work that leaves no connection open, and can therefore do without a thread."""
    try:
        runner = background()
    except NoThread:
        with contextlib.closing(Loop()) as loop:
            return loop.run_until_complete(function())
    return runner.run(function)


def _check_interpreter() -> None:
    if sys.is_finalizing():
        raise RuntimeError("Python is exiting, and has stopped all threads: use atexit instead of __del__")
