"""The judge of the cluster drills, on histories made by hand: a fault from 2 s until it is healed."""

from __future__ import annotations

import pytest
from sim.scenarios.recovery.checks.cluster_drill import AFTER, BEFORE, ClusterPromise, Writes, judge_cluster

from sim.checks import operations as ops
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.verdict import Status, Verdict
from tests.fake.drill_rehearsal import topology


def _seen(t_s: float, op: str, outcome: Outcome = Outcome.OK, **detail: object) -> Observation:
    return Observation(t_s, "recovery/drill", "rig", op, "cluster", outcome, detail)


def _history(*, silent_until_s: float = 0.0, healed_s: float = 6.0) -> list[Observation]:
    writes = [
        _seen(
            t_s,
            ops.WRITE,
            Outcome.FAILED if 2.0 < t_s < silent_until_s else Outcome.OK,
            id=f"entry-{n}",
            latency_s=0.01,
            intended_s=t_s,
        )
        for n in range(round(10 * (healed_s + 2.0)))
        for t_s in [0.05 + n / 10]
    ]
    stored = [o for o in writes if o.outcome is Outcome.OK]
    so_far = [o.detail["id"] for o in stored if o.t_s < healed_s - 0.3]
    return [
        _seen(0.0, ops.CLUSTER_COMPLETE, phase=BEFORE, waited_s=0.0),
        *writes,
        _seen(2.0, ops.FAULT, name="kill -9", phase="inject", effect_after_s=0.01),
        _seen(healed_s - 0.1, ops.SURVIVORS_INVENTORY, whole=so_far, broken=[], took_s=0.2),
        _seen(healed_s, ops.FAULT, name="kill -9", phase="heal"),
        _seen(healed_s + 1, ops.CLUSTER_COMPLETE, phase=AFTER, waited_s=1.0),
        _seen(healed_s + 2, ops.LOAD, of=ops.WRITE, attempted=len(writes), rate_per_s=10.0),
        _seen(healed_s + 3, ops.INVENTORY, whole=[o.detail["id"] for o in stored], broken=[]),
        _seen(healed_s + 4, ops.CONTROL_WRITE, id="control-1"),
        _seen(healed_s + 5, ops.CONTROL_INVENTORY, whole=[], broken=[]),
    ]


def _judged(writes: Writes, history: list[Observation]) -> Verdict:
    judge = judge_cluster(ClusterPromise("entries", "one copy was lost", writes))
    return judge(Evidence(tuple(history), topology(), "development", {}))


def _changed(op: str, outcome: Outcome = Outcome.OK, **detail: object) -> list[Observation]:
    """The history of a cluster that never fails, with its last observation of ``op`` changed."""
    history = _history()
    last = [o for o in history if o.op == op][-1]
    return [_seen(o.t_s, op, outcome, **{**o.detail, **detail}) if o is last else o for o in history]


@pytest.mark.parametrize(
    ("writes", "silent_until_s", "healed_s", "status", "said"),
    [
        (Writes.UNINTERRUPTED, 0.0, 6.0, Status.PASS, "no write failed"),
        (Writes.UNINTERRUPTED, 2.1, 6.0, Status.FAIL, "1 writes of entries failed"),
        (Writes.RESUME, 4.0, 6.0, Status.PASS, "writes paused for 2.0 s"),
        (Writes.RESUME, 6.0, 6.0, Status.UNKNOWN, "acknowledged 0 entries in 4 s"),
        (Writes.RESUME, 64.0, 64.0, Status.FAIL, "acknowledged 0 entries in 62 s"),
        (Writes.REFUSED, 6.0, 6.0, Status.PASS, "none of 40 writes"),
        (Writes.REFUSED, 5.9, 6.0, Status.FAIL, "1 entries acknowledged without a quorum"),
    ],
)
def test_writes_during_the_fault_are_held_against_the_promise(
    writes: Writes, silent_until_s: float, healed_s: float, status: Status, said: str
) -> None:
    verdict = _judged(writes, _history(silent_until_s=silent_until_s, healed_s=healed_s))
    assert verdict.status is status
    assert said in verdict.reason


@pytest.mark.parametrize(
    ("history", "status", "said"),
    [
        (_changed(ops.SURVIVORS_INVENTORY, whole=[]), Status.FAIL, "missing or incomplete on the remaining nodes"),
        (_changed(ops.SURVIVORS_INVENTORY, Outcome.INDETERMINATE), Status.FAIL, "cannot be read"),
        (_changed(ops.INVENTORY, whole=[]), Status.FAIL, "acknowledged entries lost"),
        (_changed(ops.CLUSTER_COMPLETE, Outcome.FAILED), Status.FAIL, "still lacks a node"),
        (_changed(ops.CONTROL_INVENTORY, whole=["control-1"]), Status.UNKNOWN, "cannot detect lost writes"),
        ([], Status.UNKNOWN, "not seen complete"),
    ],
)
def test_loss_fails_and_missing_evidence_is_unknown(history: list[Observation], status: Status, said: str) -> None:
    verdict = _judged(Writes.RESUME, history)
    assert verdict.status is status
    assert said in verdict.reason


@pytest.mark.parametrize("op", sorted({o.op for o in _history()}))
def test_history_without_one_kind_of_observation_does_not_pass(op: str) -> None:
    assert _judged(Writes.RESUME, [o for o in _history() if o.op != op]).status is not Status.PASS


def test_reads_that_stalled_count_for_the_recovery_time() -> None:
    history = _history()
    fault_s = next(o.t_s for o in history if o.op == "fault")
    stalled = _seen(fault_s + 2.5, "survivors-inventory", Outcome.INDETERMINATE, message="timed out")
    verdict = _judged(Writes.RESUME, [stalled, *history])
    assert (verdict.status, verdict.numbers["rto_ms"]) == (Status.PASS, 2500)
    assert "reads failed until 2.5 s after the fault" in verdict.reason
