"""The table of faults: each can be requested by name, and invalid requests are refused."""

from __future__ import annotations

import pytest

from sim.errors import BadInput
from sim.faults.table import FAULTS, FaultRequest, budgets, make_fault
from sim.history import Outcome
from tests.unit.samples.contexts import phases, platform_context

_NODE, _OTHER = "rabbitmq-cluster-server-0", "rabbitmq-cluster-server-1"


@pytest.mark.parametrize("name", FAULTS)
def test_every_fault_takes_effect_with_default_options_and_heals(name: str) -> None:
    context, platform = platform_context()
    target = "zone-a" if FAULTS[name].of_zone else _NODE
    fault = make_fault(FaultRequest(name, (target,)), context.plan, context.topology, platform.processes.answers)
    with fault.inject(context) as effective:
        assert effective, list(context.history)
    assert {outcome for _, outcome in phases(context)} == {Outcome.OK}
    assert platform.control.active_faults == []


def test_application_name_selects_all_its_pods() -> None:
    context, platform = platform_context()
    fault = make_fault(
        FaultRequest("pause", ("rabbitmq-cluster",)), context.plan, context.topology, platform.processes.answers
    )
    with fault.inject(context) as effective:
        assert effective
        assert not platform.broker.alive()
    assert len(platform.broker.alive()) == 3


@pytest.mark.parametrize(
    ("fault_request", "hint"),
    [
        (FaultRequest("partiton", (_NODE,)), "partition"),
        (FaultRequest("pause", ("rediss",)), "redis"),
        (FaultRequest("pause", (_NODE,), options={"percent": 5.0}), "--percent"),
        (FaultRequest("bandwidth", (_NODE,), options={"delay_s": 5.0}), "--delay"),
        (FaultRequest("pause", (_NODE,), against=(_OTHER,)), "--against"),
        (FaultRequest("partition", (_NODE,), against=(_NODE,)), "both sides"),
        (FaultRequest("partition", ("rabbitmq-cluster",), against=(_OTHER,)), "both sides"),
        (FaultRequest("loss", (_NODE,), options={"percent": float("nan")}), "up to 100"),
        (FaultRequest("loss", (_NODE,), options={"percent": 101}), "up to 100"),
        (FaultRequest("bandwidth", (_NODE,), options={"rate_bytes_per_s": 2**40}), "1Gi"),
        (FaultRequest("latency", (_NODE,), options={"delay_s": 40, "jitter_s": 40}), "add up"),
        (FaultRequest("zone-loss", (_NODE,)), "zone-a"),
        (FaultRequest("drain", ("zone-a", "zone-b")), "one zone"),
    ],
)
def test_invalid_fault_request_is_refused_with_a_hint(fault_request: FaultRequest, hint: str) -> None:
    context, platform = platform_context()
    with pytest.raises(BadInput) as refused:
        make_fault(fault_request, context.plan, context.topology, platform.processes.answers)
    assert hint in str(refused.value)


def test_partition_of_all_servers_from_nothing_is_refused() -> None:
    context, platform = platform_context()
    everyone = tuple(server.name for server in context.plan.servers)
    with pytest.raises(BadInput, match="No pod is left"):
        make_fault(FaultRequest("partition", everyone), context.plan, context.topology, platform.processes.answers)


def test_disruption_budgets_come_from_the_topology_by_application() -> None:
    """Section 12 documents a single one, for the auth service."""
    context, _ = platform_context()
    assert {app: budget.min_available for app, budget in budgets(context.topology).items()} == {"auth-service": 2}
