"""What a plan says about the load balancer that stands for the RabbitMQ cluster's Service on this machine.

Its ports are facts of the first node, which is the server that the cluster's names resolve to.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from sim.topology.plan.model import Plan, ServerSpec

BALANCED_PORTS = ("amqp", "management")
_FACTS = {name: f"balanced_{name}_port" for name in BALANCED_PORTS}


def balanced_ports(server: ServerSpec) -> dict[str, int]:
    """Port name → the load balancer's port on loopback; empty for all but the first node of a cluster that has one."""
    return {name: int(server.facts[fact]) for name, fact in _FACTS.items() if fact in server.facts}


def balancer_ports(plan: Plan) -> dict[str, int]:
    """Port name → the load balancer's port on loopback; empty for a stack without one."""
    nodes = plan.of_kind("rabbitmq")
    return balanced_ports(nodes[0]) if nodes else {}


def with_balancer(plan: Plan, ports: Mapping[str, int]) -> Plan:
    """The plan with a load balancer on these ports of loopback."""
    first = plan.of_kind("rabbitmq")[0]
    facts = {fact: str(ports[name]) for name, fact in _FACTS.items()}
    balanced = replace(first, facts={**first.facts, **facts})
    return replace(plan, servers=tuple(balanced if server is first else server for server in plan.servers))
