"""A session with a token: its envelopes, its receipts and the numbers of its messages (E1 to E3).

The model assumes that no message with the same token arrives from another server. It never reports a gap (E2.2).
"""

import json
from dataclasses import dataclass, field

from models.entries import header
from models.state import Entry


def envelope(**fields: object) -> str:
    present = {name: value for name, value in fields.items() if value is not None}
    return json.dumps(present, ensure_ascii=False, separators=(",", ":")) + "\n"


@dataclass
class Reader:
    token: str
    channel: str
    since: dict[str, int]
    # None unless the header has `sent` (E3.3).
    sender: str | None
    # K of E3.2.
    accepted: int
    # The node's last number for each channel and sender (E3.5).
    last_sent: dict[tuple[str, str], int]
    # The numbers of this session's messages, by their `seq`.
    numbers: dict[int, int] = field(default_factory=dict)

    @classmethod
    def of(cls, text: str, channel: str, last_sent: dict[tuple[str, str], int]) -> "Reader | None":
        """The reader that a valid header asks for (E1.1)."""
        asked = header(text)
        if asked["token"] is None:
            return None
        sender = None if asked["sent"] is None else asked["sender"]
        return cls(asked["token"], channel, asked["since"] or {}, sender, asked["sent"] or 0, last_sent)

    def join(self) -> None:
        if self.sender:
            self.accepted = max(self.accepted, self.last_sent.get((self.channel, self.sender), 0))

    def greeting(self) -> list[str]:
        """E1.1, E3.2"""
        return [self.token, envelope(accepted=self.accepted)] if self.sender else [self.token]

    def count(self, seq: int) -> str | None:
        """Numbers a message of this session, and returns the `sent` of its entry (E3.3)."""
        number = self.numbers[seq] = self.accepted + len(self.numbers) + 1
        if not self.sender:
            return None
        self.last_sent[self.channel, self.sender] = number
        return f"{self.sender}.{number}"

    def has(self, entry: Entry) -> bool:
        """E2.1"""
        return bool(entry.seq <= self.since.get(entry.origin[:12], 0))

    def frame(self, entry: Entry, is_local: bool) -> tuple[str, bytes]:
        """The type and the bytes of an entry, or of its receipt (E1.3, E3.1, E3.4)."""
        fields = {"uid": entry.uid, "ts": entry.ts, "at": f"{entry.origin[:12]}.{entry.seq}"}
        sender, _, number = (entry.sent or "").partition(".")
        if sender == self.sender:
            return "text", envelope(**fields, accepted=int(number)).encode()
        if is_local and entry.seq in self.numbers:
            return "text", envelope(**fields, accepted=self.numbers[entry.seq]).encode()
        return entry.kind, envelope(**fields, sent=entry.sent).encode() + entry.payload
