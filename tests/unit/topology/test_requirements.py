"""Scenarios that do not apply to a topology are left out, with the reason."""

from __future__ import annotations

import re

import pytest

from sim.documented.backends.preparing import available_kinds
from sim.documented.run.selection import applicable, select
from sim.errors import BadInput
from sim.scenarios import SCENARIOS, scenarios_for
from sim.topology.model import Topology
from sim.topology.plan.model import ServerKind
from tests.changed_services import changed_topology
from tests.unit.samples.topologies.plan_sample import edited, packaged


def _kinds(topology: Topology) -> frozenset[ServerKind]:
    return frozenset(available_kinds(topology, "development"))


def _left_out(topology: Topology) -> dict[str, str]:
    scenarios = tuple(scenarios_for(topology).values())
    kept, left_out = applicable(scenarios, topology, "production", _kinds(topology))
    assert {s.name for s in kept} | {one.name for one in left_out} == {s.name for s in scenarios}
    return {one.name: one.reason for one in left_out}


def test_every_scenario_applies_to_the_packaged_topology_in_production() -> None:
    assert list(scenarios_for(packaged())) == list(SCENARIOS)
    assert _left_out(packaged()) == {}


def test_point_in_time_recovery_and_power_loss_are_left_out_in_development() -> None:
    """Only production promises the first, and the second needs volumes. The reason names such an environment."""
    others = tuple(scenario for scenario in SCENARIOS.values() if scenario.name != "kubernetes/drain-while-buying")
    _, left_out = applicable(others, packaged(), "development", _kinds(packaged()))
    recovery = ("binary-log", "dropped-table", "bad-migration", "lost-volume", "one-instant")
    assert {one.name: re.search(r"--env (\w+)", one.reason)[1] for one in left_out} == {
        **{f"recovery/{name}": "production" for name in recovery},
        **{f"failover/{name}-power-loss": "staging" for name in ("mysql", "broker")},
    }


def test_scenarios_that_need_a_removed_service_are_left_out() -> None:
    """That includes the shopping journey, which uses it in one step, but not the scenarios about orders."""
    reasons = _left_out(changed_topology(removed=["newsletters"]))
    assert (
        reasons["contract/newsletters"] == reasons["platform/newsletters"] == "the topology lacks service newsletters"
    )
    assert "platform/shopping-journey" in reasons
    assert not {"platform/orders", "failover/shop-orders-database", "contract/orders"} & set(reasons)


def test_added_or_renamed_service_gets_a_contract_scenario() -> None:
    """A service under another key counts as one removed and one added."""
    found = scenarios_for(changed_topology(added=["loyalty"], called={"questions": "faq"}))
    assert set(found) - set(SCENARIOS) == {"contract/loyalty", "contract/faq"}
    assert "contract/questions" in _left_out(changed_topology(called={"questions": "faq"}))


def test_renamed_deployment_keeps_all_scenarios() -> None:
    """Scenarios refer to services by their key."""
    assert _left_out(changed_topology(deployed_as={"orders": "purchases"})) == {}


def test_leader_election_drills_are_left_out_with_one_rabbitmq_node() -> None:
    reasons = _left_out(edited(broker={"replicas": 1}))
    assert reasons["failover/broker-leader"] == "the topology lacks 3 broker nodes"
    assert "conformance/broker-confirms" not in reasons


def test_selection_without_an_applicable_scenario_is_bad_input_with_the_reason() -> None:
    topology = changed_topology(removed=["questions"])
    selected = select(SCENARIOS, ["platform/questions"])
    with pytest.raises(BadInput, match="None of the matching scenarios") as refused:
        applicable(selected, topology, "development", _kinds(topology))
    assert "service questions" in refused.value.evidence
