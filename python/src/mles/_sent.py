"""The field `sent` of a stored position, which identifies the messages that a sender repeats after a crash."""

import json
import re
from typing import NamedTuple

_MAX_RUNS = 200
_SENT = re.compile(r"([0-9a-f]{16})\.([0-9]{1,16})")
_RUN = re.compile(_SENT.pattern + "-([0-9]{1,16})")


class _Run(NamedTuple):
    sender: str
    first: int
    last: int
    text: str


class SentRuns:
    """Values of `sent` as runs of consecutive numbers. The most recently extended run comes first."""

    def __init__(self, position: str | None = None) -> None:
        field = None if position is None else json.loads(position).get("sent")
        words = field.split(" ") if isinstance(field, str) else []
        runs = (_Run(run[1], int(run[2]), int(run[3]), run[0]) for run in map(_RUN.fullmatch, words) if run)
        self._runs = [run for run in runs if run.first <= run.last < 2**53][:_MAX_RUNS]

    def __contains__(self, sent: str) -> bool:
        if (found := _SENT.fullmatch(sent)) is None:
            return False
        sender, number = found[1], int(found[2])
        return any(run.sender == sender and run.first <= number <= run.last for run in self._runs)

    def add(self, sent: str | None) -> None:
        if (found := _SENT.fullmatch(sent or "")) is None:
            return
        sender, number = found[1], int(found[2])
        first = number
        if extended := next((run for run in self._runs if run.sender == sender and run.last + 1 == number), None):
            self._runs.remove(extended)
            first = extended.first
        self._runs.insert(0, _Run(sender, first, number, f"{sender}.{first}-{number}"))
        del self._runs[_MAX_RUNS:]

    def append_to(self, position: str) -> str:
        """Returns the position with `sent` as its last field."""
        words = " ".join([run.text for run in self._runs])
        return f'{position.removesuffix("}")},"sent":"{words}"}}' if words else position
