"""How a kind of server is planned: the ``PLANNERS`` that the ``plan.py`` of its folder exports.

They are apart from the :class:`~sim.documented.servers.kind.Kind` because they load the topology's models, which a
command on a running stack does not need.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Mapping
from importlib import import_module

from sim.documented.servers.kind import Kind
from sim.documented.servers.kinds import KINDS
from sim.documented.topology.plan.draft import PlanDraft
from sim.policies.objects import NetworkPolicy
from sim.topology.model import EnvironmentName, Topology
from sim.topology.plan.model import ServerKind, ServerSpec

Planner = Callable[[PlanDraft], tuple[ServerSpec, ...]]


def planner_of(kind: Kind) -> Planner:
    planners: Mapping[ServerKind, Planner] = import_module(f"{kind.package}.plan").PLANNERS
    return planners[kind.name]


def added_policies(topology: Topology, environment: EnvironmentName, pods: Container[str]) -> tuple[NetworkPolicy, ...]:
    """Returns the NetworkPolicies that a stack with these pods needs beyond the documented ones."""
    policies: list[NetworkPolicy] = []
    for kind in KINDS.values():
        if kind.adds_policies:
            policies += import_module(f"{kind.package}.policies").added_policies(topology, environment, pods)
    return tuple(policies)
