"""Reads the argument `since`. An age has the same units as on the server."""

import re
from datetime import datetime, timedelta, timezone
from typing import cast

from ._message import to_microseconds

_DAY = 86_400
_UNITS = {
    "ms": 0.001,
    "s sec secs second seconds": 1,
    "m min mins minute minutes": 60,
    "h hr hrs hour hours": 3600,
    "d day days": _DAY,
    "w wk wks week weeks": 7 * _DAY,
    "mo mos month months": 30 * _DAY,
    "y yr yrs year years": 365 * _DAY,
}
_SECONDS = {name: seconds for names, seconds in _UNITS.items() for name in names.split()}
_PART = r"([0-9]+(?:\.[0-9]+)?) *([A-Za-z]+),? *"
_EXPECTED = 'since must be a datetime, a timedelta that is not negative, or an age such as "30m", "1h30m" or "2 days"'


def start_of(since: datetime | timedelta | str) -> int:
    """Returns microseconds since 1970."""
    if isinstance(since, str):
        seconds = read_age(since)
    elif isinstance(since, timedelta) and since >= timedelta(0):
        seconds = since.total_seconds()
    elif hasattr(since, "astimezone"):  # Date libraries have classes that only resemble datetime.
        return max(to_microseconds(cast(datetime, since)), 0)
    else:
        raise ValueError(_EXPECTED)
    return max(to_microseconds(datetime.now(timezone.utc)) - round(seconds * 1_000_000), 0)


def read_age(text: str) -> float:
    """Returns seconds."""
    parts = re.findall(_PART, text)
    has_known_units = all(unit.lower() in _SECONDS and unit != "M" for _, unit in parts)  # For systemd, M is a month.
    if not has_known_units or not re.fullmatch(f"[+]?(?:{_PART})+", text.strip()):
        raise ValueError(_EXPECTED)
    return sum(float(number) * _SECONDS[unit.lower()] for number, unit in parts)
