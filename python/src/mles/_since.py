"""Reads the argument `since`. An age has the same grammar as on the server."""

import re
from datetime import datetime, timedelta, timezone
from typing import cast

from ._message import to_microseconds

_DAY = 86_400
_UNITS = {
    "s sec secs second seconds": 1,
    "m min mins minute minutes": 60,
    "h hr hrs hour hours": 3600,
    "d day days": _DAY,
    "w week weeks": 7 * _DAY,
    "y year years": 365 * _DAY,
}
_SECONDS = {name: seconds for names, seconds in _UNITS.items() for name in names.split()}
_PART = "([0-9]+) *([a-z]+) *"
_EXPECTED = 'since must be a datetime, a timedelta that is not negative, or an age such as "30m", "1h30m" or "2 days"'


def start_of(since: datetime | timedelta | str) -> int:
    """Returns microseconds since 1970."""
    if isinstance(since, str):
        seconds: float = read_age(since)
    elif isinstance(since, timedelta) and since >= timedelta(0):
        seconds = since.total_seconds()
    elif hasattr(since, "astimezone"):  # Date libraries have classes that only resemble datetime.
        return max(to_microseconds(cast(datetime, since)), 0)
    else:
        raise ValueError(_EXPECTED)
    return max(to_microseconds(datetime.now(timezone.utc)) - round(seconds * 1_000_000), 0)


def read_age(text: str) -> int:
    """Returns seconds."""
    parts = re.findall(_PART, text)
    if not re.fullmatch(f" *(?:{_PART})+", text) or any(unit not in _SECONDS for _, unit in parts):
        raise ValueError(_EXPECTED)
    return sum(int(number) * _SECONDS[unit] for number, unit in parts)
