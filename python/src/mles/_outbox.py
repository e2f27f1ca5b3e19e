"""Numbers a client's own messages, and resends exactly those that the server lacks (E3, E4)."""

import math
import secrets
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field

from ._errors import Unconfirmed
from ._storage import Reports

# A server that crashes can lose what it has accepted in this time.
_CRASH_SECONDS = 10.0
# Older messages wait for their storage reports only while the kept messages fit into this many bytes.
KEPT_SIZE = 64 * 2**20
_MESSAGE_OVERHEAD = 500

Result = str | Exception | None
"""The id of an accepted message, None if the id is unknown, or the reason for a failure."""


@dataclass(eq=False, slots=True)
class Outgoing:
    frame: str | bytes = field(repr=False)
    on_result: Callable[[Result], None] | None
    """None after the call, because the outbox keeps a message for much longer than its caller waits."""
    is_written: bool = False
    """Whether the message has ever left the client. If not, it has certainly not arrived."""
    is_accepted: bool = False
    is_quiet: bool = False
    """Whether the user gets no warning if the message is not stored."""
    sealed_id: str | None = None
    """The id on a private channel, which replaces the server's id."""

    @property
    def size(self) -> int:
        frame = self.frame
        return len(frame) if isinstance(frame, bytes) or frame.isascii() else len(frame.encode())

    @property
    def is_settled(self) -> bool:
        return self.on_result is None

    def settle(self, result: Result) -> None:
        on_result, self.on_result = self.on_result, None
        if on_result is not None:
            on_result(result if isinstance(result, Exception) else self.sealed_id or result)


