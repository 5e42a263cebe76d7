"""Further requirements of RabbitMQ drills: no confirm without a majority, no gaps, redelivered flags, RPO."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from sim.scenarios.failover.checks.broker_drills import Promise, judge_broker_drill

from sim.checks.findings import Findings
from sim.checks.ledger import ledger, rpo_s
from sim.checks.outages import outages
from sim.history import Outcome, only
from sim.verdict import Status
from tests.unit.samples.contention import QUIET
from tests.unit.samples.histories.drill_histories import (
    HEALED_S,
    KILLED_S,
    LEADER,
    OTHER,
    consumed_in,
    evidence,
    failover,
    publish,
    seen,
    without,
)


@given(st.dictionaries(st.integers(0, 30), st.booleans(), min_size=1), st.floats(0, 40))
def test_rpo_is_the_time_from_the_earliest_lost_message_to_the_fault(kept: dict[int, bool], fault_s: float) -> None:
    tried = [publish("publish", f"m-{n}", float(n), after_s=0.0) for n in kept]
    taken = [seen(50, "consume", id=f"m-{n}") for n, there in kept.items() if there]
    gone = [float(n) for n, there in kept.items() if not there]
    expected = max(0.0, fault_s - min(gone)) if gone else 0.0
    assert rpo_s(ledger(tried, taken), tried, fault_s) == expected


def test_confirm_without_a_majority_fails() -> None:
    """If nothing was published while the majority was away, the result is UNKNOWN."""
    promise = Promise(silent=True)
    verdict = judge_broker_drill(promise)(evidence(failover()))
    assert verdict.status is Status.FAIL
    assert "without a majority" in verdict.reason
    quiet = [o for o in failover() if o.op != "publish" or not KILLED_S < o.t_s < HEALED_S]
    kept = {o.detail["id"] for o in quiet if o.op == "publish"}
    quiet = [
        replace(o, detail={**o.detail, "attempted": len(kept)}) if o.op == "load" else o
        for o in quiet
        if o.op != "consume" or o.detail["id"] in kept
    ]
    assert judge_broker_drill(promise)(evidence(quiet)).status is Status.UNKNOWN
    tried = [*quiet, publish("publish", "m-late", 11.0, outcome=Outcome.INDETERMINATE, after_s=5.0)]
    tried = [replace(o, detail={**o.detail, "attempted": len(kept) + 1}) if o.op == "load" else o for o in tried]
    assert judge_broker_drill(promise)(evidence(tried)).status is Status.PASS


def test_gap_between_confirms_above_the_promised_limit_fails() -> None:
    verdict = judge_broker_drill(Promise(quiet_ms=200.0))(evidence(failover()))
    assert verdict.status is Status.FAIL
    assert "allowed as noise" in verdict.reason
    assert judge_broker_drill(Promise(quiet_ms=600.0))(evidence(failover())).status is Status.PASS


@pytest.mark.parametrize(("share", "status"), [(0.9, Status.UNKNOWN), (0.3, Status.FAIL), (None, Status.FAIL)])
def test_gap_while_others_use_the_machine_says_nothing_about_the_broker(share: float | None, status: Status) -> None:
    history = [*failover(), seen(HEALED_S, "machine-load", outside_share=share)]
    assert judge_broker_drill(Promise(quiet_ms=200.0))(evidence(history)).status is status


@pytest.mark.parametrize(("marked", "status"), [(True, Status.PASS), (False, Status.FAIL)])
def test_messages_held_during_the_fault_must_return_with_the_redelivered_flag(marked: bool, status: Status) -> None:
    """Consumers need the flag to process each message only once."""
    history = [replace(o, detail={**o.detail, "held": ["m-000001"]}) if o.op == "fault" else o for o in failover()]
    order = [o.detail["id"] for o in only(history, "consume")]
    judged = judge_broker_drill(Promise(flagged=True))(evidence(consumed_in(history, order, redelivered=marked)))
    assert judged.status is status


def test_messages_left_on_a_node_after_the_drill_fail() -> None:
    history = [*failover(), seen(22, "ready", OTHER, messages=3)]
    verdict = judge_broker_drill(Promise())(evidence(history))
    assert verdict.status is Status.FAIL
    assert f"{OTHER} says 3 messages are left" in verdict.reason


def test_failed_or_unobserved_consumer_is_unknown() -> None:
    promise = Promise(consumers=1)
    broken = [*failover(), seen(22, "ready", OTHER, messages=0), seen(22, "consumer", outcome=Outcome.FAILED)]
    assert judge_broker_drill(promise)(evidence(broken)).status is Status.UNKNOWN
    assert judge_broker_drill(promise)(evidence(failover())).status is Status.UNKNOWN


def test_each_fault_is_paired_with_its_healing() -> None:
    """A fault that is not healed lasts forever and is inconclusive."""
    history = [
        seen(t, "fault", LEADER, name="pause", phase=phase, effect_after_s=0.1)
        for t, phase in ((1.0, "inject"), (2.0, "heal"), (3.0, "inject"), (4.0, "heal"))
    ]
    findings = Findings(contention=QUIET)
    found = outages(history, findings, wanted=2)
    assert [(o.from_s, o.effect_s, o.to_s) for o in found] == [(1.0, 1.1, 2.0), (3.0, 3.1, 4.0)]
    assert not findings.inconclusive
    assert outages(history[:3], findings, wanted=2)[1].to_s == float("inf")
    assert any("the healing of" in line for line in findings.inconclusive)


def test_drill_with_fewer_faults_than_required_is_unknown() -> None:
    verdict = judge_broker_drill(Promise(faults=2))(evidence(failover()))
    assert verdict.status is Status.UNKNOWN
    assert "only 1 of 2" in verdict.reason
    assert judge_broker_drill(Promise(faults=0))(evidence(without(failover(), "fault"))).status is Status.PASS


@pytest.mark.parametrize(
    ("from_s", "to_s", "words"),
    [(6.0, KILLED_S, "no steady state before the fault"), (KILLED_S, 60.0, "no confirm came after the fault")],
)
def test_drill_without_confirms_to_compare_does_not_pass(from_s: float, to_s: float, words: str) -> None:
    history = [
        replace(o, outcome=Outcome.INDETERMINATE) if o.op == "publish" and from_s <= o.t_s < to_s else o
        for o in failover()
    ]
    verdict = judge_broker_drill(Promise())(evidence(history))
    assert verdict.status is not Status.PASS
    assert any(words in line for line in verdict.evidence), verdict.evidence


def test_leader_that_was_watched_too_briefly_is_unknown() -> None:
    judge = judge_broker_drill(Promise(elects=True))
    verdict = judge(evidence([replace(o, detail={"leader": LEADER}) if o.op == "leader" else o for o in failover()]))
    assert (verdict.status, "watched for only" in verdict.reason) == (Status.UNKNOWN, True)
    assert judge(evidence(failover())).status is Status.PASS
