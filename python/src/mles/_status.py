"""The state of a client's connection."""

from dataclasses import dataclass
from typing import Literal


@dataclass(frozen=True)
class Status:
    """The states have the same names as in the JavaScript library. `closed` and `refused` are final."""

    state: Literal["connecting", "joined", "waiting", "closed", "refused"]
    text: str = ""
    """Why the connection has ended or failed."""
    retry_in: float | None = None
    """The length of the state `waiting`, in seconds."""
