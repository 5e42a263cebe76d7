"""How long tests on real servers wait, and how they tell "at once" on a machine that may stall."""

from __future__ import annotations

import time
from collections.abc import Callable

DEADLINE_S = 120.0
"""For whatever must happen. It only ends a test that has failed, so it says nothing about speed."""
_TIMES = 10


def fastest_s(call: Callable[[], object]) -> float:
    """The shortest of several calls: a busy machine delays some of them, a timeout that is waited for delays all."""

    def timed_s() -> float:
        began_s = time.monotonic()
        call()
        return time.monotonic() - began_s

    return min(timed_s() for _ in range(_TIMES))
