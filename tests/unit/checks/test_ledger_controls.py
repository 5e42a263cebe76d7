"""Faults planted in good histories, to prove that the checks detect lost, duplicate and missing entries."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from sim.scenarios.failover.checks.broker_drills import Promise, judge_broker_drill

from sim.checks.durability import DurabilityPromise, judge_durability
from sim.checks.operations import INVENTORY
from sim.documented.checks.blast_radius import BlastLimits, judge_blast_radius
from sim.history import Observation, Outcome, only
from sim.verdict import Status
from tests.unit.checks.entries_helpers import good
from tests.unit.samples.histories.drill_histories import evidence, failover, seen
from tests.unit.scenarios.failover.checks_blast_helpers import AS_DOCUMENTED, blast_history

_JUDGE = judge_broker_drill(Promise(elects=True))


def _forget_publishes(history: list[Observation], forgotten: set[str], *, correct_count: bool) -> list[Observation]:
    """Removes publishes from the ledger; without ``correct_count`` also lowers its number of attempts to match."""
    kept = [o for o in history if o.op != "publish" or o.detail["id"] not in forgotten]
    if correct_count:
        return kept
    left = len(only(kept, "publish"))
    return [replace(o, detail={**o.detail, "attempted": left}) if o.op == "load" else o for o in kept]


@settings(max_examples=25)
@given(st.sets(st.integers(0, 749), min_size=1, max_size=20))
def test_ledger_that_omits_published_messages_never_passes(numbers: set[int]) -> None:
    """It contradicts its own count (UNKNOWN), or with a wrong count, messages arrive that nobody sent (FAIL)."""
    forgotten = {f"m-{n:06d}" for n in numbers}
    assert _JUDGE(evidence(_forget_publishes(failover(), forgotten, correct_count=True))).status is Status.UNKNOWN
    verdict = _JUDGE(evidence(_forget_publishes(failover(), forgotten, correct_count=False)))
    assert verdict.status is Status.FAIL
    assert verdict.numbers["unexpected"] == len(forgotten)


@settings(max_examples=25)
@given(st.sets(st.integers(0, 749), min_size=1, max_size=20))
def test_duplicate_deliveries_pass_but_are_counted_and_reported(numbers: set[int]) -> None:
    """The queue promises at-least-once delivery."""
    twice = [seen(22, "consume", id=f"m-{n:06d}") for n in numbers]
    verdict = _JUDGE(evidence([*failover(), *twice]))
    assert verdict.status is Status.PASS
    assert verdict.numbers["duplicated"] == len(numbers)
    assert any("delivered more than once" in line for line in verdict.evidence)


@pytest.mark.parametrize("op", ["deliveries", "stock"])
def test_order_with_a_second_delivery_or_stock_movement_fails(op: str) -> None:
    """Orders are promised exactly-once effects."""

    def with_duplicate(o: Observation) -> Observation:
        if o.op == "deliveries" == op:
            return replace(
                o, detail={"items": [*o.detail["items"], {**o.detail["items"][0], "delivery_id": "d-again"}]}
            )
        if o.op == "stock" == op and o.detail["phase"] == "after":
            return replace(o, detail={**o.detail, "movements": [*o.detail["movements"], o.detail["movements"][0]]})
        return o

    verdict = judge_blast_radius(BlastLimits(2.0))(evidence([with_duplicate(o) for o in blast_history(AS_DOCUMENTED)]))
    assert verdict.status is Status.FAIL
    assert "2 " in verdict.reason


@settings(max_examples=25)
@given(st.integers(1, 40))
def test_every_acknowledged_entry_missing_after_a_crash_is_counted_as_lost(missing: int) -> None:
    history = good()
    acknowledged = [o for o in only(history, "write") if o.outcome is Outcome.OK]
    gone = {str(o.detail["id"]) for o in acknowledged[-missing:]}
    cut = [
        replace(o, detail={**o.detail, "whole": [e for e in o.detail["whole"] if e not in gone]})
        if o.op == INVENTORY
        else o
        for o in history
    ]
    verdict = judge_durability(DurabilityPromise("rows", control="without a log"))(evidence(cut))
    assert verdict.status is Status.FAIL
    assert verdict.numbers["lost"] == missing
