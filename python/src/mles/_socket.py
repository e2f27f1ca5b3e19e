"""Opens a WebSocket, and notices when its other end has disappeared."""

import asyncio
import contextlib
import logging
import os
import random
import socket
import ssl
import time
from collections.abc import Callable, Iterator
from functools import lru_cache
from typing import Any, cast
from urllib.parse import urlsplit
from urllib.request import getproxies, proxy_bypass

from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import InvalidProxy, InvalidProxyStatus, InvalidState, InvalidStatus, ProxyError
from websockets.frames import Frame, Opcode
from websockets.protocol import Event
from websockets.typing import Subprotocol

from ._pin import WrongPin, any_certificate, pin_of

PING_SECONDS = 20.0
"""After this much silence the client sends a ping, and after twice as much it gives the connection up."""
_MAX_FRAME_BYTES = 2**30 + 2**13  # The most that a server can allow, with an envelope.
_FRAGMENT_LENGTH = 2**16
_FIRST_OPCODES = Opcode.TEXT, Opcode.BINARY  # Of the frames that begin a message.
_OPEN_SECONDS = 10.0
_CLOSE_SECONDS = 2.0
# The debug log of websockets would show the header, with `auth` and the token.
_SILENT = logging.getLogger("mles.websockets")
_SILENT.setLevel(logging.CRITICAL)


class Socket(ClientConnection):
    last_heard = 0.0
    fragments_sent = 0
    _shortcut: Callable[[str | bytes], bool] | None = None
    _shortcut_error: Exception | None = None
    _queued = 0  # The messages that wait for `receive`. No later message may overtake them.

    def data_received(self, data: bytes) -> None:
        self.last_heard = time.monotonic()
        super().data_received(data)

    async def receive(self, shortcut: Callable[[str | bytes], bool]) -> str | bytes:
        """Returns the next message that `shortcut` has not handled, or raises the error of `shortcut`.

        While this call waits, arriving messages are offered to `shortcut`, which returns whether it
        has handled them. That saves waking the caller's task.
        """
        self._shortcut = shortcut
        try:
            message = await self.recv()
        finally:
            self._shortcut = None

        self._queued -= 1
        if self._shortcut_error is not None:
            raise self._shortcut_error
        return message

    def process_event(self, event: Event) -> None:
        """websockets calls this for each frame, and queues the frame for `recv`."""
        if isinstance(event, Frame) and event.opcode in _FIRST_OPCODES:
            if self._takes_shortcut(event):
                return
            self._queued += 1
        super().process_event(event)

    def _takes_shortcut(self, frame: Frame) -> bool:
        """Leaves fragments and invalid texts to websockets. After an error, the queued frame wakes `receive`."""
        if self._shortcut is None or self._queued or not frame.fin:
            return False

        try:
            message = str(frame.data, "utf-8") if frame.opcode is Opcode.TEXT else bytes(frame.data)
        except UnicodeDecodeError:
            return False

        try:
            return self._shortcut(message)
        except Exception as error:  # noqa: BLE001 - `receive` raises it.
            self._shortcut_error = error
            return False

    def write_together(self, frames: list[str | bytes]) -> None:
        """Puts small messages into one TLS record and one system call. The connection must be open."""
        for frame in frames:
            if isinstance(frame, str):
                self.protocol.send_text(frame.encode())
            else:
                self.protocol.send_binary(frame)
        self.transport.write(b"".join(self.protocol.data_to_send()))

    async def upload(self, frame: str | bytes, on_progress: Callable[[int], None]) -> None:
        """Sends a large message in fragments, because asyncio does not show the progress of one write with TLS."""

        def fragments() -> Iterator[str | bytes]:
            for start in range(0, len(frame), _FRAGMENT_LENGTH):
                yield frame[start : start + _FRAGMENT_LENGTH]
                self.fragments_sent += 1
                on_progress(start + _FRAGMENT_LENGTH)

        if len(frame) <= _FRAGMENT_LENGTH:
            return await self.send(frame)
        # Otherwise the system takes megabytes at once. Not every system has this option.
        with contextlib.suppress(AttributeError, OSError):
            tcp = self.transport.get_extra_info("socket")
            tcp.setsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT, 2 * _FRAGMENT_LENGTH)
        try:
            await self.send(fragments())
        except InvalidState:  # The server has closed the connection between two fragments.
            await self.wait_closed()

    def supports(self, http_header: str) -> bool:
        return self.response is not None and "1" in self.response.headers.get_all(http_header)

    async def wait_until_dead(self) -> None:
        """Returns when nothing has moved for too long.

        The keepalive of websockets waits for a pong, which a large message on a slow link delays. Here
        any received byte counts, and so does progress in sending.

        The client also pings while it receives, because the server's own pings may wait behind a large
        message (K1.2). These pings are rare and irregular: after a replay of 60 s, the server may have closed
        its socket (L3.7), and a ping then discards the rest of the message.
        """
        if not self.supports("Mles-Live"):  # The original server would forward pings to the channel.
            self.transport.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            await asyncio.Event().wait()
        steps, quiet_steps, before = 4, 0, (0.0, 0, 0)
        steps_to_ping = 11
        while quiet_steps < 2 * steps:
            await asyncio.sleep(PING_SECONDS / steps)
            state = self.last_heard, self.fragments_sent, self.transport.get_write_buffer_size()
            is_waiting_for_program = not self.transport.is_reading()
            quiet_steps = quiet_steps + 1 if state == before and not is_waiting_for_program else 0
            before = state
            steps_to_ping -= 1
            is_due = quiet_steps == steps or (steps_to_ping <= 0 and not is_waiting_for_program)
            if is_due and self.transport.get_write_buffer_size() == 0:
                steps_to_ping = random.randint(12, 17)
                await self.ping()


