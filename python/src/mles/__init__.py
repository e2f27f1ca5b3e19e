"""A client for Mles, a publish/subscribe and chat server.

The functions of this module block. `mles.aio` offers the same functions for asyncio.
"""

from ._alerts import Alert, Priority, alert
from ._blocking import Client, Feed, connect, feed, publish
from ._errors import NotStored, Refused, Unconfirmed
from ._message import Age, Message
from ._status import Status

HISTORY = Age.HISTORY
MISSED = Age.MISSED
LIVE = Age.LIVE

__all__ = [
    "HISTORY",
    "LIVE",
    "MISSED",
    "Age",
    "Alert",
    "Client",
    "Feed",
    "Message",
    "NotStored",
    "Priority",
    "Refused",
    "Status",
    "Unconfirmed",
    "alert",
    "connect",
    "feed",
    "publish",
]
