"""A set of limited size, for recognizing duplicates."""

from collections import OrderedDict
from collections.abc import Hashable


class Recent:
    """The last `limit` different values."""

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._values: OrderedDict[Hashable, None] = OrderedDict()

    def add(self, value: Hashable) -> bool:
        """Adds a value, and returns whether it is new."""
        if value in self._values:
            return False
        self._values[value] = None
        if len(self._values) > self._limit:
            self._values.popitem(last=False)
        return True
