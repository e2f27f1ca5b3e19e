"""The blocking client. It runs the asyncio client in a background thread, which also answers pings."""

from collections.abc import Callable, Iterable
from datetime import datetime, timedelta
from functools import partial
from ssl import SSLContext
from typing import Any, Generic, TypeVar

from . import aio
from ._background import background, run_once
from ._driver import id_or_raise
from ._message import Message
from ._status import Status

_A = TypeVar("_A", aio.Client, aio.Feed)
_R = TypeVar("_R", bound="_Reader[Any]")


class _Reader(Generic[_A]):
    def __init__(self, inner: _A) -> None:
        self._inner: _A = inner
        self._background = background()

    @property
    def status(self) -> Status:
        """The current state of the connection."""
        return self._inner.status

    def receive(self, timeout: float | None = None) -> Message:
        """Returns the next message, across reconnects.

        Raises TimeoutError after `timeout` seconds, Refused if the server has rejected the client,
        and ConnectionError after `close`.
        """
        return self._take() or self._background.run(lambda: self._inner.receive(timeout))

    def _take(self) -> Message | None:
        """A message that has already arrived needs no change of threads."""
        return self._inner._driver.take() if self._background.is_own_process() else None

    def close(self) -> None:
        """Disconnects. Calls that are waiting in other threads raise an error, and iteration ends.

        On a channel with an archive, a client first waits until its accepted messages are stored.
        Raises NotStored if a message of this client was delivered, but may not be stored.
        """
        self._background.clean_up(self._inner.close)

    def __iter__(self: _R) -> _R:
        return self

    def __next__(self) -> Message:
        try:
            return self._take() or self._background.run(lambda: anext(self._inner))
        except StopAsyncIteration:
            raise StopIteration from None

    def __enter__(self: _R) -> _R:
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        self._background.clean_up(lambda: self._inner._driver.finish(error))

    def __repr__(self) -> str:
        return repr(self._inner).replace(".aio", "", 1)


class Feed(_Reader[aio.Feed]):
    """Reads many channels over one connection. `feed` creates it."""

    @property
    def cursor(self) -> str | None:
        """A text with which a later feed continues after the last message that you have received, or None."""
        return self._inner.cursor


class Client(_Reader[aio.Client]):
    """A member of one channel. `connect` creates it. Several threads may use one client."""

    @property
    def name(self) -> str:
        """The name that other members see. It ends in a suffix such as -2 if the name was in use."""
        return self._inner.name

    @property
    def position(self) -> str | None:
        """A text with which a later client continues after the last message that you have received, or None."""
        return self._inner.position

    @property
    def unreadable(self) -> int:
        """How many messages of a private channel the client has dropped because it could not decrypt them."""
        return self._inner.unreadable

    def send(self, data: str | bytes, timeout: float | None = None) -> str | None:
        """Sends a message, and returns its id when the server has accepted it.

        The id is None if the receipt was lost with a connection, and the server no longer has the
        message.

        Raises Unconfirmed if the message may have arrived. After Refused or ConnectionError, it has not.
        """
        driver = self._inner._driver
        return id_or_raise(self._background.call(partial(driver.submit, data, timeout), driver.abandon))


def connect(
    link: str,
    *,
    channel: str | None = None,
    name: str | None = None,
    key: str | None = None,
    secret: str | None = None,
    last: int | None = None,
    since: datetime | timedelta | str | None = None,
    live: bool = False,
    ssl: SSLContext | None = None,
    retry: bool = False,
    position: str | None = None,
    on_status: Callable[[Status], object] | None = None,
) -> Client:
    """Joins a channel. From then on, the client reconnects by itself until it is closed or refused.

    Args:
        link: A server's address such as `wss://example.org`, or an invitation link.
        channel, name, key: Override the link. The default name is `user@host`.
        secret: The secret of a private channel, in place of `channel`.
        last: Start with this many of the newest messages, instead of the history in the server's memory.
        since: Start with the messages since this time, or up to an age such as "1h". It reaches into the archive.
        live: Skip the history, like `last=0`. Messages that the client misses later still arrive.
        ssl: A TLS context, for example one that trusts your own CA. The pin of a link needs none.
        retry: Keep trying if the first attempt fails, instead of raising ConnectionError.
        position: The `position` of an earlier client. It overrides `last`, `since` and `live`.
        on_status: Receives each new `status`, in another thread. `mles.aio` calls it in the event loop.

    Raises Refused if the server rejects the key or the name, and ValueError for an invalid argument.
    """
    connecting = aio.connect(
        link,
        channel=channel,
        name=name,
        key=key,
        secret=secret,
        last=last,
        since=since,
        live=live,
        ssl=ssl,
        retry=retry,
        position=position,
        on_status=on_status,
    )
    return Client(background().run(lambda: connecting))


def feed(
    link: str,
    channels: str | Iterable[str],
    last: int | None = None,
    *,
    name: str | None = None,
    key: str | None = None,
    live: bool = False,
    ssl: SSLContext | None = None,
    retry: bool = False,
    cursor: str | None = None,
    on_status: Callable[[Status], object] | None = None,
) -> Feed:
    """Reads up to 64 channels or prefixes such as `house.*`, written as in the key file.

    A prefix requires a key with the permission `list`. `last` counts for each channel. The `cursor` of
    an earlier feed overrides `last` and `live`. The other arguments are those of `connect`.
    """
    connecting = aio.feed(
        link, channels, last, name=name, key=key, live=live, ssl=ssl, retry=retry, cursor=cursor, on_status=on_status
    )
    return Feed(background().run(lambda: connecting))


def publish(
    link: str,
    data: str | bytes,
    *,
    channel: str | None = None,
    name: str | None = None,
    key: str | None = None,
    secret: str | None = None,
    ssl: SSLContext | None = None,
    retry: bool = False,
    timeout: float | None = 30,
) -> str | None:
    """Connects without the history, sends one message, and disconnects.

    If the name is in use, for example by another call, this call waits for it for up to 30 seconds.
    `timeout` limits connecting and sending together, and restarts while a large message is making
    progress. The other arguments are those of `connect`, and the result and the errors are
    those of `Client.send` and `Client.close`.
    """
    return run_once(
        lambda: aio.publish(
            link, data, channel=channel, name=name, key=key, secret=secret, ssl=ssl, retry=retry, timeout=timeout
        )
    )
