"""The verdict of the drill of a service of the user's, on histories in which one thing is wrong."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest
from sim.scenarios.failover.checks.own_service import (
    ARRIVAL,
    JOURNEY,
    PASSES,
    READ,
    SETTLE_S,
    VICTIM,
    WRITE,
    Fate,
    judge_own_service,
)

from sim.checks.operations import FAULT, INTENT
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.support.contention import Contention
from sim.topology.load import load_topology
from sim.verdict import Status, Verdict
from tests.unit.samples.contention import BUSY, QUIET
from tests.unit.samples.own_programs import EXAMPLE

TOPOLOGY = load_topology(EXAMPLE / "topology.yaml")
POD, DATABASE, NODE = "products-service", "products-service-mysql", "rabbitmq-cluster-server-1"
_FAULTS = {"pod": (POD, 4, 5, 1), "database": (DATABASE, 80, 85, 5), "broker": (NODE, 160, 230, 4)}
"""The server, when it was killed and started, and how long that took."""


def _seen(t_s: float, op: str, target: str, outcome: Outcome = Outcome.OK, **detail: object) -> Observation:
    return Observation(t_s, "drill", "rig", op, target, outcome, detail)


def _write(number: int, *, is_refused: bool) -> Observation:
    outcome, status = (Outcome.INDETERMINATE, 500) if is_refused else (Outcome.OK, 200)
    detail = {"journey": "product", "sent_s": number / 4, "status": status, "message": f"POST / answered {status}"}
    return _seen(number / 4 + 0.01, WRITE, f"e{number}", outcome, **detail)


def _history(also_down: Callable[[float], bool] = lambda _: False, **trial: object) -> list[Observation]:
    """Four writes a second, which fail while the pod or the database is down."""
    usual = {"counted_in": ["its read"], "is_list": False, "allows_repeats": False}
    history = [
        _seen(0, INTENT, "", tries=list(_FAULTS), journeys=["product"]),
        _seen(1, JOURNEY, "product", **(usual | trial)),
        _seen(1, PASSES, POD),
    ]
    for part, (server, killed_s, started_s, took_s) in _FAULTS.items():
        history += [
            _seen(killed_s, VICTIM, server, part=part),
            _seen(killed_s, FAULT, server, phase="inject", effect_after_s=0.1),
            _seen(started_s, FAULT, server, phase="heal", effect_after_s=took_s),
            _seen(started_s + 70, ARRIVAL, server, journey="product", waited_s=60.0),
        ]
    writes = [_write(n, is_refused=4 <= n / 4 < 6 or 80 <= n / 4 < 90 or also_down(n / 4)) for n in range(4 * 235)]
    acknowledged = [write.target for write in writes if write.outcome is Outcome.OK]
    reads = [_seen(240, READ, entry, fate=Fate.WHOLE, message="", after_s=1.0) for entry in acknowledged]
    return [*history, *writes, *reads]


def _with_fate(history: list[Observation], place: int, fate: Fate) -> list[Observation]:
    outcome = Outcome.OK if fate is Fate.REPEATED else Outcome.FAILED
    history[place] = _seen(300, READ, history[place].target, outcome, fate=fate, message="so", after_s=SETTLE_S)
    return history


def _judged(history: list[Observation], contention: Contention = QUIET) -> Verdict:
    return judge_own_service("products", Evidence(tuple(history), TOPOLOGY, "development", {}, contention))


def test_a_service_that_recovers_and_keeps_its_writes_passes() -> None:
    verdict = _judged(_history())
    assert verdict.status is Status.PASS
    assert [verdict.numbers[f"{part}_outage_s"] for part in _FAULTS] == [2.25, 10.25, 0.25]


def test_no_evidence_is_unknown() -> None:
    assert _judged([]).status is Status.UNKNOWN


@pytest.mark.parametrize("missing", [INTENT, JOURNEY, VICTIM, FAULT, ARRIVAL, WRITE, READ])
def test_missing_evidence_is_unknown(missing: str) -> None:
    assert _judged([one for one in _history() if one.op != missing]).status is Status.UNKNOWN


@pytest.mark.parametrize("server", [POD, DATABASE, NODE])
def test_each_fault_must_take_effect(server: str) -> None:
    history = [replace(o, outcome=Outcome.FAILED) if (o.op, o.target) == (FAULT, server) else o for o in _history()]
    assert _judged(history).status is Status.UNKNOWN


@pytest.mark.parametrize(
    ("fate", "words"),
    [
        (Fate.LOST, "are lost"),
        (Fate.MISSING, "are lost"),
        (Fate.UNREADABLE, "are unreadable"),
        (Fate.UNPROCESSED, "are unprocessed"),
        (Fate.REPEATED, "more than once"),
    ],
)
def test_one_acknowledged_write_that_is_not_whole_fails_on_any_machine(fate: Fate, words: str) -> None:
    verdict = _judged(_with_fate(_history(), -9, fate), BUSY)
    assert (verdict.status, verdict.data_fault) == (Status.FAIL, True)
    assert verdict.reason.startswith("products-service: 1 of ")
    assert words in verdict.reason


def test_a_journey_may_allow_repeats() -> None:
    verdict = _judged(_with_fate(_history(allows_repeats=True), -9, Fate.REPEATED))
    assert (verdict.status, verdict.numbers["repeated"]) == (Status.PASS, 1)


@pytest.mark.parametrize(("contention", "status"), [(BUSY, Status.UNKNOWN), (QUIET, Status.FAIL)])
def test_only_a_busy_machine_explains_that_the_last_write_is_late(contention: Contention, status: Status) -> None:
    assert _judged(_with_fate(_history(), -1, Fate.MISSING), contention).status is status


@pytest.mark.parametrize(("place", "status"), [(-1, Status.UNKNOWN), (-9, Status.FAIL)])
def test_a_list_may_end_early_but_has_no_gaps(place: int, status: Status) -> None:
    assert _judged(_with_fate(_history(is_list=True), place, Fate.MISSING)).status is status


@pytest.mark.parametrize(
    ("down", "when"),
    [
        (lambda t_s: 4 <= t_s < 75, f"after {POD} was back"),
        (lambda t_s: 80 <= t_s < 155, f"after {DATABASE} was back"),
        (lambda t_s: t_s >= 160, f"while {NODE} was down"),
    ],
)
def test_a_service_that_does_not_recover_fails(down: Callable[[float], bool], when: str) -> None:
    verdict = _judged(_history(down))
    assert (verdict.status, when in verdict.reason) == (Status.FAIL, True)


def test_a_consumer_that_does_not_reconnect_fails_although_requests_work() -> None:
    history = [replace(o, outcome=Outcome.FAILED) if (o.op, o.target) == (ARRIVAL, NODE) else o for o in _history()]
    verdict = _judged(history)
    assert (verdict.status, "not carried out" in verdict.reason) == (Status.FAIL, True)


def test_a_pod_that_does_not_serve_again_fails() -> None:
    failed = _seen(
        5, FAULT, POD, Outcome.FAILED, phase="heal", effect_after_s=90, container="exited", evidence="exited"
    )
    history = [failed if (o.op, o.target, o.t_s) == (FAULT, POD, 5) else o for o in _history()]
    assert "did not serve again" in _judged(history).reason
    assert _judged(history).status is Status.FAIL


@pytest.mark.parametrize(
    ("outcome", "status"), [(Outcome.FAILED, Status.FAIL), (Outcome.INDETERMINATE, Status.UNKNOWN)]
)
def test_first_writes_that_fail_are_the_services_fault_unless_the_journey_may_be(
    outcome: Outcome, status: Status
) -> None:
    writes = [_write(number, is_refused=True) for number in range(10)]
    trial = _seen(20, JOURNEY, "product", outcome, message="POST / answered so", evidence="", advice="")
    verdict = _judged([_history()[0], *writes, trial])
    assert (verdict.status, verdict.reason) == (status, "products-service: without any fault, POST / answered so")


def test_the_writes_must_be_seen_to_pass_the_service() -> None:
    """A failure while its pod is down shows that, too."""
    unnoted = [one for one in _history() if one.op != PASSES]
    assert _judged(unnoted).status is Status.PASS
    unaffected = [one for one in unnoted if not (one.op == WRITE and 4 <= one.t_s < 6)]
    assert _judged(unaffected).reason == "nothing shows that the writes of any journey pass products-service"
