"""The verdict on the connections that a service of the user's has tried."""

from __future__ import annotations

import pytest
from sim.scenarios.isolation.checks.own_service import ATTEMPT, REQUESTS, judge_own_service

from sim.checks.operations import FAULT
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.topology.load import load_topology
from sim.verdict import Status, Verdict
from tests.unit.samples.contention import QUIET
from tests.unit.samples.own_programs import EXAMPLE

TOPOLOGY = load_topology(EXAMPLE / "topology.yaml")


def _seen(op: str, target: str, outcome: Outcome = Outcome.OK, **detail: object) -> Observation:
    return Observation(1.0, "isolation", "rig", op, target, outcome, detail)


def _tried(target: str, *, allowed: bool) -> Observation:
    return _seen(ATTEMPT, target, port=3306, allowed=allowed, why="no rule allows it")


_HEALTHY = (
    _seen(FAULT, "products-service", phase="inject"),
    _seen(FAULT, "products-service", phase="heal"),
    _seen(REQUESTS, "product", writes=3, acknowledged=3),
    _tried("products-service-mysql", allowed=True),
)


def _judged(*history: Observation) -> Verdict:
    return judge_own_service("products", Evidence(history, TOPOLOGY, "development", {}, QUIET))


def test_a_service_that_keeps_to_its_own_servers_passes() -> None:
    assert _judged(*_HEALTHY).status is Status.PASS


@pytest.mark.parametrize("allowed", [False, True])
def test_another_services_database_fails_whatever_the_policies_say(allowed: bool) -> None:
    verdict = _judged(*_HEALTHY, _tried("orders-service-mysql", allowed=allowed))
    assert verdict.status is Status.FAIL
    assert verdict.reason.startswith("products-service tried to connect to orders-service-mysql:3306, the database of")


@pytest.mark.parametrize(("allowed", "status"), [(False, Status.FAIL), (True, Status.PASS)])
def test_the_policies_decide_about_any_other_destination(allowed: bool, status: Status) -> None:
    assert _judged(*_HEALTHY, _tried("orders-service", allowed=allowed)).status is status


@pytest.mark.parametrize("missing", [FAULT, ATTEMPT])
def test_missing_evidence_is_unknown(missing: str) -> None:
    assert _judged(*(one for one in _HEALTHY if one.op != missing)).status is Status.UNKNOWN


def test_without_a_journey_its_own_servers_must_be_seen_all_the_same() -> None:
    restart, own_database = _HEALTHY[:2], _HEALTHY[-1]
    assert _judged(*restart).status is Status.UNKNOWN
    assert _judged(*restart, own_database).status is Status.PASS


def test_no_evidence_is_unknown() -> None:
    assert _judged().status is Status.UNKNOWN


def test_a_journey_that_never_ran_its_code_is_unknown() -> None:
    assert _judged(*_HEALTHY, _seen(REQUESTS, "other", writes=3, acknowledged=0)).status is Status.UNKNOWN


def test_a_service_that_does_not_start_again_fails() -> None:
    healing = _seen(FAULT, "products-service", Outcome.FAILED, phase="heal", container="exited", effect_after_s=90.0)
    assert _judged(_HEALTHY[0], healing).status is Status.FAIL
