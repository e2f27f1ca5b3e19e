"""Reads the frames that a server sends (spec/entries.md)."""

import json
import re
from dataclasses import dataclass
from typing import Any

from ._errors import Violation

ID = re.compile(r"([0-9a-f]{12})\.([0-9]{1,16})")


@dataclass(slots=True)
class Entry:
    """A message, an announcement or a receipt."""

    uid: str
    ts: int
    server: str
    number: int
    sent: str | None
    accepted: int | None
    """Only a receipt has this field."""
    payload: str | bytes
    is_unstored: bool = False
    """Whether a receipt says that its message is too large for the history (V7.5)."""
    other_position: int | None = None

    @property
    def position(self) -> int:
        """Its place in the history, which equals its date `ts` unless some clock was ahead (V8.2)."""
        return self.other_position or self.ts

    @property
    def id(self) -> str:
        return f"{self.server}.{self.number}"


def to_json(value: object) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def whole_number(value: object) -> int | None:
    return value if type(value) is int and 0 <= value < 2**53 else None


def split(frame: str | bytes) -> tuple[dict[str, Any], Entry | None]:
    """Returns the fields of the envelope, and the entry unless the frame is an answer or a notice."""
    line, separator, payload = frame.partition("\n") if isinstance(frame, str) else frame.partition(b"\n")
    try:
        fields = json.loads(line) if separator else None
    except (ValueError, RecursionError):
        fields = None
    if not isinstance(fields, dict):
        raise Violation("a frame has no envelope")
    accepted = whole_number(fields.get("accepted"))
    if "accepted" in fields and accepted is None:
        raise Violation("an envelope has an invalid message number")
    if "at" not in fields:
        return fields, None
    uid, ts, sent = fields.get("uid"), whole_number(fields.get("ts")), fields.get("sent")
    found = ID.fullmatch(fields["at"]) if isinstance(fields["at"], str) else None
    if not isinstance(uid, str) or ts is None or found is None or not 0 < (number := int(found[2])) < 2**53:
        raise Violation("an envelope has no valid sender, time or id")
    sent = sent if isinstance(sent, str) else None
    is_unstored, position = fields.get("stored") is False, whole_number(fields.get("position"))
    return fields, Entry(uid, ts, found[1], number, sent, accepted, payload, is_unstored, position)


def is_announcement(payload: str | bytes, channel: str, uid: str | None) -> bool:
    """Whether the payload announces that `uid` has joined. Without an envelope, any uid counts."""
    if not isinstance(payload, str) or not payload.startswith('{"uid":"'):
        return False
    if uid is None:
        try:
            uid = json.loads(payload)["uid"]
        except (ValueError, RecursionError):
            return False
    return payload == to_json({"uid": uid, "channel": channel})
