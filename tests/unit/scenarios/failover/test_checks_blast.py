"""Which services a fault affects, and whether the platform recovers afterwards: histories with one defect each."""

from __future__ import annotations

from dataclasses import replace
from itertools import count
from typing import Any

import pytest
from sim.scenarios.failover.checks.restoring import CLUSTER, QUEUES, SERVERS, check_restored

from sim.checks.operations import CALL, REST
from sim.documented.checks.blast_radius import BlastLimits, dependent_services, judge_blast_radius
from sim.history import Observation, Outcome
from sim.verdict import Status, failed, passed, unknown
from tests.unit.samples.histories.drill_histories import evidence, seen, topology, without, without_sales
from tests.unit.scenarios.failover.checks_blast_helpers import AS_DOCUMENTED, DATABASE, DIES_S, blast_history


def test_fault_that_affects_only_the_databases_owner_passes() -> None:
    """The owner's recovery time is reported; gaps of other services are no more than noise."""
    verdict = judge_blast_radius(BlastLimits(2.0))(evidence(blast_history(AS_DOCUMENTED)))
    assert verdict.status is Status.PASS, verdict.reason
    resolution_ms = verdict.numbers["rto_orders_resolution_ms"]
    assert resolution_ms == pytest.approx(125, abs=10)
    assert verdict.numbers["rto_orders_ms"] == pytest.approx(6000, abs=resolution_ms)
    assert verdict.numbers["rto_products_ms"] == 0
    assert verdict.numbers["services_that_suffered"] == 1
    assert (verdict.numbers["lost"], verdict.numbers["rpo_ms"]) == (0, 0)


@pytest.mark.parametrize(
    ("history", "expected_message"),
    [
        (blast_history({**AS_DOCUMENTED, "sav": (11.0, 14.0)}), "sav had no successful response for"),
        (blast_history(AS_DOCUMENTED, sold=1), "moved stock 0 times"),
        (blast_history(AS_DOCUMENTED, orders=1), "there is no such order: o-1"),
    ],
)
def test_unrelated_service_affected_or_order_not_processed_once_fails(
    history: list[Observation], expected_message: str
) -> None:
    verdict = judge_blast_radius(BlastLimits(2.0))(evidence(history))
    assert verdict.status is Status.FAIL
    assert any(expected_message in line for line in verdict.evidence), verdict.evidence


def test_lost_order_is_counted_and_its_age_is_the_rpo() -> None:
    numbers = judge_blast_radius(BlastLimits(2.0))(evidence(blast_history(AS_DOCUMENTED, orders=1))).numbers
    assert (numbers["lost"], numbers["rpo_ms"]) == (1, 4000)


def test_error_share_above_the_objective_fails_if_a_budget_is_required() -> None:
    """The objective allows 1 % of errors. The owner's outage of six seconds causes more."""
    history = blast_history(AS_DOCUMENTED)
    verdict = judge_blast_radius(BlastLimits(2.0, budget=True))(evidence(history))
    assert verdict.status is Status.FAIL
    assert "the objective allows 1.00%" in verdict.reason
    assert judge_blast_radius(BlastLimits(2.0, budget=True))(evidence(blast_history({}))).status is Status.PASS


def test_service_that_never_recovers_fails_only_after_60_s_of_requests() -> None:
    """A shorter observation is UNKNOWN."""
    gone = blast_history({"orders": (DIES_S, 99.0)})
    assert judge_blast_radius(BlastLimits(2.0))(evidence(gone)).status is Status.UNKNOWN
    late = seen(DIES_S + 61, CALL, "orders", Outcome.INDETERMINATE, intended_s=DIES_S + 60, status=0)
    verdict = judge_blast_radius(BlastLimits(2.0))(evidence([*gone, late]))
    assert verdict.status is Status.FAIL
    assert "orders did not recover within 60 s" in verdict.reason


@pytest.mark.parametrize("op", [CALL, "load", "fault", "checkout", "orders", "deliveries", "stock"])
def test_missing_any_kind_of_observation_is_unknown(op: str) -> None:
    judge = judge_blast_radius(BlastLimits(2.0))
    assert judge(evidence([])).status is Status.UNKNOWN
    assert judge(evidence(without(blast_history(AS_DOCUMENTED), op))).status is Status.UNKNOWN


def test_dependent_services_follow_from_the_topology_and_the_contract() -> None:
    """A database affects its owner and the owner's callers, the gateway all services, a broker node and Redis none."""
    dependents = {
        server: sorted(dependent_services(topology(), server))
        for server in (DATABASE, "products-service-mysql", "redis")
    }
    assert dependents == {
        DATABASE: ["orders"],
        "products-service-mysql": ["baskets", "orders", "products"],
        "redis": [],
    }
    assert dependent_services(topology(), "orders-service-1") == {"orders"}
    assert dependent_services(topology(), "rabbitmq-cluster-server-0") == frozenset()
    assert len(dependent_services(topology(), "api-gateway")) == 13


def _recovery(**outcomes: Outcome) -> list[Observation]:
    times = count(30)
    return [
        seen(next(times), REST, what, outcomes.get(what, Outcome.OK), took_s=0.2, message="x holds 3")
        for what in (SERVERS, CLUSTER, QUEUES)
    ]


@pytest.mark.parametrize(
    ("drill_verdict", "recovery", "status"),
    [
        (passed("fine"), _recovery(), Status.PASS),
        (passed("fine"), _recovery(queues=Outcome.FAILED), Status.FAIL),
        (passed("fine"), _recovery(cluster=Outcome.INDETERMINATE), Status.UNKNOWN),
        (passed("fine"), [], Status.UNKNOWN),
        (unknown("open"), _recovery(queues=Outcome.FAILED), Status.UNKNOWN),
        (failed("lost"), [], Status.FAIL),
    ],
)
def test_platform_that_does_not_recover_after_the_drill_cannot_pass(
    drill_verdict: Any, recovery: list[Observation], status: Status
) -> None:
    """Any other verdict of the drill stays as it is."""
    verdict = check_restored(lambda _: drill_verdict)(evidence(recovery))
    assert verdict.status is status
    assert verdict.numbers["rest_ms"] == pytest.approx(200 * len(recovery))


def test_evidence_of_the_drills_own_verdict_is_kept() -> None:
    verdict = check_restored(lambda _: replace(passed("fine"), evidence=("seen",)))(
        evidence(_recovery(queues=Outcome.FAILED))
    )
    assert verdict.evidence[-1] == "seen"
    assert "x holds 3" in verdict.reason


def test_service_that_already_failed_before_the_fault_is_unknown() -> None:
    verdict = judge_blast_radius(BlastLimits(2.0))(evidence(blast_history({"orders": (7.0, 16.0)})))
    assert (verdict.status, verdict.reason) == (Status.UNKNOWN, "orders was not in a steady state before the fault")


def test_shop_that_sold_nothing_is_unknown() -> None:
    verdict = judge_blast_radius(BlastLimits(2.0))(evidence(without_sales(blast_history(AS_DOCUMENTED))))
    assert (verdict.status, verdict.reason) == (Status.UNKNOWN, "no checkout was accepted")
