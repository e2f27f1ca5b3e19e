"""Runs the protocol on asyncio: it connects, moves frames, and wakes the callers that wait."""

import asyncio
import contextlib
import copy
import inspect
import logging
import math
import os
import ssl
import time
from collections.abc import Callable
from functools import partial
from types import MethodType
from urllib.parse import urlsplit

from websockets.exceptions import ConnectionClosed, WebSocketException
from websockets.protocol import State

from ._background import Loop
from ._backoff import MAX_SECONDS
from ._callbacks import Callbacks
from ._errors import NotStored, Refused, Unconfirmed, Violation
from ._exit import in_background, unraised, watch_child_process
from ._inbox import Inbox
from ._message import Message
from ._options import Options
from ._outbox import Outgoing, Result
from ._protocol import Protocol, describe_close
from ._socket import Socket, default_context, describe, open_socket, retry_after
from ._status import Status
from ._storage import describe_unstored, is_own_warning, warn_of_unstored

# The client reads no further messages while this much is unread.
INBOX_MESSAGES = 10_000
INBOX_SIZE = 32 * 2**20
REPORT_SECONDS = 30.0  # How long a closing client waits for the next storage report.
OFFLINE_SECONDS = 5.0  # Without a connection, after which that wait ends early.
_CLOSING_RETRY_SECONDS = 0.8  # The longest backoff during that wait. A shorter one could violate X2.3.
_JOIN_SECONDS = 90.0  # A server may wait 60 s for its archive (V4.3).
_BATCH_LENGTH = 2**14
_NORMAL_CLOSURE = 1000

_log = logging.getLogger("mles")


def _resolve(outcome: asyncio.Future[Result], result: Result) -> None:
    if not outcome.cancelled():
        outcome.set_result(result)


def id_or_raise(result: Result) -> str | None:
    if isinstance(result, Exception):
        raise copy.copy(result)  # Several messages can share one error, but each caller needs its own traceback.
    return result


