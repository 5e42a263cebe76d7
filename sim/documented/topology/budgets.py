"""Which Deployment gets which PodDisruptionBudget in an environment, and with how few pods."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from sim.topology.cluster import Autoscaler, DisruptionBudget
from sim.topology.model import Environment, Topology
from sim.topology.validation.references import OTHERS

_GATEWAY = "gateway"


@dataclass(frozen=True, slots=True)
class Budgeted:
    """A Deployment under the topology's PDB of that ``index``."""

    index: int
    budget: DisruptionBudget
    deployment: str
    fewest_pods: int

    @property
    def blocks_drains(self) -> bool:
        return self.fewest_pods <= self.budget.min_available


def budgeted_deployments(topology: Topology, environment: Environment) -> list[Budgeted]:
    deployments = deployment_names(topology)
    named = {budget.service for budget in topology.disruption_budgets}
    others = [key for key in deployments if key not in named]
    budgeted = []
    for index, budget in enumerate(topology.disruption_budgets):
        for key in others if budget.service == OTHERS else [budget.service]:
            autoscaler = autoscaler_of(topology, key) if environment.autoscaling else None
            fewest_pods = autoscaler.min_replicas if autoscaler else environment.replicas
            budgeted.append(Budgeted(index, budget, deployments[key], fewest_pods))
    return budgeted


def blocking_budgets(topology: Topology, environment: Environment) -> list[Budgeted]:
    """Lists the Deployments whose PDB allows no eviction (C18)."""
    return [budgeted for budgeted in budgeted_deployments(topology, environment) if budgeted.blocks_drains]


def deployment_names(topology: Topology) -> Mapping[str, str]:
    """Maps the key of the gateway and of each service to the name of its Deployment."""
    return {_GATEWAY: topology.gateway.name, **{key: service.name for key, service in topology.services.items()}}


def autoscaler_of(topology: Topology, key: str) -> Autoscaler | None:
    rows = {row.service: row for row in topology.autoscaling}
    return rows.get(key, rows.get(OTHERS))
