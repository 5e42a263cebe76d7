"""Retry delays: exponential backoff with full jitter, so that replicas do not retry at the same moment."""

from __future__ import annotations

from random import Random
from typing import Final

FIRST_S: Final = 0.1
LONGEST_S: Final = 5.0


class Backoff:
    """``next_s`` returns a random delay between ``first_s`` and a bound that doubles up to ``longest_s``."""

    def __init__(self, random: Random, first_s: float = FIRST_S, longest_s: float = LONGEST_S) -> None:
        self._random = random
        self._first_s = first_s
        self._longest_s = longest_s
        self._bound_s = first_s

    def next_s(self) -> float:
        delay_s = self._random.uniform(self._first_s, self._bound_s)
        self._bound_s = min(self._longest_s, self._bound_s * 2)
        return delay_s

    def reset(self) -> None:
        self._bound_s = self._first_s