class Driver:
    def __init__(
        self,
        options: Options,
        context: ssl.SSLContext | None,
        retry: bool,
        on_status: Callable[[Status], object] | None = None,
    ) -> None:
        if inspect.iscoroutinefunction(on_status):
            raise TypeError("on_status must be an ordinary function, without async")
        self.protocol = Protocol(options)
        self.is_closed = False
        self.inbox = Inbox(options.channel, options.position, options.is_feed)
        self.status = Status("connecting")
        self._on_status = on_status
        self._context = context or default_context()
        self._retry = retry
        self._host = urlsplit(options.url).netloc
        self._task: asyncio.Task[None] | None = None
        self._error: Exception | None = None
        self._problem = "the server did not respond in time"
        self._awaits_reader = False  # The loop has to be woken when the program takes a message.
        self._changed = asyncio.Event()
        # The writer and the supervisor have their own events, because `_changed` would wake them for each message.
        self._has_frames = asyncio.Event()
        self._began_skipping = asyncio.Event()
        self._idle_socket: Socket | None = None  # Set while the writer waits for `_has_frames`.
        self._callbacks = Callbacks()
        self._is_leaving = False  # The client is closing, or the program is exiting.
        self._lost_connections = 0
        self._has_warned_of_rate = False
        self._log_level = logging.INFO  # For the current problem.
        self._no_attempt_before = -math.inf  # From Retry-After.
        self._furthest_upload = 0, 0  # Accepted messages, and the length written after them.
        self.uploaded_at = -math.inf
        """When the upload of a large message last made progress."""

    async def start(self, timeout: float | None = None) -> None:
        """Returns when the client has joined."""
        self._task = asyncio.create_task(self._run(), name="mles")
        watch_child_process(os.getpid())
        if isinstance(self._task.get_loop(), Loop):
            in_background.add(self)
            self._task.add_done_callback(lambda _: in_background.discard(self))
        try:
            await self._until(lambda: self.protocol.has_joined or self._error is not None, timeout)
            if not self.protocol.has_joined:
                self._raise_if_stopped()
                raise self.protocol.name_refusal or self._cannot_connect()
        except BaseException:
            await self.close()
            raise

    async def close(self, timeout: float | None = None) -> None:
        self._check_loop()
        self.is_closed = True
        self._stop(ConnectionError("the client is closed"))
        if self._task is not None and not self._task.done():
            try:
                while self.protocol.outbox.reports.are_awaited:
                    await self.await_reports(math.inf if timeout is None else timeout)
            finally:
                self._task.cancel()
            await asyncio.wait([self._task])

    async def finish(self, cause: BaseException | None = None, timeout: float | None = None) -> None:
        """Closes, and raises NotStored once. An error that is the `cause` of closing takes precedence."""
        try:
            await self.close(timeout)
        finally:
            count = unraised.pop(self, 0)
        is_failing = cause is not None and not (isinstance(cause, SystemExit) and not cause.code)
        if count and not is_failing:
            raise NotStored(describe_unstored(self._host, count), count)

    async def await_reports(self, timeout: float = math.inf) -> None:
        """Waits only for the messages that are accepted by now, because a daemon thread may never stop sending."""
        reports = self.protocol.outbox.reports
        last, deadline = reports.last_awaited, time.monotonic() + timeout
        self._is_leaving = True
        self._notify()
        while reports.first_awaited <= last:
            await self._await_report(deadline)

    async def _await_report(self, deadline: float) -> None:
        """The first lost connection restarts the wait, which leaves time to send the messages again."""
        reports = self.protocol.outbox.reports
        first, lost = reports.first_awaited, self._lost_connections
        now = asyncio.get_running_loop().time
        limit = now() + deadline - time.monotonic()
        end, may_restart = now() + REPORT_SECONDS, True

        def state() -> tuple[float, bool]:
            return reports.first_awaited, self.protocol.is_joined

        async def changes(timeout: float) -> bool:
            before = state()
            await self._until(lambda: state() != before, timeout)
            return state() != before

        while reports.first_awaited == first:
            if may_restart and self._lost_connections != lost:
                end, may_restart = now() + REPORT_SECONDS, False
            left = min(end, limit) - now()
            if not await changes(left if self.protocol.is_joined else min(left, OFFLINE_SECONDS)):
                self._give_up_reports()

    async def send(self, data: str | bytes, timeout: float | None, began: float | None = None) -> str | None:
        self._check_loop()
        outcome: asyncio.Future[Result] = asyncio.get_running_loop().create_future()
        # A closure would be three objects for the garbage collector to visit during a burst.
        message = self.submit(data, timeout, MethodType(_resolve, outcome), began)
        try:
            return id_or_raise(await outcome)
        except asyncio.CancelledError:
            self.abandon(message)
            raise

    def submit(
        self, data: str | bytes, timeout: float | None, on_result: Callable[[Result], None], began: float | None = None
    ) -> Outgoing:
        """Starts to send a message. Unless this call raises an error, `on_result` is called exactly once."""
        self._raise_if_stopped()
        began = began or time.monotonic()
        self.time_left(timeout, began)  # An invalid timeout must fail before the message is queued.

        is_alone = self.protocol.is_all_confirmed
        message = self.protocol.send(data, on_result)
        message.is_quiet = is_own_warning(data)
        if timeout is not None:
            self._set_timeout(message, on_result, timeout, began)

        # As in Nagle's algorithm, a single message leaves at once, and the writer batches those that follow it.
        if is_alone and len(data) < _BATCH_LENGTH and self._idle_socket and not self._has_frames.is_set():
            self._write_at_once(self._idle_socket)
        else:
            self._has_frames.set()

        self._warn_of_rate()
        self._notify()
        return message

    def abandon(self, message: Outgoing) -> None:
        """Ends the wait for a message with what is known by now. A message that was never written is not sent."""
        self.protocol.outbox.withdraw(message)
        if message.is_accepted:
            message.settle(None)
        elif message.is_written:
            text = "the server has not confirmed the message in time; it may have arrived, or still arrive"
            message.settle(Unconfirmed(text))
        else:
            cause = "earlier messages are still being sent" if self.protocol.is_joined else self._problem
            message.settle(ConnectionError(f"the message was not sent to {self._host}: {cause}"))

    def _set_timeout(
        self, message: Outgoing, on_result: Callable[[Result], None], timeout: float, began: float
    ) -> None:
        def expire() -> None:
            # Another caller's upload does not extend the wait for a message that can still be withdrawn.
            if message.is_written and self.time_left(timeout, began) != 0:
                self._set_timeout(message, on_result, timeout, began)
            else:
                self.abandon(message)

        def finish(result: Result) -> None:
            timer.cancel()
            on_result(result)

        timer = asyncio.get_running_loop().call_later(self.time_left(timeout, began) or 0, expire)
        message.on_result = finish

    def time_left(self, timeout: float | None, began: float) -> float | None:
        """A timeout restarts when an upload makes progress."""
        return None if timeout is None else max(0, max(began, self.uploaded_at) + timeout - time.monotonic())

    def take(self) -> Message | None:
        """Returns a message that has already arrived. Any thread may call it."""
        message = None if self.is_closed else self.inbox.take()
        if self._awaits_reader and self._task is not None and not self._task.done():
            self._awaits_reader = False
            self._task.get_loop().call_soon_threadsafe(self._notify)
        return message

    async def receive(self, timeout: float | None) -> Message:
        self._check_loop()
        message = self.take()

        def is_done() -> bool:
            nonlocal message
            message = self.take()  # At once, because another thread may want the same message.
            return message is not None or self._error is not None or not self.protocol.can_read

        if message is None:
            await self._until(is_done, timeout)
        if message is not None:
            return message
        self._raise_if_stopped()
        if not self.protocol.can_read:
            raise Refused("this key may only write")
        raise TimeoutError("no message has arrived in time")

    def _check_loop(self) -> None:
        if self._task and not self._task.done() and self._task.get_loop() is not asyncio.get_running_loop():
            raise RuntimeError("the client belongs to another event loop: connect in this loop, or use mles.connect")

    def _raise_if_stopped(self) -> None:
        if self._error is not None:
            raise copy.copy(self._error) from self._error.__cause__

    def _cannot_connect(self) -> ConnectionError:
        return ConnectionError(f"cannot connect to {self._host}: {self._problem}")

    def _stop(self, error: Exception) -> None:
        if self._error is None:
            self._error = error
            self.protocol.stop(error)
            self._set_status(Status("refused" if isinstance(error, Refused) else "closed", str(error)))
        self._notify()

    def _stop_after_bug(self, error: Exception) -> None:
        failure = ConnectionError(f"the client has stopped after an unexpected {type(error).__name__}")
        failure.__cause__ = error
        self._stop(failure)

    def _set_status(self, status: Status) -> None:
        if self.status.state not in ("closed", "refused"):
            self.status = status
            if self._on_status is not None:
                self._callbacks.call(partial(self._on_status, status))

    def _note_progress(self) -> None:
        """Updates the position and the status, and wakes the writer and the callers."""
        self.inbox.move_to(self.protocol.place)
        if self.status.state == "connecting" and self.protocol.is_joined:
            self._set_status(Status("joined"))
        self._warn_of_unstored()
        self._warn_of_rate()
        if self.protocol.has_frames:
            self._has_frames.set()
        self._notify()

    def _warn_of_rate(self) -> None:
        if not self._has_warned_of_rate and self.protocol.is_slowed:
            self._has_warned_of_rate = True
            line = "%s delays the messages of this client, because it has reached its send rate"
            self._callbacks.call(partial(_log.warning, line, self._host))

    def _warn_of_unstored(self) -> None:
        reports = self.protocol.outbox.reports
        count, reports.unstored = reports.unstored, 0
        if count:
            unraised[self] = unraised.get(self, 0) + count
            self._callbacks.call(partial(warn_of_unstored, self._host, count))

    def _notify(self) -> None:
        self._changed.set()
        self._changed.clear()

    async def _until(self, condition: Callable[[], bool], timeout: float | None = None) -> None:
        """Returns when the condition holds, or when the time is over."""
        loop = asyncio.get_running_loop()
        is_over = False

        def expire() -> None:
            nonlocal is_over
            is_over = True
            self._notify()

        timer = None if timeout is None else loop.call_later(timeout, expire)
        try:
            while not condition() and not is_over:
                await self._changed.wait()
        finally:
            if timer is not None:
                timer.cancel()

    async def _run(self) -> None:
        try:
            while True:
                suffix = self.protocol.name_suffix
                self._set_status(Status("connecting"))
                delay = await self._attempt()
                self._notify()  # The client is no longer joined.
                if self.protocol.name_suffix == suffix and self.protocol.name_refusal is None:
                    if not self.protocol.has_joined and not self._retry:
                        return self._stop(self._cannot_connect())
                    self._set_status(Status("waiting", self._problem, delay))
                    line = "%s: %s; next attempt in %.1f s"
                    self._callbacks.call(partial(_log.log, self._log_level, line, self._host, self._problem, delay))
                await self._back_off(delay)
        except asyncio.CancelledError:
            self._stop(ConnectionError("the client has ended with its event loop, or was cancelled: connect again"))
            self._give_up_reports()
            raise
        except Refused as refusal:
            self._stop(refusal)
        except Exception as error:  # noqa: BLE001 - Callers must not wait for a task that has died.
            self._stop_after_bug(error)
        self._give_up_reports()

    async def _back_off(self, delay: float) -> None:
        end = time.monotonic() + delay
        await self._until(lambda: self._is_leaving and self.protocol.outbox.reports.are_awaited, delay)
        now = time.monotonic()
        await asyncio.sleep(max(min(end - now, _CLOSING_RETRY_SECONDS), self._no_attempt_before - now))

    def _give_up_reports(self) -> None:
        self.protocol.outbox.reports.give_up()
        self._warn_of_unstored()
        self._notify()

    async def _attempt(self) -> float:
        """Runs one connection, and returns the delay before the next one."""
        self._log_level = logging.INFO
        try:
            socket = await open_socket(self.protocol.options.url, self._context, self.protocol.options.pin)
        except (OSError, EOFError, ImportError, asyncio.TimeoutError, WebSocketException) as error:
            self._problem = describe(error, self.protocol.options.url)
            if isinstance(error, ssl.SSLCertVerificationError):  # Waiting rarely fixes it, so the user must know.
                self._log_level = logging.WARNING
            pause = min(retry_after(error), MAX_SECONDS)
            self._no_attempt_before = time.monotonic() + pause
            return max(self.protocol.closed(None), pause)
        except RuntimeError as error:
            if "shutdown" in str(error):  # Python has closed the executor of the program's loop.
                text = "asyncio cannot look up a host after the main thread has ended: use mles instead of mles.aio"
                self._stop(ConnectionError(text))
            raise
        self._problem = "the connection was lost"
        query = self.protocol.query() if socket.supports("Mles-Query") else None
        try:
            await (self._exchange(socket) if query is None else self._ask(socket, query))
        except Violation as violation:
            self._problem = f"the server has violated the protocol: {violation}"
        finally:
            self._lost_connections += 1
            self._notify()
            # A close frame of the server that follows ours is only an answer.
            close = socket.protocol.close_rcvd if socket.protocol.close_rcvd_then_sent else None
            await self._hang_up(socket)
        if query is not None and close is not None:
            self.protocol.query_closed(close.reason)
        if query is not None and self.protocol.query() is None:
            return await self._attempt()
        if close is not None:
            self._problem = describe_close(close.code)
            return self.protocol.closed(close.code, close.reason)
        if socket.protocol.close_sent is not None and socket.protocol.close_sent.code == 1009:
            raise Refused("the channel contains a message above 1 GiB, which this client cannot receive")
        return self.protocol.closed(_NORMAL_CLOSURE if socket.protocol.close_rcvd else None, "", socket.last_heard)

    async def _ask(self, socket: Socket, query: str) -> None:
        with contextlib.suppress(ConnectionClosed):
            await socket.send(query)
            reply = asyncio.create_task(socket.recv())
            try:  # Before Python 3.12, wait_for drops a cancellation that coincides with the reply.
                await asyncio.wait([reply], timeout=_JOIN_SECONDS)
            finally:
                reply.cancel()
            if reply.done():
                self.protocol.described(reply.result())
            else:
                self._problem = "the server did not respond in time"

    async def _exchange(self, socket: Socket) -> None:
        """Returns when the connection has ended, or should end."""
        header = self.protocol.opened(
            has_entries=socket.supports("Mles-Entries"), has_live=socket.supports("Mles-Live")
        )
        with contextlib.suppress(ConnectionClosed):
            await socket.send(header)
        self._note_progress()
        jobs = self._read(socket), self._write(socket), self._watch(socket), self._supervise()
        tasks = [asyncio.create_task(job) for job in jobs]
        try:
            await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for task in tasks:
                task.cancel()
            results = await asyncio.gather(*tasks, return_exceptions=True)
        for result in results:
            if isinstance(result, Exception):
                raise result

    @staticmethod
    async def _hang_up(socket: Socket) -> None:
        async def discard() -> None:  # The server's close frame may be behind unread messages.
            with contextlib.suppress(ConnectionClosed):
                while True:
                    await socket.recv(decode=False)

        tasks = [asyncio.create_task(socket.close()), asyncio.create_task(discard())]
        try:
            await asyncio.wait(tasks, timeout=socket.close_timeout)
        finally:
            socket.transport.abort()
            for task in tasks:
                task.cancel()

    def _is_full(self) -> bool:
        return len(self.inbox) >= INBOX_MESSAGES or self.inbox.size >= INBOX_SIZE

    async def _until_read(self, condition: Callable[[], bool]) -> None:
        """Waits for a condition that taking a message can fulfil."""

        def holds() -> bool:
            self._awaits_reader = True
            return condition()

        await self._until(holds)

    async def _read(self, socket: Socket) -> None:
        protocol = self.protocol
        with contextlib.suppress(ConnectionClosed):
            while True:
                frame = await socket.receive(self._handle_if_room)
                if self._is_full() and protocol.is_joined and not protocol.is_skipping:
                    await self._until_read(
                        lambda: not self._is_full() or protocol.outbox.is_waiting or self._is_leaving
                    )
                    if self._is_full():  # A receipt or a report is behind messages for which there is no room.
                        protocol.skip_messages()
                        self._began_skipping.set()
                self._handle(frame)
                del frame  # It may be large, and the next call can last as long as the connection.

    def _handle_if_room(self, frame: str | bytes) -> bool:
        if self._is_full():
            return False
        self._handle(frame)
        return True

    def _handle(self, frame: str | bytes) -> None:
        if (message := self.protocol.received(frame)) is not None:
            self.inbox.add(message, self.protocol.last_sent, self.protocol.place)
        self._note_progress()

    async def _write(self, socket: Socket) -> None:
        with contextlib.suppress(ConnectionClosed):
            while True:
                frames = self._next_frames(socket)
                if len(frames) > 1:
                    socket.write_together(frames[:-1])
                if frames:
                    await socket.upload(frames[-1], self._note_upload)
                else:
                    await self._await_frames(socket)
        await asyncio.Event().wait()  # The reader ends the connection, after it has read what has arrived.

    def _write_at_once(self, socket: Socket) -> None:
        """Saves the turn of the event loop that waking the writer would take."""
        try:
            if frames := self._next_frames(socket):
                socket.write_together(frames)
        except Exception as error:  # noqa: BLE001 - As in the writer, because the outbox has already changed.
            self._stop_after_bug(error)

    async def _await_frames(self, socket: Socket) -> None:
        """Lends the socket to `submit` in the meantime."""
        self._has_frames.clear()
        self._idle_socket = socket
        try:
            await self._has_frames.wait()
        finally:
            self._idle_socket = None

    def _next_frames(self, socket: Socket) -> list[str | bytes]:
        """Takes the messages for one write. Only the last one can be large."""
        if socket.state is not State.OPEN:  # A message for a closing connection would count as "may have arrived".
            return []
        frames: list[str | bytes] = []
        length = 0
        while length < _BATCH_LENGTH and (frame := self.protocol.next_frame()) is not None:
            frames.append(frame)
            length += len(frame) + 1  # Empty messages must fill a batch too.
        return frames

    def _note_upload(self, length: int) -> None:
        """Repeating an upload after a lost connection is no progress, until it gets further than before."""
        upload = self.protocol.outbox.sent, length
        if upload > self._furthest_upload:
            self._furthest_upload, self.uploaded_at = upload, time.monotonic()

    async def _watch(self, socket: Socket) -> None:
        with contextlib.suppress(ConnectionClosed):
            await socket.wait_until_dead()
            self._problem = "the server has stopped responding"
            socket.transport.abort()
        await asyncio.Event().wait()

    async def _supervise(self) -> None:
        await self._until(lambda: self.protocol.is_joined, _JOIN_SECONDS)
        if not self.protocol.is_joined:
            self._problem = "the server did not respond in time"
            return
        while not self.protocol.is_skipping:
            self._began_skipping.clear()
            await self._began_skipping.wait()
        await self._until_read(lambda: not self.inbox)
        self._problem = "the client fetches the messages for which it had no room"