class _Connect(connect):
    def process_redirect(self, exc: Exception) -> Exception | str:
        return exc  # Another server must not receive `auth`.


def default_context() -> ssl.SSLContext:
    """Loading the system's certificates takes longer than publishing, so a context serves for up to a minute."""
    variables = (os.environ.get(name) for name in ("SSL_CERT_FILE", "SSL_CERT_DIR", "SSLKEYLOGFILE"))
    file = ssl.get_default_verify_paths().cafile
    return _load_context(time.monotonic() // 60, file and os.stat(file).st_ctime_ns, *variables)


@lru_cache(maxsize=1)
def _load_context(*_version: object) -> ssl.SSLContext:
    return ssl.create_default_context()


async def open_socket(url: str, context: ssl.SSLContext, pin: str | None) -> Socket:
    """Accepts a server that has the pinned key, or that the context trusts (T1.7).

    `ssl` cannot make both checks in one handshake, so a server with another key gets a second connection.
    """
    if pin is None:
        return await _open(url, context, Socket)

    class PinnedSocket(Socket):
        def connection_made(self, transport: asyncio.BaseTransport) -> None:
            super().connection_made(transport)
            self.certificate = transport.get_extra_info("ssl_object").getpeercert(binary_form=True)

        async def handshake(self, *arguments: Any, **keywords: Any) -> None:
            if pin_of(self.certificate or b"") != pin:
                raise WrongPin
            await super().handshake(*arguments, **keywords)

    with contextlib.suppress(WrongPin):
        return await _open(url, any_certificate(), PinnedSocket)
    try:
        return await _open(url, context, Socket)
    except ssl.SSLCertVerificationError as error:
        raise WrongPin from error


async def _open(url: str, context: ssl.SSLContext, kind: type[Socket]) -> Socket:
    connection = await _Connect(
        url,
        ssl=context,
        subprotocols=[Subprotocol("mles-websocket")],
        compression=None,
        open_timeout=_OPEN_SECONDS,
        close_timeout=_CLOSE_SECONDS,
        ping_interval=None,
        max_size=_MAX_FRAME_BYTES,
        logger=_SILENT,
        create_connection=kind,
    )
    return cast(Socket, connection)


def describe(error: BaseException, url: str) -> str:
    """Explains a failed attempt, without a text that the server has chosen, and without a proxy's password."""
    parts, proxies = urlsplit(url), getproxies()
    scheme = next((scheme for scheme in ("wss", "socks", "https") if scheme in proxies), None)  # As in websockets.
    if scheme is None or proxy_bypass(f"{parts.hostname}:{parts.port or 443}"):
        return _cause(error)
    return f"{_cause(error)} (using the proxy in {scheme}_proxy; to bypass it, add the server to no_proxy)"


def _cause(error: BaseException) -> str:
    if isinstance(error, InvalidProxyStatus):
        return f"the proxy responded with HTTP status {error.response.status_code}"
    if isinstance(error, InvalidProxy):
        return "the proxy's address must have the form http://[USER:PASSWORD@]HOST:PORT"
    if isinstance(error, ProxyError | ImportError):  # A SOCKS proxy requires another package.
        return str(error)
    if isinstance(error, WrongPin):
        return "the certificate is not trusted, and does not match the pin in the link; ask the operator for a new link"
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"the certificate is not trusted ({error.verify_message}); a self-signed server needs a link with pin="
    if isinstance(error, InvalidStatus):
        return f"the server responded with HTTP status {error.response.status_code}"
    if isinstance(error, asyncio.TimeoutError | TimeoutError):
        return "the server did not respond in time"
    if isinstance(error, OSError):
        return str(error) or "the connection was reset"
    return f"the address did not respond like an Mles server ({type(error).__name__})"


def retry_after(error: BaseException) -> float:
    """Returns the delay that the server has suggested, or 0."""
    values = error.response.headers.get_all("Retry-After") if isinstance(error, InvalidStatus) else []
    return float(values[0]) if values and values[0].isdecimal() else 0.0
