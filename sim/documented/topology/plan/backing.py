"""Finds the servers that a service depends on, for a stack in which the user's own program replaces the service."""

from __future__ import annotations

from collections.abc import Sequence

from sim.documented.topology.plan.access import COORDINATOR, has_coordinator
from sim.documented.topology.plan.order import with_dependencies
from sim.topology.model import Topology
from sim.topology.plan.model import Departure, ServerSpec
from sim.topology.plan.resolver import deployment_or_none

_PROGRAMS = frozenset({"service", "gateway"})


def services_named(topology: Topology, servers: Sequence[ServerSpec], names: Sequence[str]) -> tuple[ServerSpec, ...]:
    """Pods of the services among ``names`` (the gateway is one), each given by its key or its deployment's name."""
    deployments = {deployment_or_none(name, topology) for name in names}
    return tuple(server for server in servers if server.kind in _PROGRAMS and server.app in deployments)


def backing_servers(servers: Sequence[ServerSpec], services: Sequence[ServerSpec]) -> frozenset[str]:
    """Names of the servers that ``services`` connect to, and of their dependencies; services are left out."""
    others = {server.name for server in servers if server.kind not in _PROGRAMS}
    used = [name for service in services for name in service.after if name in others]
    return with_dependencies(used, {server.name: server.after for server in servers})


def replaces_coordinator(topology: Topology, names: Sequence[str]) -> bool:
    """True when the user's own program is the one that declares every service's queues."""
    deployments = {deployment_or_none(name, topology) for name in names}
    return has_coordinator(topology) and topology.services[COORDINATOR].name in deployments


def with_one_broker_node(topology: Topology) -> Topology:
    """The same document with a single RabbitMQ node, which is ready in a fraction of the time three take."""
    return topology.model_copy(update={"broker": topology.broker.model_copy(update={"replicas": 1})})


def one_node_departure(topology: Topology) -> Departure:
    broker = topology.broker
    return Departure(
        broker.name,
        f"one node instead of {broker.replicas}",
        "a service's own tests need its queues, not the cluster's failover",
        broker.section,
    )
