"""A live finding is worse only if it repeats on the new version, and does not on the old one."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.facts import Facts
from sim.result import Result, Step, measured, unfinished
from sim.support.object_id import ObjectId
from sim.verdict import Status
from sim.verify.checks.against import compare_results
from sim.verify.checks.predicted.liveness import CASCADE
from sim.verify.checks.starts.workloads import NOT_STARTED
from sim.verify.checks.survives.journeys.rules import IN_ROLLBACK, IN_UPGRADE, LOSES_WRITES, REPEATS_WRITES
from sim.verify.upgrade.remeasuring import Remeasuring

_WORKER = "Deployment shop/worker"
_IN_ROLLOUT = {"aspect": "journey order", "facts": Facts(drills=("rollout",))}
_LOST = LOSES_WRITES.failed(_WORKER, "lost", numbers={"lost": 1, "acknowledged": 50}, **_IN_ROLLOUT)
_KEPT = LOSES_WRITES.passed(_WORKER, "kept", **_IN_ROLLOUT)
_BROKEN_OFF = unfinished(Step.SURVIVES).unknown("", "the cluster did not start")


def _decide(new: list[Result], on_old: list[list[Result]], on_new: list[list[Result]], **options) -> Status:
    """Each further run must be used, and no more."""

    def changes_with(old, by_chance):
        return compare_results(old, new, by_chance=by_chance)

    remeasuring = Remeasuring(
        new=new,
        old=[],
        measured_steps={Step.STARTS},
        changes_with=changes_with,
        turns_for=lambda _result, _breadth: frozenset({("rollout", ObjectId("shop", "Deployment", "worker"))}),
        measure_old=lambda _steps, _turns: on_old.pop(0),
        measure_new=lambda _steps, _turns: on_new.pop(0),
        **{"predicted_anew": ()} | options,
    )
    remeasuring.run()
    assert (on_old, on_new) == ([], [])
    changes = changes_with(remeasuring.old, remeasuring.by_chance)
    assert not changes.better
    return changes.status


@pytest.mark.parametrize(
    ("on_old", "on_new", "status"),
    [
        pytest.param([[_LOST]], [], Status.PASS, id="an old weakness"),
        pytest.param([[_KEPT], [_LOST]], [[_LOST]], Status.PASS, id="the old version was lucky once"),
        pytest.param([[_KEPT]], [[_KEPT], [_KEPT]], Status.PASS, id="it does not repeat"),
        pytest.param([[_KEPT], [_KEPT]], [[_LOST]], Status.FAIL, id="a new defect"),
        pytest.param([[_KEPT], [_KEPT]], [[_KEPT], [_LOST]], Status.FAIL, id="the new version was lucky once"),
        pytest.param([[_KEPT], [_KEPT]], [[_BROKEN_OFF]], Status.FAIL, id="a repetition without evidence"),
        pytest.param([[_BROKEN_OFF]], [], Status.UNKNOWN, id="no evidence of the old version"),
    ],
)
def test_a_loss_in_a_drill(on_old, on_new, status) -> None:
    assert _decide([_LOST], on_old, on_new) is status


def test_without_a_finding_nothing_runs_again() -> None:
    assert _decide([_KEPT], [], []) is Status.PASS


def test_what_needs_no_sample_is_not_repeated() -> None:
    assert _decide([NOT_STARTED.failed(_WORKER, "It crashes")], [], []) is Status.FAIL
    assert _decide([_LOST], [[_KEPT]], [], predicted_anew={_LOST.key}) is Status.FAIL


def test_what_else_the_old_version_fails_has_not_got_better() -> None:
    twice = REPEATS_WRITES.failed(_WORKER, "twice", **_IN_ROLLOUT)

    assert _decide([_LOST, REPEATS_WRITES.passed(_WORKER, "once", **_IN_ROLLOUT)], [[_LOST, twice]], []) is Status.PASS


@pytest.mark.parametrize("rules", [IN_UPGRADE, IN_ROLLBACK])
@pytest.mark.parametrize(
    ("lost", "restarted", "on_old", "status"),
    [
        pytest.param(2, True, [[_LOST]], Status.PASS, id="as in any rollout"),
        pytest.param(2, True, [[_KEPT], [_LOST]], Status.PASS, id="as in some rollouts"),
        pytest.param(2, True, [[_KEPT], [_KEPT]], Status.FAIL, id="unlike a rollout"),
        pytest.param(22, True, [[_LOST]], Status.PASS, id="with a fuller backlog"),
        pytest.param(2, False, [], Status.FAIL, id="stored data"),
        pytest.param(
            2, True, [[replace(_LOST, facts=Facts(drills=("pod killed",)))], [_KEPT]], Status.FAIL, id="only in a kill"
        ),
        pytest.param(2, True, [[replace(_LOST, subject="Deployment shop/web")], []], Status.FAIL, id="elsewhere"),
    ],
)
def test_a_loss_in_the_release_itself(rules, lost, restarted, on_old, status) -> None:
    facts = Facts(restarted=(_WORKER,) if restarted else ())
    loss = rules.lost.failed(_WORKER, "lost", numbers={"lost": lost, "acknowledged": 100}, facts=facts)

    assert _decide([loss], list(on_old), []) is status


@pytest.mark.parametrize(
    ("old", "further_runs", "status"),
    [(["redis"], 1, Status.FAIL), (["redis", "mysql"], 0, Status.PASS), ([], 0, Status.PASS)],
    ids=["one more dependency", "the same two", "a report without extents"],
)
def test_an_old_weakness_that_has_spread_is_worse(old, further_runs, status) -> None:
    def cascade(dependencies):
        return measured(CASCADE).failed(_WORKER, "restarted", extent=dict.fromkeys(dependencies, 1.0))

    new = [cascade(["redis", "mysql"])]

    assert _decide(new, [[cascade(old)]] * (1 + further_runs), [new] * further_runs) is status
