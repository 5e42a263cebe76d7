"""The network policy that lets the services reach MySQL Router, in an environment that runs them on the cluster."""

from __future__ import annotations

from collections.abc import Container

from sim.documented.servers.mysql_cluster import plan
from sim.documented.servers.mysql_cluster.router import WRITE_PORT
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


def added_policies(topology: Topology, environment: EnvironmentName, pods: Container[str]) -> tuple[NetworkPolicy, ...]:
    """Only services with a database, and only to the router's port for writes: none reaches a member directly."""
    users = tuple(service.name for service in topology.services.values() if service.database)
    if plan.ROUTER not in pods or plan.NODE_KIND not in topology.environments[environment].clusters or not users:
        return ()
    router = Peer(LabelSelector.of(plan.ROUTER_LABELS), LabelSelector.of({NAMESPACE_NAME_LABEL: plan.APP}))
    policy = NetworkPolicy(
        f"allow-database-cluster-{Direction.EGRESS}",
        main_namespace(topology, environment),
        LabelSelector((), (Requirement(APP, Operator.IN, users),)),
        (Direction.EGRESS,),
        egress=(PolicyRule((router,), (PortRule(port=WRITE_PORT),)),),
        added="the document plans an InnoDB cluster, but no policy that lets the services connect",
        source=f"section {topology.database_server.section}",
    )
    return (policy,)
