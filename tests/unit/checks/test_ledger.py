"""The message ledger compared with a simple model, and verdicts on a killed queue leader."""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st
from sim.scenarios.failover.checks.broker_drills import Promise, judge_broker_drill

from sim.checks.ledger import ledger, named
from sim.checks.recovery import availability_percent, recovery
from sim.history import Observation, Outcome
from sim.verdict import Status
from tests.unit.samples.histories.drill_histories import (
    HEALED_S,
    KILLED_S,
    LEADER,
    NODES,
    evidence,
    failover,
    publish,
    seen,
    without,
)

_JUDGE = judge_broker_drill(Promise(elects=True, control="on the killed node"))
_IDS = st.sampled_from([f"m{n}" for n in range(8)])


@given(
    st.lists(st.tuples(_IDS, st.sampled_from(list(Outcome))), max_size=20),
    st.lists(_IDS, max_size=20),
)
def test_ledger_agrees_with_a_simple_model(tried: list[tuple[str, Outcome]], taken: list[str]) -> None:
    result = ledger([seen(0, "publish", outcome=o, id=m) for m, o in tried], [seen(0, "consume", id=m) for m in taken])
    outcomes = {m: {o for n, o in tried if n == m} for m, _ in tried}
    acked = {m for m, found in outcomes.items() if Outcome.OK in found}
    assert set(result.acknowledged) == acked
    assert set(result.lost) == {m for m in acked if taken.count(m) == 0}
    assert set(result.unexpected) == {m for m in taken if m not in outcomes}
    assert set(result.duplicated) == {m for m in taken if taken.count(m) > 1}
    assert set(result.recovered) == {m for m in taken if m in outcomes and m not in acked}
    assert set(result.indeterminate) == {
        m for m, found in outcomes.items() if Outcome.INDETERMINATE in found and m not in acked
    }
    assert len(result.attempted) == len(outcomes)


@given(st.lists(st.floats(0, 100), min_size=3, max_size=30, unique=True), st.floats(1, 99), st.floats(0, 50))
def test_recovery_finds_the_longest_gap_around_the_fault(times: list[float], fault_s: float, outage_s: float) -> None:
    """The expected gaps come from a simple scan over neighbouring times."""
    found = recovery([seen(t, "publish") for t in times], fault_s, fault_s + outage_s)
    ordered = sorted(times)
    before = [t for t in ordered if t <= fault_s]
    if len(before) < 2:
        assert found is None
        return
    assert found is not None
    assert found.baseline_s == max(ordered[i + 1] - ordered[i] for i in range(len(before) - 1))
    assert found.rto_s >= 0
    if ordered[-1] <= fault_s:
        assert found.outage_s == float("inf")
    else:
        around = [b - a for a, b in pairwise(ordered) if b > fault_s and a <= fault_s + outage_s]
        assert found.outage_s == max(around)


def test_availability_is_the_share_of_due_messages_confirmed_in_time() -> None:
    """Nothing was sent in two of ten seconds, and one confirm was late: 79 of 100."""
    sent = [publish("publish", str(n), n / 10) for n in range(100) if not 30 <= n < 50]
    late = publish("publish", "late", 9.0, after_s=1.5)
    assert availability_percent([*sent[:-1], late], 0, 10, 10.0) == pytest.approx(79)
    assert availability_percent(sent, 0, 10, 10.0) == pytest.approx(80)
    assert availability_percent([], 0, 10, 10.0) == 0


def test_at_most_ten_ids_are_listed() -> None:
    assert named(("a", "b")) == "a, b"
    assert named(tuple(map(str, range(13)))).endswith("9 and 3 more")


def test_failover_without_loss_passes_with_its_numbers() -> None:
    """The control queue must lose its messages, which proves that the rig can detect a loss."""
    verdict = _JUDGE(evidence(failover()))
    assert verdict.status is Status.PASS, verdict.reason
    assert verdict.numbers["rto_ms"] == pytest.approx(490, abs=25)
    assert verdict.numbers["lost"] == 0
    assert verdict.numbers["control_lost"] == 20
    assert 99 < verdict.numbers["availability_percent"] <= 100


def test_lost_message_fails_and_is_named() -> None:
    verdict = _JUDGE(evidence(without(failover(), "consume", id="m-000007")))
    assert verdict.status is Status.FAIL
    assert "1 acknowledged messages lost: m-000007" in verdict.reason


def test_message_that_was_never_published_fails_and_is_named() -> None:
    verdict = _JUDGE(evidence([*failover(), seen(21, "consume", id="ghost")]))
    assert verdict.status is Status.FAIL
    assert "ghost" in verdict.reason


def test_duplicated_and_recovered_messages_pass_and_are_counted() -> None:
    """Delivery is at least once, and an unconfirmed message may have been stored."""
    history = [
        replace(o, outcome=Outcome.INDETERMINATE) if o.op == "publish" and o.detail["id"] == "m-000005" else o
        for o in failover()
    ]
    verdict = _JUDGE(evidence([*history, seen(21, "consume", id="m-000009")]))
    assert verdict.status is Status.PASS, verdict.reason
    assert (verdict.numbers["duplicated"], verdict.numbers["recovered"], verdict.numbers["indeterminate"]) == (1, 1, 1)