class Outbox:
    def __init__(self) -> None:
        self.token = secrets.token_hex(16)
        self.placeholder = secrets.token_hex(8)
        """Takes the place and the number of a refused message (E5.3)."""
        self.sent = 0
        self.reports = Reports()
        self._unconfirmed: deque[Outgoing] = deque()  # The numbers sent + 1, sent + 2 and so on.
        self._to_write: deque[Outgoing] = deque()  # On this connection. A receipt removes nothing here (E4.3).
        self._recently_confirmed: deque[tuple[float, Outgoing]] = deque()  # The numbers up to `sent`.
        self._window = math.inf  # Limit on written messages without a receipt. A refusal lowers it.
        self._kept_size = 0  # Of the recently confirmed messages.
        self._without_id: dict[int, Outgoing] = {}  # Confirmed, but their receipts may still be in the replay.

    @property
    def is_waiting(self) -> bool:
        """Whether the client needs a receipt."""
        return bool(self._unconfirmed or self._without_id)

    @property
    def has_unwritten(self) -> bool:
        """Whether a message has yet to be written on this connection."""
        return bool(self._to_write)

    def add(self, message: Outgoing) -> None:
        self._unconfirmed.append(message)
        self._to_write.append(message)

    def withdraw(self, message: Outgoing) -> None:
        """Removes a message that was never written. Other messages have a number, and must keep it."""
        if not message.is_written and not message.is_settled:
            self._unconfirmed.remove(message)
            self._to_write.remove(message)

    def next_to_write(self, has_receipts: bool) -> Outgoing | None:
        if not self._to_write or len(self._unconfirmed) - len(self._to_write) >= self._window:
            return None
        message = self._to_write.popleft()
        if not has_receipts:
            self._unconfirmed.remove(message)
            message.settle(Unconfirmed("the message was sent, but this server does not confirm messages"))
        return message

    def answered(self, accepted: int, has_reports: bool, now: float) -> None:
        if not has_reports:
            self._confirm(accepted, now)  # The previous server may have promised reports on these.
        self.reports.answered(has_reports, self.sent)
        self._confirm(accepted, now)
        if accepted > self.sent:
            self._recently_confirmed.clear()
            self.sent, self._kept_size = accepted, 0
        self._to_write, self._window = self._unconfirmed.copy(), math.inf

    def receipt(self, accepted: int, entry_id: str, now: float, is_unstored: bool = False) -> bool:
        """Returns whether the receipt confirms a further message."""
        before = self.sent
        self._window += 1
        self._confirm(accepted, now, is_unstored)
        if message := self._without_id.pop(accepted, None):
            message.settle(entry_id)
        return self.sent > before

    def refuse(self, number: int | None, error: Exception, now: float) -> bool:
        """Fails the next message, and writes the later ones again. Returns False if it has another number."""
        if number != self.sent + 1 or not self._unconfirmed or not self._unconfirmed[0].is_written:
            return False
        message = self._unconfirmed[0]
        if message.is_accepted and message.frame != self.placeholder:  # A crash has lost it since its receipt.
            self.reports.unstored += 1
        message.settle(error)
        message.frame = self.placeholder
        self._confirm(self.sent + 1, now)
        self._to_write, self._window = self._unconfirmed.copy(), 1
        return True

    def settle_without_ids(self) -> None:
        """Reports the accepted messages whose receipts will not arrive."""
        for message in self._without_id.values():
            message.settle(None)
        self._without_id.clear()

    def distrust_recent(self, last_heard: float) -> None:
        """Prepares for a server that has crashed. Its next answer shows which messages it still has."""
        self._forget_stored(last_heard)
        self.unconfirm_from(0)

    def unconfirm_from(self, number: float) -> None:
        """Leaves the kept messages from this number on out of the next header's `sent`."""
        while self._recently_confirmed and self.sent >= number:
            _, message = self._recently_confirmed.pop()
            self._unconfirmed.appendleft(message)
            self._kept_size -= message.size + _MESSAGE_OVERHEAD
            self.sent -= 1

    def lose_count(self) -> None:
        """Starts with a new token (E4.4), and keeps only the messages that were never written."""
        while self._unconfirmed and self._unconfirmed[0].is_written:
            self._unconfirmed.popleft().settle(Unconfirmed("the connection was lost before the server's receipt"))
        self._to_write, self._window = self._unconfirmed.copy(), math.inf
        self._recently_confirmed.clear()
        self.reports.give_up()
        self.token, self.sent, self._kept_size = secrets.token_hex(16), 0, 0

    def fail(self, error: Exception, is_too_large: bool) -> None:
        """Ends all messages. `error` is the result only of those that have certainly not arrived."""
        self.settle_without_ids()
        messages = list(self._unconfirmed)
        written = [message for message in messages if message.is_written]
        doubtful = len(written)
        if is_too_large and written:
            # The largest message is certainly too large, and the server has read nothing after it.
            doubtful = written.index(max(written, key=lambda message: message.size))
        for index, message in enumerate(messages):
            message.settle(Unconfirmed(f"the message may have arrived, but {error}") if index < doubtful else error)
        # While a closing client waits for storage reports, it may have to send accepted messages again.
        self._unconfirmed = deque(message for message in self._unconfirmed if message.is_accepted)
        self._to_write = deque(message for message in self._to_write if message.is_accepted)

    def _confirm(self, accepted: int, now: float, is_unstored: bool = False) -> None:
        self._forget_stored(now)
        while self.sent < accepted and self._unconfirmed and self._unconfirmed[0].is_written:
            message = self._unconfirmed.popleft()
            self.sent += 1
            if not message.is_accepted and is_unstored and self.sent == accepted:
                self.reports.unstored += not message.is_quiet
            elif not message.is_accepted:
                self.reports.expect(self.sent, message.is_quiet)
            message.is_accepted = True
            self._kept_size += message.size + _MESSAGE_OVERHEAD
            self._recently_confirmed.append((now, message))
            if not message.is_settled:
                self._without_id[self.sent] = message

    def _forget_stored(self, now: float) -> None:
        while self._recently_confirmed and self._recently_confirmed[0][0] < now - _CRASH_SECONDS:
            number = self.sent - len(self._recently_confirmed) + 1
            if number >= self.reports.first_awaited and self._kept_size <= KEPT_SIZE:
                return
            self.reports.give_up(number)
            _, message = self._recently_confirmed.popleft()
            self._kept_size -= message.size + _MESSAGE_OVERHEAD
