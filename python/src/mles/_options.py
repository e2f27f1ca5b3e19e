"""Combines a link with the caller's arguments, and checks the result."""

import getpass
import re
import socket
from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from urllib.parse import unquote, urlsplit, urlunsplit

from ._links import SECRET, Link, normalize, read_link
from ._private import Cipher
from ._since import start_of

_MAX_PATTERNS = 64


@dataclass(frozen=True)
class Options:
    url: str = field(repr=False)
    channel: str
    """For a feed, the list of patterns."""
    name: str
    uid: str
    """The name, or its pseudonym on a private channel."""
    key: str | None = field(default=None, repr=False)
    cipher: Cipher | None = field(default=None, repr=False)
    pin: str | None = None
    may_rename: bool = False
    """Whether the client appends -2, -3 and so on to a uid that is in use."""
    asks_name: bool = False
    """Whether the name that the key is bound to replaces the uid (A12.1)."""
    waits_for_name: bool = False
    """Whether the client tries again while its name is in use, because another sender is about to leave."""
    is_feed: bool = False
    last: int | None = None
    start: int | None = None
    position: str | None = None
    """For a feed, the cursor. It overrides `last` and `start`."""


def channel_options(
    link: str,
    *,
    channel: str | None = None,
    name: str | None = None,
    key: str | None = None,
    secret: str | None = None,
    last: int | None = None,
    since: datetime | timedelta | str | None = None,
    live: bool = False,
    position: str | None = None,
) -> Options:
    parts = _read_link(link)
    secret = parts.secret if secret is None else secret
    cipher = None if secret is None else Cipher(secret)
    own_name = uid = _name(name, parts)
    if cipher is not None:
        if channel is not None or parts.channel is not None:
            raise ValueError("give either a channel or the secret of a private channel, not both")
        if len(own_name.encode()) > 255:
            raise ValueError("a name on a private channel must have at most 255 bytes")
        channel = cipher.channel
        is_bound = parts.key and parts.name and key is None and own_name == normalize(parts.name)  # D1.7
        uid = own_name if is_bound else cipher.pseudonym(own_name)
    elif channel is None:
        if parts.channel is None:
            raise ValueError("the link names no channel: pass channel=")
        channel = normalize(parts.channel)
    _refuse_secret(channel)
    if live and since is not None:
        raise ValueError("live=True skips the history, so it cannot be combined with since=")
    return Options(
        url=_url(parts.address),
        pin=parts.pin,
        channel=_checked("channel", channel),
        name=own_name,
        uid=uid,
        key=_key(key, parts),
        cipher=cipher,
        may_rename=name is None or cipher is not None,
        asks_name=(name is None and not parts.name) or uid != own_name,
        last=_last(last, live),
        start=None if since is None else start_of(since),
        position=position,
    )


def feed_options(
    link: str,
    channels: str | Iterable[str],
    *,
    name: str | None = None,
    key: str | None = None,
    last: int | None = None,
    live: bool = False,
    cursor: str | None = None,
) -> Options:
    parts = _read_link(link)
    if parts.secret is not None:
        raise ValueError("a feed cannot decrypt a private channel: use connect()")
    lists = [channels] if isinstance(channels, str) else channels
    patterns = ",".join(re.sub(r"\s*,\s*", ",", text) for text in lists)
    if "" in patterns.split(",") or patterns.count(",") >= _MAX_PATTERNS:
        raise ValueError(f"a feed needs 1 to {_MAX_PATTERNS} channels or prefixes, and none may be empty")
    for pattern in patterns.split(","):
        _refuse_secret(unquote(pattern.removesuffix("*")))
    own_name = _name(name, parts)
    return Options(
        url=_url(parts.address),
        pin=parts.pin,
        channel=_checked("channel", patterns),
        name=own_name,
        uid=own_name,
        key=_key(key, parts),
        asks_name=name is None and not parts.name,
        is_feed=True,
        last=_last(last, live),
        position=cursor,
    )


def _read_link(link: str) -> Link:
    if not isinstance(link, str):  # Such as the None of a missing environment variable.
        raise TypeError(f"the address or link must be a str, not {type(link).__name__}")
    return read_link(link)


def _url(address: str) -> str:
    try:
        parts = urlsplit(address)
        is_valid = parts.scheme in ("wss", "https") and parts.port != 0 and "@" not in parts.netloc
        is_valid = is_valid and bool((parts.hostname or "").encode("idna"))
    except ValueError:  # Its text could quote a key.
        is_valid = False
    if not is_valid:
        raise ValueError("the address must have the form wss://HOST[:PORT], or be a link that starts with https://")
    return urlunsplit(parts._replace(scheme="wss"))


def _name(name: str | None, link: Link) -> str:
    if name is None:
        name = normalize(link.name) if link.name else _default_name()
    return _checked("name", name)


def _default_name() -> str:
    try:
        user = getpass.getuser()
    except (ImportError, KeyError, OSError):  # A container may run as a user without a name.
        user = "python"
    return f"{user}@{socket.gethostname().partition('.')[0]}"[:60]


def _checked(what: str, value: str) -> str:
    if not value or "\0" in value:
        raise ValueError(f"the {what} must not be empty or contain a zero byte")
    return value


def _refuse_secret(channel: str) -> None:
    """D2.4. An ordinary name can have the length of a secret, but almost every secret has an uppercase letter."""
    if re.fullmatch(SECRET, normalize(channel)) and re.search("[A-Z]", channel):
        raise ValueError(
            "the channel's name looks like the secret of a private channel, which the server must not see: "
            "pass it to connect() as secret=, or choose another name"
        )


def _key(key: str | None, link: Link) -> str | None:
    key = link.key if key is None else key
    if key is not None and (not key or any("\ud800" <= character <= "\udfff" for character in key)):
        raise ValueError("the key is empty, or is not valid Unicode")
    return key


def _last(last: int | None, live: bool) -> int | None:
    if last is not None and (type(last) is not int or not 0 <= last < 2**53):
        raise ValueError("last must be a whole number, 0 or more")
    if live and last:
        raise ValueError("live=True skips the history, so it cannot be combined with last=")
    return 0 if live else last
