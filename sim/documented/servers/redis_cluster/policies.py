"""The network policies that the Redis cluster needs under the documented deny-all."""

from __future__ import annotations

from collections.abc import Container

from sim.documented.servers.redis_cluster.plan import bus_port, cluster_name, node_names
from sim.documented.topology.plan.access import cache_users
from sim.policies.objects import (
    Direction,
    LabelSelector,
    NetworkPolicy,
    Operator,
    Peer,
    PolicyRule,
    PortRule,
    Requirement,
)
from sim.topology.model import EnvironmentName, Topology
from sim.topology.names import main_namespace
from sim.topology.plan.pod_labels import APP

_REASON = "the document plans a Redis cluster, but no policy that lets its nodes and clients connect"


def added_policies(topology: Topology, environment: EnvironmentName, pods: Container[str]) -> tuple[NetworkPolicy, ...]:
    """Nodes reach each other, and the cache's users reach the nodes. Empty unless ``pods`` names a node."""
    cache = topology.cache
    if cache is None or not any(name in pods for name in node_names(cache)):
        return ()
    namespace = main_namespace(topology, environment)

    def policy(name: str, direction: Direction, subject: LabelSelector, rule: PolicyRule) -> NetworkPolicy:
        return NetworkPolicy(
            f"{name}-{direction}",
            namespace,
            subject,
            (direction,),
            ingress=(rule,) if direction is Direction.INGRESS else (),
            egress=(rule,) if direction is Direction.EGRESS else (),
            added=_REASON,
            source=f"section {cache.section}",
        )

    def allow(name: str, clients: LabelSelector, *numbers: int) -> tuple[NetworkPolicy, ...]:
        ports = tuple(PortRule(port=number) for number in numbers)
        return (
            policy(name, Direction.EGRESS, clients, PolicyRule((Peer(nodes),), ports)),
            policy(name, Direction.INGRESS, nodes, PolicyRule((Peer(clients),), ports)),
        )

    nodes = LabelSelector.of({APP: cluster_name(cache)})
    found = allow("allow-cache-cluster-nodes", nodes, cache.port, bus_port(cache))
    if users := tuple(user.name for user in cache_users(topology)):
        services = LabelSelector((), (Requirement(APP, Operator.IN, users),))
        found += allow("allow-cache-cluster-users", services, cache.port)
    return found