def _without_recovery() -> list[Observation]:
    """No confirm for over a minute after the kill, and no other leader than the killed node."""
    history = [
        replace(o, outcome=Outcome.FAILED) if o.op == "publish" and o.t_s > KILLED_S else o
        for o in without(failover(), "leader")
        if o.op not in {"consume", "load"} and not (o.op == "fault" and o.detail["phase"] == "heal")
    ]
    late = publish("publish", "m-late", KILLED_S + 62, outcome=Outcome.FAILED)
    kept = [o for o in history if o.op == "publish" and o.outcome is Outcome.OK]
    return [
        *history,
        late,
        *(seen(90, "consume", id=o.detail["id"]) for o in kept),
        seen(89, "load", of="publish", attempted=len({o.detail["id"] for o in [*history, late] if o.op == "publish"})),
        *(seen(t, "leader", leader=LEADER) for t in (9.0, 40.0, KILLED_S + 61)),
        seen(KILLED_S + 63, "fault", LEADER, name="kill -9", phase="heal", evidence="container running, serving"),
    ]


def test_no_recovery_within_60_s_fails() -> None:
    verdict = _JUDGE(evidence(_without_recovery()))
    assert verdict.status is Status.FAIL, verdict.reason
    assert "no confirm again within 60 s" in verdict.reason
    assert any("no new leader within 60 s" in line for line in verdict.evidence)


def test_slow_boot_of_all_nodes_is_no_failure_if_confirms_resume() -> None:
    """The same silence of over a minute fails a drill that leaves a majority."""
    history = _without_recovery()
    resumed = [publish("publish", f"m-after-{n}", KILLED_S + 70 + n / 10) for n in range(30)]
    history += [*resumed, *(seen(KILLED_S + 95, "consume", id=o.detail["id"]) for o in resumed)]
    assert "no confirm again within 60 s" in judge_broker_drill(Promise())(evidence(history)).reason
    verdict = judge_broker_drill(Promise(all_down=True))(evidence(history))
    assert verdict.status is not Status.FAIL, verdict.reason
    assert verdict.numbers["rto_ms"] > 60_000


def test_no_confirm_after_all_nodes_were_down_fails() -> None:
    verdict = judge_broker_drill(Promise(all_down=True))(evidence(_without_recovery()))
    assert verdict.status is Status.FAIL
    assert "no confirm again within 60 s" in verdict.reason


def test_classic_queue_or_missing_queue_member_fails() -> None:
    """Section 6 requires quorum queues, and the killed node must join again."""
    classic = [replace(o, detail={**o.detail, "type": "classic"}) if o.op == "queue" else o for o in failover()]
    assert _JUDGE(evidence(classic)).status is Status.FAIL
    away = [
        replace(o, outcome=Outcome.FAILED, detail={**o.detail, "online": NODES[1:]})
        if o.op == "queue" and o.detail["phase"] == "after"
        else o
        for o in failover()
    ]
    assert _JUDGE(evidence(away)).status is Status.FAIL


def _with_fault(phase: str, outcome: Outcome) -> list[Observation]:
    return [replace(o, outcome=outcome) if o.op == "fault" and o.detail["phase"] == phase else o for o in failover()]


@pytest.mark.parametrize(
    ("history", "message"),
    [
        ([], "ever acknowledged"),
        (_with_fault("inject", Outcome.FAILED), "no observed effect"),
        (_with_fault("heal", Outcome.FAILED), "did not recover"),
        (without(failover(), "fault"), "no fault"),
        (without(failover(), "drain"), "not fully drained"),
        (without(failover(), "load"), "did not finish cleanly"),
        (without(failover(), "leader"), "was killed, but the observed leader was none"),
        (without(failover(), "queue"), "not seen with all members online"),
        (without(failover(), "control-drain"), "can detect lost writes"),
        ([*failover(), *(seen(21, "control-consume", id=f"c-{n}") for n in range(20))], "cannot detect lost writes"),
        (
            [replace(o, detail={**o.detail, "attempted": 3}) if o.op == "load" else o for o in failover()],
            "did not finish cleanly",
        ),
        (
            [o for o in failover() if o.op != "leader" or o.t_s < KILLED_S or o.t_s > HEALED_S],
            "not observed",
        ),
    ],
)
def test_missing_evidence_is_unknown(history: list[Observation], message: str) -> None:
    verdict = _JUDGE(evidence(history))
    assert verdict.status is Status.UNKNOWN, verdict.reason
    assert any(message in line for line in verdict.evidence)


def test_lost_message_fails_even_if_other_evidence_is_missing() -> None:
    history = without(without(failover(), "leader"), "consume", id="m-000007")
    assert _JUDGE(evidence(history)).status is Status.FAIL
