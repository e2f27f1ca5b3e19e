"""The delays between attempts to connect (X2.3)."""

import random
from collections import deque

_FIRST_SECONDS = 0.5
MAX_SECONDS = 30.0


class Backoff:
    def __init__(self) -> None:
        self._delay = _FIRST_SECONDS
        self._attempts: deque[float] = deque(maxlen=9)

    def reset(self) -> None:
        self._delay = _FIRST_SECONDS

    def next(self, now: float) -> float:
        delay = self._delay * random.uniform(0.5, 1)
        self._delay = min(2 * self._delay, MAX_SECONDS)
        # Even with resets, there are at most ten attempts in ten seconds.
        if len(self._attempts) == self._attempts.maxlen:
            delay = max(delay, self._attempts[0] + 10 - now)
        self._attempts.append(now + delay)
        return delay
