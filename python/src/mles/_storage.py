"""Follows accepted messages until the server reports whether it has stored them (V7)."""

import logging
import math
from collections import deque
from contextvars import ContextVar

_WARNING = "delivered, but may not be stored"
_is_warning = ContextVar("is_warning", default=False)


class Reports:
    def __init__(self) -> None:
        self.are_promised = False
        self.unstored = 0
        """How many messages the user has yet to be warned about."""
        self._awaited: deque[tuple[int, bool]] = deque()  # A message's number, and whether it is quiet.
        self._reports: deque[tuple[int, bool]] = deque()  # A report can precede its receipts.

    @property
    def first_awaited(self) -> float:
        """The number of the oldest accepted message without a report, or infinity."""
        return self._awaited[0][0] if self._awaited else math.inf

    @property
    def last_awaited(self) -> int:
        """The number of the newest accepted message without a report, or 0."""
        return self._awaited[-1][0] if self._awaited else 0

    @property
    def are_awaited(self) -> bool:
        return bool(self._awaited)

    def answered(self, are_promised: bool, sent: int) -> None:
        """Starts a session, whose reports cover only the numbers above the header's `sent`."""
        self.are_promised = are_promised
        self._reports.clear()
        self.give_up(sent if are_promised else math.inf)

    def expect(self, number: int, is_quiet: bool) -> None:
        if self.are_promised:
            self._awaited.append((number, is_quiet))
            self._match(number)

    def received(self, number: int, is_stored: bool, confirmed: int) -> None:
        if self.are_promised:
            self._reports.append((number, is_stored))
            self._match(confirmed)

    def give_up(self, last: float = math.inf) -> None:
        self._settle(last, is_stored=False)

    def _match(self, confirmed: int) -> None:
        while self._reports:
            last, is_stored = self._reports[0]
            self._settle(last, is_stored)
            if last > confirmed:
                return
            self._reports.popleft()

    def _settle(self, last: float, is_stored: bool) -> None:
        while self._awaited and self.first_awaited <= last:
            _, is_quiet = self._awaited.popleft()
            if not is_stored and not is_quiet:
                self.unstored += 1


def describe_unstored(host: str, count: int) -> str:
    subject = "1 message was" if count == 1 else f"{count} messages were"
    return f"{host}: {subject} {_WARNING}"


def warn_of_unstored(host: str, count: int) -> None:
    token = _is_warning.set(True)
    try:
        logging.getLogger("mles").warning("%s", describe_unstored(host, count))
    finally:
        _is_warning.reset(token)


def is_own_warning(data: str | bytes) -> bool:
    """Whether a log handler is publishing the warning. A warning about that message would start an endless loop.

    A handler behind a queue runs in another context, so only the text identifies its message.
    """
    return _is_warning.get() or (_WARNING in data if isinstance(data, str) else _WARNING.encode() in data)
