"""A history of 0.7.0 of the drill of a service of the user's keeps its verdict."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest
from sim.scenarios.failover.checks.own_service import CONTROL, LEADER, READ, SETTLE_S, WRITE, judge_own_service

from sim.checks.operations import FAULT
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.support.contention import Contention
from sim.topology.load import parse_topology
from sim.verdict import Status, Verdict
from tests.unit.samples.contention import BUSY, QUIET

TOPOLOGY = parse_topology(
    """
schema: 1
extends: ecommerce
services:
  products:
    image: own
    framework: laravel
    queues: [products.publishing]
    drill: {write: {path: "/api/products/${id}"}, read: "/api/products/${id}", processed: published}
""",
    "topology.yaml",
)
DATABASE, NODE = "products-service-mysql", "rabbitmq-cluster-server-1"


def _seen(t_s: float, op: str, target: str, status: int = 200, **detail: object) -> Observation:
    outcome = Outcome.OK if 200 <= status < 300 else Outcome.FAILED if status == 404 else Outcome.INDETERMINATE
    return Observation(t_s, "drill", "rig", op, target, outcome, {"status": status, "message": "", **detail})


def _history(down: Callable[[float], bool] = lambda t_s: 10 <= t_s < 20) -> list[Observation]:
    """Four writes a second. The database is down from 10 s to 20 s, the leader from 90 s to 160 s."""
    writes = [_seen(n / 4 + 0.01, WRITE, f"e{n}", 500 if down(n / 4) else 201, sent_s=n / 4) for n in range(4 * 165)]
    faults = (
        (10, DATABASE, "inject", 0.1),
        (15, DATABASE, "heal", 5),
        (90, NODE, "inject", 0.1),
        (160, NODE, "heal", 4),
    )
    return [
        _seen(0, CONTROL, "never", 404),
        _seen(89, LEADER, "products.publishing", leader=NODE, type="quorum"),
        *(_seen(t_s, FAULT, server, phase=phase, effect_after_s=took_s) for t_s, server, phase, took_s in faults),
        *writes,
        *(_seen(170, READ, w.target, processed=True, after_s=1.0) for w in writes if w.outcome is Outcome.OK),
    ]


def _judged(history: list[Observation], contention: Contention = QUIET) -> Verdict:
    return judge_own_service("products", Evidence(tuple(history), TOPOLOGY, "development", {}, contention))


def test_a_service_that_recovers_and_keeps_its_writes_passes() -> None:
    verdict = _judged(_history())
    assert verdict.status is Status.PASS
    assert (verdict.numbers["database_outage_s"], verdict.numbers["leader_outage_s"]) == (10.25, 0.25)


def test_no_evidence_is_unknown() -> None:
    assert _judged([]).status is Status.UNKNOWN


@pytest.mark.parametrize(("status", "word"), [(404, "lost"), (500, "unreadable"), (200, "unprocessed")])
def test_one_acknowledged_write_that_is_not_whole_fails(status: int, word: str) -> None:
    history = _history()
    history[-1] = _seen(240, READ, history[-1].target, status, processed=False, after_s=SETTLE_S)
    verdict = _judged(history)
    assert (verdict.status, f"are {word}" in verdict.reason) == (Status.FAIL, True)


@pytest.mark.parametrize(
    ("down", "when"),
    [(lambda t_s: 10 <= t_s < 85, f"after {DATABASE} was back"), (lambda t_s: t_s >= 90, f"while {NODE} was down")],
)
def test_a_service_that_does_not_recover_fails(down: Callable[[float], bool], when: str) -> None:
    verdict = _judged(_history(down))
    assert (verdict.status, when in verdict.reason) == (Status.FAIL, True)


@pytest.mark.parametrize(("place", "status"), [(-1, Status.UNKNOWN), (-2, Status.FAIL)])
def test_a_busy_machine_explains_a_late_message_and_no_lost_one(place: int, status: Status) -> None:
    history = _history()
    history[place] = _seen(240, READ, history[place].target, processed=False, after_s=SETTLE_S)
    assert _judged(history, BUSY).status is status


@pytest.mark.parametrize("missing", [CONTROL, LEADER, FAULT, READ])
def test_missing_evidence_is_unknown(missing: str) -> None:
    assert _judged([one for one in _history() if one.op != missing]).status is Status.UNKNOWN


def test_a_read_that_succeeds_for_anything_proves_nothing() -> None:
    assert _judged([_seen(0, CONTROL, "never", 200), *_history()[1:]]).status is Status.UNKNOWN


def test_a_fault_without_effect_proves_nothing() -> None:
    history = [replace(one, outcome=Outcome.FAILED) if one.target == NODE else one for one in _history()]
    assert _judged(history).status is Status.UNKNOWN


@pytest.mark.parametrize(("until_s", "status"), [(165, Status.FAIL), (95, Status.PASS)])
def test_the_verdict_does_not_depend_on_how_the_time_of_the_kill_rounds(until_s: float, status: Status) -> None:
    took_s = 0.104
    assert (90 + took_s + 60) - (90 + took_s) < 60
    history = [
        replace(o, detail={**o.detail, "effect_after_s": took_s}) if (o.op, o.t_s) == (FAULT, 90) else o
        for o in _history(lambda t_s: 10 <= t_s < 20 or 90 <= t_s < until_s)
    ]
    assert _judged(history).status is status


def test_too_few_writes_after_a_fault_are_unknown() -> None:
    verdict = _judged([o for o in _history() if o.op != WRITE or not 20 <= o.t_s < 90])
    assert (verdict.status, verdict.reason) == (
        Status.UNKNOWN,
        f"products-service: too few writes were answered after {DATABASE} was back",
    )
