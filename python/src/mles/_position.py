"""Remembers what a client has received, so that it can resume and drop duplicates."""

import json
import re
from collections import Counter, deque
from collections.abc import Hashable, Iterator
from typing import Any

from ._envelope import ID, Entry, to_json, whole_number
from ._recent import Recent
from ._sent import Runs, contains, runs_in

_MAX_SENT = 1000  # E4.1
_MAX_FEED_REPLAY = 10_000  # Z2.3
_MAX_PAYLOADS = 1000
_MAX_KEPT_LENGTH = 256  # Of a payload that is remembered as it is, without a hash.
_MAX_SERVERS_IN_HEADER = 280  # More ids than this never fit.
_MAX_SERVERS_IN_TEXT = 100  # So that a stored position fits into the next header.
_DAMAGED = "the position is damaged: pass the unchanged text of client.position"

_Highest = dict[str, tuple[int, int]]

Place = str | tuple[int | None, dict[str, object], _Highest]
"""A position that never changes: a text, or the start, further fields and the highest entry of each server."""


def text_of(place: Place, channel: str) -> str:
    """Returns the format that the JavaScript and Rust libraries also use."""
    if isinstance(place, str):
        return place
    return to_json({"channel": channel} | next(_resuming_fields(*place, _MAX_SERVERS_IN_TEXT)))


def _resuming_fields(
    start: int | None, further: dict[str, object], highest: _Highest, most: int
) -> Iterator[dict[str, object]]:
    """Yields the fields with `most` servers, and then shorter and shorter alternatives."""
    fields = further | ({} if start is None else {"start": start})
    newest_first = sorted(highest.items(), key=lambda item: item[1][1])[::-1]
    ids = [f"{server}.{number}" for server, (number, _) in newest_first]
    for count in range(min(len(ids), most), -1, -1):
        if count < len(ids) and start is not None:
            _, (_, newest_omitted) = newest_first[count]
            fields["start"] = max(start, newest_omitted + 1)
        yield fields | {"since": " ".join(ids[:count])}


class ChannelPosition:
    """The position on one channel (E4.1, E4.5 and V1.5)."""

    def __init__(self, last: int | None, start: int | None) -> None:
        self.start = start
        self._date = start  # V1.2: `start` can become a position, but this stays a date.
        self.notices = ""
        self._last = last
        self._is_answered = False
        self._highest: _Highest = {}  # The number and position. The server heard last comes last.
        self._undated: list[str] = []  # The servers of a stored position, which contains no times.
        self._sent = Recent(_MAX_SENT)
        self._restored: Runs = ()

    def restore(self, text: str, channel: str) -> None:
        """Continues at a result of `text_of`. Raises ValueError."""
        try:
            fields = json.loads(text)
            stored_channel, words = fields["channel"], fields["since"].split()
            start, notices = fields.get("start"), fields.get("notices", "")
            is_valid = all(map(ID.fullmatch, words)) and re.fullmatch("[0-9a-f]{0,16}", notices)
        except (ValueError, TypeError, KeyError, AttributeError, RecursionError):
            raise ValueError(_DAMAGED) from None
        if not is_valid or start != whole_number(start):
            raise ValueError(_DAMAGED)
        if stored_channel != channel:
            raise ValueError("the position belongs to another channel")
        self.start, self.notices, self._is_answered = start, notices, True
        self._date = whole_number(fields.get("date"))
        for server, number in (word.split(".") for word in reversed(words)):
            self._highest[server] = int(number), -1
        self._undated = list(self._highest)
        self._restored = runs_in(text)

    @property
    def _further_fields(self) -> dict[str, object]:
        return {"notices": self.notices} if self._date is None else {"notices": self.notices, "date": self._date}

    @property
    def place(self) -> Place | None:
        return (self.start, self._further_fields, self._highest.copy()) if self._is_answered else None

    def header_fields(self) -> Iterator[dict[str, object]]:
        """Yields the fields for the next header, and then shorter and shorter alternatives."""
        if self._is_answered:
            yield from _resuming_fields(self.start, self._further_fields, self._highest, _MAX_SERVERS_IN_HEADER)
        else:
            fields = self._further_fields | {"start": self.start, "last": self._last}
            yield {name: value for name, value in fields.items() if value is not None}

    def answered(self, answer: dict[str, Any]) -> None:
        start = whole_number(answer.get("start"))
        keeps_own_start = self.start is not None and (self._is_answered or self._last is None)
        if start is not None and not keeps_own_start:
            self.start = max(start, self.start or 0)
        self._is_answered = True

    def record(self, entry: Entry) -> bool:
        """Returns whether the entry is new."""
        if entry.number <= self._highest.get(entry.server, (0, 0))[0]:
            return False
        while self._undated:  # Their entries precede the first entry after the position.
            server = self._undated.pop()
            self._highest[server] = self._highest[server][0], entry.position - 1
        self._highest.pop(entry.server, None)
        self._highest[entry.server] = entry.number, entry.position
        return entry.sent is None or (self._sent.add(entry.sent) and not contains(self._restored, entry.sent))


class FeedPosition:
    """The position in a feed (Z3.3)."""

    def __init__(self, last: int | None, cursor: str | None) -> None:
        if cursor is not None:
            last, cursor = None, cursor.strip()
            if not re.fullmatch("[0-9A-Za-z]{12}", cursor):
                raise ValueError("the cursor is damaged: pass the unchanged text of feed.cursor")
        self._watch = _MAX_FEED_REPLAY if last is None else last
        self.cursor = cursor
        self._cursor_at_mark: str | None = None
        self._ids = Recent(2 * _MAX_FEED_REPLAY)
        self._sent = Recent(_MAX_FEED_REPLAY)

    def header_fields(self) -> dict[str, object]:
        if self.cursor is None:
            return {"feed": True, "watch": self._watch}
        return {"feed": True, "watch": _MAX_FEED_REPLAY, "cursor": self.cursor}

    def confirmed(self, cursor: str | None) -> None:
        self._cursor_at_mark = cursor
        if self._watch == 0:  # The replay is empty, so the cursor is valid even if the mark never arrives.
            self.caught_up()

    def caught_up(self) -> None:
        self.cursor = self._cursor_at_mark or self.cursor
        self._watch = _MAX_FEED_REPLAY

    def record(self, entry: Entry, channel: str, cursor: str) -> bool:
        """Returns whether the entry is new."""
        self.cursor = cursor
        return self._ids.add((channel, entry.id)) and (entry.sent is None or self._sent.add((channel, entry.sent)))


class Payloads:
    """Recognizes replayed messages by their payloads, for servers without entries (J2.6)."""

    def __init__(self) -> None:
        self._known: deque[Hashable] = deque(maxlen=_MAX_PAYLOADS)
        self._expected: Counter[Hashable] = Counter()

    def begin_replay(self) -> None:
        self._expected = Counter(self._known)

    def end_replay(self) -> None:
        self._expected.clear()

    def record(self, payload: str | bytes) -> bool:
        """Returns whether a received payload is new."""
        digest = _digest(payload)
        if self._expected and self._expected[digest] > 0:
            self._expected[digest] -= 1
            return False
        self._known.append(digest)
        return True

    def record_own(self, payload: str | bytes) -> None:
        self._known.append(_digest(payload))


def _digest(payload: str | bytes) -> Hashable:
    """Python's hash has a secret key in each process, so no member can aim at a collision."""
    return payload if len(payload) <= _MAX_KEPT_LENGTH else (type(payload), len(payload), hash(payload))
