"""A wait ends at its deadline on every clock."""

from __future__ import annotations

import itertools

import pytest

from sim.clock import SteppedClock
from sim.support.waiting import poll


@pytest.mark.parametrize("deadline_s", [0.0, 0.01])
def test_wait_without_pauses_reaches_its_deadline_in_simulated_time(deadline_s: float) -> None:
    clock, reads = SteppedClock(), itertools.count()

    def never() -> bool:
        assert next(reads) < 1000, "the deadline does not come"
        return False

    assert poll(never, clock, deadline_s=deadline_s, poll_s=0.0) is False
    assert clock.now_s() > deadline_s
