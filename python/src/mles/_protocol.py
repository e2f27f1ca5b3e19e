"""The client's side of the protocol, without I/O: headers, entries, feeds and reconnecting."""

import json
import math
import re
import secrets
import time
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import Any

from ._auth import auth
from ._backoff import MAX_SECONDS, Backoff
from ._envelope import Entry, is_announcement, split, to_json, whole_number
from ._errors import Refused, Violation
from ._message import Age, Message, to_datetime
from ._options import Options
from ._outbox import Outbox, Outgoing, Result
from ._position import ChannelPosition, FeedPosition, Payloads, Place
from ._private import PrivateChannel, message_id

_MAX_HEADER_BYTES = 4096
_MAX_NAME_SUFFIX = 9
_NAME_WAIT_SECONDS = 30.0
_MAX_TRIES_AGAINST_OWN_SESSION = 3
# Without a mark, a pause ends the replay. A server may take 7 s for its first frame.
_FIRST_PAUSE_SECONDS = 8.0
_PAUSE_SECONDS = 2.0

_TOO_LARGE = 1009
_WRONG_KEY = 4001
_NAME_IN_USE = 4002
_REFUSALS = {
    1002: "the server reports a violation of the WebSocket protocol",
    1007: "the server has rejected a text as invalid UTF-8",
    _TOO_LARGE: "the server has rejected a message as too large",
    4000: "the server has rejected the name or the channel",
    _WRONG_KEY: "the server has rejected the key",
    _NAME_IN_USE: "the name is in use on this channel",
    4011: "the server accepts no peers",
}
_INTERRUPTIONS = {
    1001: "the server is shutting down",
    1012: "the server is restarting",
    _NAME_IN_USE: "the name is still in use on this channel",
    4003: "the server has waited too long for the client",
    4004: "the server is full, cannot check the client now, or its operator has blocked the client for a while",
    4005: "the server has heard nothing from the client for too long",
    4008: "the client could not keep up with the channel",
}
_NO_FEEDS = "the server does not support feeds; it may be too old"


def describe_close(code: int) -> str:
    return f"{_INTERRUPTIONS.get(code, 'the server has closed the connection')} (code {code})"


@dataclass
class _Session:
    """The state of one connection."""

    began: float
    last_frame: float | None = None
    mark: str | None = None
    token: str | None = field(default=None, repr=False)
    """None on a connection without entries."""
    has_token_arrived: bool = False
    is_joined: bool = False
    is_replaying: bool = True
    has_start: bool = False
    """Whether the server selects the start of the replay (V1.4)."""
    is_gap_suspected: bool = False
    has_progress: bool = False
    is_skipping: bool = False
    owes_placeholder: bool = False
    """Whether the server waits for the placeholder, after it has refused a message (E5.2)."""


