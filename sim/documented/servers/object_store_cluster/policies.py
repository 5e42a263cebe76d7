"""The network policies that isolate the distributed object store, as the single one is."""

from __future__ import annotations

from collections.abc import Container

from sim.documented.servers.object_store_cluster.plan import cluster_name, node_names
from sim.documented.topology.plan.access import bucket_users
from sim.policies.objects import (
    NAMESPACE_NAME_LABEL,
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

_NAME = "allow-store-cluster"
_REASON = "the document plans a distributed object store, but no policy that lets its nodes and clients connect"


def added_policies(topology: Topology, environment: EnvironmentName, pods: Container[str]) -> tuple[NetworkPolicy, ...]:
    """Only the nodes and the services with a bucket reach a node. Empty unless ``pods`` names one."""
    store = topology.object_store
    if not any(name in pods for name in node_names(store)):
        return ()
    namespace = main_namespace(topology, environment)

    def policy(direction: Direction, where: str, subject: LabelSelector, *peers: Peer) -> NetworkPolicy:
        rules = (PolicyRule(peers, (PortRule(port=store.api_port),)),)
        return NetworkPolicy(
            f"{_NAME}-{direction}",
            where,
            subject,
            (direction,),
            ingress=rules if direction is Direction.INGRESS else (),
            egress=rules if direction is Direction.EGRESS else (),
            added=_REASON,
            source=f"section {store.section}",
        )

    nodes = LabelSelector.of({APP: cluster_name(store)})
    to_nodes = _peer(nodes, store.namespace)
    # Where the store shares the services' namespace, its deny-all closes the nodes' egress, too.
    senders = (*(user.name for user in bucket_users(topology)), cluster_name(store))
    clients = LabelSelector((), (Requirement(APP, Operator.IN, senders),))
    return (
        policy(Direction.EGRESS, namespace, clients, to_nodes),
        policy(Direction.INGRESS, store.namespace, nodes, to_nodes, _peer(clients, namespace)),
    )


def _peer(pods: LabelSelector, namespace: str) -> Peer:
    return Peer(pods, LabelSelector.of({NAMESPACE_NAME_LABEL: namespace}))
