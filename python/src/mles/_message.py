"""A received message."""

from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from enum import Enum

from ._alerts import Alert, read_alert, read_caption

_EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)
_MICROSECOND = timedelta(microseconds=1)


def to_datetime(microseconds: int) -> datetime:
    return _EPOCH + microseconds * _MICROSECOND


def to_microseconds(time: datetime) -> int:
    return (time.astimezone(timezone.utc) - _EPOCH) // _MICROSECOND


class Age(Enum):
    """When a message was sent, compared with the connections of this client."""

    HISTORY = "history"
    """Before the client first joined. On a private channel also: out of order, or five minutes off the clock."""
    MISSED = "missed"
    """While the client was reconnecting."""
    LIVE = "live"
    """While the client was connected."""


@dataclass(frozen=True)
class Message:
    """A message of a channel. `sender`, `time` and `id` are None if the server does not support entries."""

    channel: str
    sender: str | None
    time: datetime | None
    id: str | None
    data: str | bytes
    """The text or the bytes, exactly as they were sent."""
    age: Age
    after_gap: bool = False
    """Whether messages may be missing before this one."""

    @property
    def text(self) -> str | None:
        """The text without the `name: ` that chat clients put before it. None for a binary message."""
        if isinstance(self.data, bytes):
            return None
        return self.data if self.sender is None else self.data.removeprefix(f"{self.sender}: ")

    @property
    def alert(self) -> Alert | None:
        """The text or the file's caption, split into the parts of an alert. None for other binary messages."""
        text = read_caption(self.data) if isinstance(self.data, bytes) else self.text
        return None if text is None else read_alert(text)