class Protocol:
    """One client, across all of its connections.

    For each connection, the caller sends the result of `opened`, passes each frame to `received`,
    sends what `next_frame` returns, and finally calls `closed`.
    """

    def __init__(
        self,
        options: Options,
        monotonic: Callable[[], float] = time.monotonic,
        unix_time: Callable[[], float] = time.time,
    ) -> None:
        self.options = options
        self.uid = options.uid
        self.has_joined = False
        self.can_read = self.can_write = True
        self.name_refusal: Refused | None = None
        """Set while the client waits for its name."""
        self.last_sent: str | None = None
        """The `sent` of the last message that `received` has returned. None in a feed."""
        self.outbox = Outbox()
        self.private = PrivateChannel(options.cipher, options.name) if options.cipher else None
        self._monotonic, self._unix_time = monotonic, unix_time
        self._position = ChannelPosition(options.last, options.start)
        self._feed = FeedPosition(options.last, options.position) if options.is_feed else None
        if options.position is not None and not options.is_feed:
            self._position.restore(options.position, options.channel)
        self._payloads = Payloads()
        self._backoff = Backoff()
        self._session: _Session | None = None
        self._first_joined_ts: int | None = None  # Set when the first session ends.
        self._joined_ts = 0
        self._is_caught_up = options.position is not None
        self._compares_payloads = False
        self._avoids_entries = False
        self._has_gap = False
        self._held_until = -math.inf
        self.name_suffix = 1
        self._name_deadline = math.inf
        self._tries_against_own_session = 0
        if self._header({}) is None or (self._feed and self._entries_header("0" * 32) is None):
            raise ValueError(
                f"the name and the channel are too long: together they must stay below {_MAX_HEADER_BYTES} bytes"
            )

    @property
    def is_joined(self) -> bool:
        return self._session is not None and self._session.is_joined

    @property
    def is_skipping(self) -> bool:
        return self._session is not None and self._session.is_skipping

    @property
    def has_frames(self) -> bool:
        """Whether frames wait for this connection. `next_frame` may still hold them back."""
        return self._session is not None and (self._session.owes_placeholder or self.outbox.has_unwritten)

    @property
    def is_all_confirmed(self) -> bool:
        """Whether receipts show that no message is on its way. A server without entries sends no receipts."""
        return self._session is not None and self._session.token is not None and not self.outbox.is_waiting

    @property
    def place(self) -> Place | None:
        """The position or cursor after the last frame, without `sent`. None if this is no place to resume."""
        if self._has_gap or self._compares_payloads:  # A later client must find a gap that no message has reported.
            return None
        return self._feed.cursor if self._feed else self._position.place

    def query(self) -> str | None:
        """The frame that asks for the key's name, while the client needs that name (A10.2)."""
        options = self.options
        if not options.asks_name or options.key is None or self.has_joined:
            return None
        channel = "" if options.is_feed else options.channel
        return to_json({"query": channel, "auth": auth("\0", channel, options.key)})

    def described(self, frame: str | bytes) -> None:
        """Handles the reply to the query. The name inside private messages stays as it is (A12.1)."""
        try:
            uid = json.loads(frame).get("name", self.options.uid)
        except (ValueError, AttributeError, RecursionError):
            uid = None
        if not isinstance(uid, str) or not uid:
            raise Violation("the description of the key is malformed")
        self.uid = uid
        self.options = replace(self.options, uid=uid, asks_name=False)

    def query_closed(self, reason: str) -> None:
        """An expired key has no description, but may still join an open channel."""
        if reason.startswith("this key has expired"):
            self.options = replace(self.options, asks_name=False)

    def opened(self, *, has_entries: bool, has_live: bool) -> str:
        """Starts a connection, and returns its header. The arguments come from the upgrade response."""
        if self._feed and not has_entries:
            raise Refused(_NO_FEEDS)
        session = self._session = _Session(self._monotonic())
        mark = secrets.token_hex(16)
        header = self._entries_header(mark) if has_entries and not self._avoids_entries else None
        self._avoids_entries = False
        if header is not None:
            session.mark, session.token = mark, self.outbox.token
        elif self._feed:
            raise Refused("the list of channels is too long")
        else:
            self.outbox.lose_count()
            self._position = ChannelPosition(None, None)
            self._is_caught_up &= self.has_joined  # This replay does not start at a stored position.
            self._compares_payloads = True
            header = self._header({"live": mark}) if has_live else None
            session.mark = mark if header else None
            header = header or self._header({})
        if header is None:
            raise Refused("the name is in use, and is too long for a suffix")
        if self._compares_payloads:
            self._payloads.begin_replay()
            session.is_gap_suspected = self.has_joined
        if session.mark is None:  # Such a server may say nothing at all.
            self._joined(session)
        return header

    def received(self, frame: str | bytes) -> Message | None:
        """Handles a frame, and returns the message in it if that is new. Raises Refused or Violation."""
        session = self._session
        assert session is not None
        if session.token is None:
            return self._received_plain(session, frame)
        try:
            return self._received_with_entries(session, frame)
        except Violation:
            self._avoids_entries = self._feed is None
            raise

    def send(self, data: str | bytes, on_result: Callable[[Result], None]) -> Outgoing:
        """Queues a message. `on_result` is called at most once."""
        if not isinstance(data, str | bytes):
            raise TypeError("a message must be str or bytes")
        if isinstance(data, str):
            data.encode()  # An unpaired surrogate must fail here, and not on every connection.
        if not self.can_write:
            raise Refused(f"this {'key' if self.options.key else 'name'} may only read")
        message = Outgoing(data, on_result)
        self.outbox.add(message)
        return message

    def next_frame(self) -> str | bytes | None:
        """Returns the next message to write. The caller must write it immediately."""
        session = self._session
        if session is None or (session.token is not None and not session.is_joined):  # E4.2
            return None
        if session.owes_placeholder:
            session.owes_placeholder = False
            return self.outbox.placeholder
        message = self.outbox.next_to_write(has_receipts=session.token is not None)
        if message is None:
            return None
        if not message.is_written:
            message.is_written = True
            if self.private:  # Only now, so that a withdrawn message leaves no hole in the numbers.
                message.frame = self.private.seal(message.frame, int(self._unix_time() * 1000))
                message.sealed_id = message_id(message.frame)
            self._payloads.record_own(message.frame)
        return message.frame

    def skip_messages(self) -> None:
        """Handles only receipts on this connection. The next connection fetches the skipped messages."""
        if self._session is not None and self._session.token is not None:
            self._session.is_skipping = True

    def closed(self, code: int | None, reason: str = "", last_heard: float | None = None) -> float:
        """Ends a connection or a failed attempt, and returns the delay before the next one.

        `code` is None if the server has sent no close frame. Raises Refused if the client must stop.
        """
        session, self._session = self._session, None
        self.name_refusal = None
        now = self._monotonic()
        self.outbox.settle_without_ids()
        if session is not None and session.is_joined:
            self._end_replay_after_pause(session, now)
            self._first_joined_ts = self._first_joined_ts or self._joined_ts
            self._tries_against_own_session = _MAX_TRIES_AGAINST_OWN_SESSION if code is None else 0
            if code is None:
                self.outbox.distrust_recent(now if last_heard is None else last_heard)
            self.outbox.unconfirm_from(self.outbox.reports.first_awaited)  # V7.3
            if session.has_progress or now - session.began >= MAX_SECONDS:
                self._backoff.reset()
        if code == _NAME_IN_USE and self._tries_against_own_session > 0:
            self._tries_against_own_session -= 1  # A proxy may still hold the lost connection open.
        elif code == _NAME_IN_USE and self._may_rename:
            self.name_suffix += 1
            self.uid = f"{self.options.uid}-{self.name_suffix}"
            self._backoff.reset()
        elif code == _NAME_IN_USE and self.options.waits_for_name and now < self._name_deadline:
            self._name_deadline = min(self._name_deadline, now + _NAME_WAIT_SECONDS)
            self.name_refusal = Refused(self._refusal(code, reason), code)
            self._backoff.reset()
        elif code in _REFUSALS:
            raise Refused(self._refusal(code, reason), code)
        return self._backoff.next(now)

    def stop(self, error: Exception) -> None:
        """Reports the fate of each waiting message. The connection may stay open for storage reports."""
        self.outbox.fail(error, is_too_large=isinstance(error, Refused) and error.code == _TOO_LARGE)

    @property
    def _may_rename(self) -> bool:
        # Resending relies on the same uid (P10), so the name is fixed after the first join.
        return self.options.may_rename and not self.has_joined and self.name_suffix < _MAX_NAME_SUFFIX

    def _refusal(self, code: int, reason: str) -> str:
        text = _REFUSALS[code]
        if code == _WRONG_KEY and self.private is None and reason.startswith(("refused: ", "this name may")):  # A7.1
            return self._printable(reason)
        if code == _WRONG_KEY and self.options.key is None:
            text = "the server requires a key (pass key=, or use an invitation link)"
        # A reason that names a field of the header is meant for the authors of clients.
        if reason and self.private is None and not re.search(r"\b(auth|uid)\b", reason):  # D4.1
            text += ": " + self._printable(reason)
        if self._feed and code == _WRONG_KEY and self.options.key and not self.has_joined:
            text += " (a server that is too old for feeds also rejects a valid key)"
        return text

    def _printable(self, reason: str) -> str:
        """The server's words without control characters, and without the key."""
        if self.options.key:
            reason = reason.replace(self.options.key, "…")
        return "".join(character for character in reason if character.isprintable())

    def _header(self, fields: dict[str, object]) -> str | None:
        """Returns None if the header would be too long."""
        options = self.options
        names: dict[str, object] = {"uid": self.uid, "channel": options.channel}
        if options.key is not None:
            names["auth"] = auth(self.uid + "\0" if self._feed else self.uid, options.channel, options.key)  # Z1.2
        header = to_json(names | fields)
        return header if len(header.encode()) <= _MAX_HEADER_BYTES else None

    def _entries_header(self, mark: str) -> str | None:
        fields: dict[str, object] = {"live": mark, "entries": self.outbox.token}
        if self._feed:
            return self._header(fields | self._feed.header_fields())
        fields["sent"] = self.outbox.sent
        for wanted in fields | {"stored": True, "refusals": self.outbox.placeholder}, fields:
            for position in self._position.header_fields():
                if header := self._header(wanted | position):
                    return header
        return None

    def _joined(self, session: _Session) -> None:
        session.is_joined = self.has_joined = True
        self._joined_ts = int(self._unix_time() * 1_000_000)

    def _end_replay(self, session: _Session) -> None:
        self.outbox.settle_without_ids()
        if session.is_skipping:
            return
        session.is_replaying = False
        self._is_caught_up = True
        self._compares_payloads = session.token is None
        self._payloads.end_replay()
        if self._feed:
            self._feed.caught_up()

    def _end_replay_after_pause(self, session: _Session, now: float) -> None:
        if session.mark is None and session.is_replaying:
            if session.last_frame is None:
                has_paused = now - session.began > _FIRST_PAUSE_SECONDS
            else:
                has_paused = now - session.last_frame > _PAUSE_SECONDS
            if has_paused:
                self._end_replay(session)

    def _received_plain(self, session: _Session, frame: str | bytes) -> Message | None:
        now = self._monotonic()
        if not session.is_joined:
            self._joined(session)
        self._end_replay_after_pause(session, now)
        session.last_frame = now
        if frame == session.mark:
            self._end_replay(session)
        elif not is_announcement(frame, self.options.channel, None):
            return self._deliver(session, self.options.channel, frame, None)
        return None

    def _received_with_entries(self, session: _Session, frame: str | bytes) -> Message | None:
        if not session.has_token_arrived:
            if frame != session.token:
                raise Violation("the first frame is not the token")
            session.has_token_arrived = True
            return None
        if not session.is_joined:
            self._received_answer(session, {} if frame == session.mark else split(frame)[0])
            return None
        if frame == session.mark:
            self._end_replay(session)
            return None
        fields, entry = split(frame)
        if entry is not None and entry.accepted is not None:
            self._note_wait(fields)
            session.has_progress |= self.outbox.receipt(entry.accepted, entry.id, self._monotonic(), entry.is_unstored)
        if entry is None:
            if "refused" in fields:
                self._received_refusal(session, fields)
            self._has_gap |= fields.get("gap") is True
            if isinstance(fields.get("state"), str):
                self._position.notices = fields["state"][:16]
            for kind in "stored", "unstored":
                if (number := whole_number(fields.get(kind))) is not None:
                    self.outbox.reports.received(number, kind == "stored", self.outbox.sent)
        elif self._feed:
            channel, cursor = fields.get("channel"), fields.get("cursor")
            if not isinstance(channel, str) or not isinstance(cursor, str):
                raise Violation("a message of a feed has no channel or cursor")
            if self._feed.record(entry, channel, cursor):
                return self._deliver(session, channel, entry.payload, entry)
        elif not session.is_skipping:
            is_message = entry.accepted is None and not is_announcement(entry.payload, self.options.channel, entry.uid)
            if self._position.record(entry) and is_message:
                return self._deliver(session, self.options.channel, entry.payload, entry)
        return None

    def _received_refusal(self, session: _Session, fields: dict[str, Any]) -> None:
        """Fails one message, and sends the later ones again (E5.3)."""
        reason = fields.get("reason")
        text = "the server has refused the message"
        if isinstance(reason, str) and reason and self.private is None:  # D4.1
            text += ": " + self._printable(reason)
        if not self.outbox.refuse(whole_number(fields["refused"]), Refused(text, _WRONG_KEY), self._monotonic()):
            raise Violation("the refused message is not the next one")
        session.owes_placeholder = session.has_progress = True

    @property
    def is_slowed(self) -> bool:
        """Whether a message waits because the client has reached its send rate (A8.6)."""
        return self.outbox.is_waiting and self._monotonic() < self._held_until

    def _note_wait(self, fields: dict[str, Any]) -> None:
        if "wait" in fields:
            self._held_until = self._monotonic() + (whole_number(fields["wait"]) or 0) / 1000

    def _received_answer(self, session: _Session, fields: dict[str, Any]) -> None:
        """Handles the answer (E3.2), or the confirmation of a feed (Z2.1)."""
        if self._feed:
            if fields.get("feed") is not True:
                raise Refused(_NO_FEEDS)
            self._feed.confirmed(fields["cursor"] if isinstance(fields.get("cursor"), str) else None)
            session.has_start = True
        else:
            if "accepted" not in fields or "at" in fields:
                raise Violation("the answer is missing")
            self.outbox.answered(fields["accepted"], fields.get("stored") is True, self._monotonic())
            self._position.answered(fields)
            self._note_wait(fields)
            self.can_read, self.can_write = fields.get("rights") != "write", fields.get("rights") != "read"
            session.has_start = "start" in fields
        self._has_gap |= fields.get("gap") is True
        if self.options.last == 0 and session.has_start and not self.has_joined:
            self._is_caught_up = True  # The server has left out the whole history.
        self._joined(session)

    def _deliver(self, session: _Session, channel: str, payload: str | bytes, entry: Entry | None) -> Message | None:
        if not self._feed and not self._payloads.record(payload):
            session.is_gap_suspected = False  # The replay reaches back to a known message.
            return None
        self._has_gap |= session.is_gap_suspected
        session.is_gap_suspected = False
        age = self._age(session, entry)
        if session.is_replaying and not session.has_start:  # The server has ignored `last` and `start`.
            is_too_old = entry is not None and entry.position < (self._position.start or 0)
            if is_too_old or (age is Age.HISTORY and self.options.last == 0):
                return None
        message: Message | None
        if entry is None:
            message = Message(channel, None, None, None, payload, age)
        else:
            message = Message(channel, entry.uid, to_datetime(entry.ts), entry.id, payload, age)
        if self.private:
            message = self._decrypt(self.private, message)
        if message is None:
            return None
        session.has_progress = True
        self.last_sent = entry.sent if entry and not self._feed else None
        has_gap, self._has_gap = self._has_gap, False
        return replace(message, after_gap=True) if has_gap else message

    def _age(self, session: _Session, entry: Entry | None) -> Age:
        if not session.is_replaying:
            return Age.LIVE
        if self._is_caught_up:
            return Age.MISSED
        # After an interrupted first replay, only the times tell old messages from missed ones.
        is_later = entry is not None and self._first_joined_ts is not None and entry.ts > self._first_joined_ts
        return Age.MISSED if is_later else Age.HISTORY

    def _decrypt(self, private: PrivateChannel, message: Message) -> Message | None:
        opened = private.open(message.data, int(self._unix_time() * 1000))
        if opened is None:
            return None
        assert isinstance(message.data, bytes)
        self._has_gap |= opened.missing > 0
        plaintext, age = opened.plaintext, message.age if opened.is_fresh else Age.HISTORY
        sealed_at = to_datetime(plaintext.clock * 1000)
        return Message(message.channel, plaintext.name, sealed_at, message_id(message.data), plaintext.payload, age)
