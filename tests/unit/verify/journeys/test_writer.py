"""The pace of a journey's writes."""

from __future__ import annotations

import pytest

from sim.clock import InterruptibleClock
from sim.support.waiting import poll
from tests.unit.verify.journeys.shop import Drilled, Shop


@pytest.mark.parametrize("waited_s", [1.0, 120.0])
def test_a_fault_meets_the_full_rate_however_long_its_turn_was_queued(waited_s):
    shop = Shop()
    drilled = Drilled(shop)
    writer = drilled.writer

    def writes_after(duration_s):
        written = len(writer.acknowledged)
        shop.sleep_s(duration_s)
        return poll(lambda: len(writer.acknowledged) > written, InterruptibleClock(), deadline_s=30.0)

    before = len(writer.acknowledged)
    with writer.writing(drilled.recorder):
        assert poll(lambda: len(writer.acknowledged) > before, InterruptibleClock(), deadline_s=30.0)
        assert writes_after(waited_s)
        writer.renew_full_rate()
        assert writes_after(1 / writer.rate_per_s)


def test_a_surge_begins_with_writes_that_do_not_wait_for_the_rate():
    drilled = Drilled(Shop())
    writer = drilled.writer
    wanted = len(writer.acknowledged) + 3
    writer.surge(unpaced_writes=3)
    with writer.writing(drilled.recorder):
        poll(lambda: len(writer.acknowledged) >= wanted, InterruptibleClock(), deadline_s=30.0)
    assert len(writer.acknowledged) == wanted
