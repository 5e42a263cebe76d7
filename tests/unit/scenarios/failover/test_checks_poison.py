"""Poison messages, which no consumer can process, must be dead-lettered after the delivery limit."""

from __future__ import annotations

import pytest
from sim.scenarios.failover.checks.poison import CRASHED, NACKED, PROCESSED, judge_poison

from sim.checks.operations import DEAD, DELIVERY, DRAIN, PUBLISH, VERSION
from sim.verdict import Status
from tests.unit.samples.histories.drill_histories import evidence, seen

LIMIT = 3


def _status(did: str, tries: int, *, dead: int = 1, drained: bool = True, nacked_on: str = "") -> Status:
    """Two messages, one of them poison that was delivered ``tries`` times."""
    published = [seen(n, PUBLISH, "work", id=m, intended_s=float(n)) for n, m in enumerate(("m-1", "poison-2"))]
    tried = [seen(2.0 + n, DELIVERY, "work", id="poison-2", did=did) for n in range(tries)]
    worked_off = [seen(30.0, DELIVERY, "work", id="m-1", did=PROCESSED)]
    dead_lettered = [seen(31.0 + n, DEAD, "dead", id="poison-2") for n in range(dead)]
    end = [seen(40.0, DRAIN, "work")] if drained else []
    version = [seen(0.0, VERSION, value=nacked_on)] if nacked_on else []
    return judge_poison(did, LIMIT)(evidence([*version, *published, *tried, *worked_off, *dead_lettered, *end])).status


@pytest.mark.parametrize("did", [CRASHED, NACKED])
def test_poison_message_is_dead_lettered_after_the_delivery_limit(did: str) -> None:
    """The limit counts redeliveries, so there is one delivery more."""
    assert _status(did, LIMIT + 1) is Status.PASS
    assert _status(did, 20) is Status.FAIL
    assert _status(did, LIMIT + 1, dead=0) is Status.FAIL


def test_uncounted_nacks_in_old_histories_are_unknown_from_rabbitmq_4_3() -> None:
    """Since 4.3, nacks do not count against the limit. The first version of the drill used them."""
    assert _status(NACKED, 20, nacked_on="4.3.0") is Status.UNKNOWN
    assert _status(NACKED, 20, nacked_on="4.2.1") is Status.FAIL
    assert _status(CRASHED, 20, nacked_on="4.3.0") is Status.FAIL


def test_missing_messages_or_undrained_queue_is_unknown() -> None:
    assert judge_poison(NACKED, LIMIT)(evidence([])).status is Status.UNKNOWN
    assert _status(NACKED, LIMIT + 1, drained=False) is Status.UNKNOWN
