"""A clock for waits that take no time."""

from __future__ import annotations

import time


class VirtualClock:
    """Sleeping advances it at once, and takes half a real millisecond, so that the creating threads can run."""

    def __init__(self) -> None:
        self._now_s = 1000.0

    def now_s(self) -> float:
        return self._now_s

    def sleep_s(self, seconds: float) -> None:
        self._now_s += seconds
        time.sleep(0.0005)
