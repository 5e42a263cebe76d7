"""Creates the client of one node, and sets the cluster up as the single store is."""

from __future__ import annotations

from collections.abc import Sequence

from sim.clock import Clock
from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.documented.servers.object_store import connect as single_store
from sim.documented.servers.object_store_cluster.client import MinioNode
from sim.documented.servers.object_store_cluster.data import StoreClusterPart
from sim.documented.servers.object_store_cluster.plan import KIND
from sim.documented.servers.object_store_cluster.protocol import StoreNode
from sim.documented.servers.readiness import reason_of
from sim.errors import Refused, Unreachable
from sim.support.waiting import wait_until
from sim.topology.model import Topology
from sim.topology.plan.model import ServerSpec

_CLUSTER_DEADLINE_S = 120.0
_NO_QUORUM = ("SlowDownRead", "SlowDownWrite")


def client(stack: Connector, server: ServerSpec) -> MinioNode:
    key = stack.secret(server, "access_key_secret"), stack.secret(server, "secret_key_secret")
    return MinioNode(server.name, stack.port(server, "s3"), key, stack.execute)


def set_up(stack: Connector, server: ServerSpec, topology: Topology) -> None:
    """Through the first node only, and once all drives are online, so that each of them has the buckets."""
    nodes = stack.plan.of_kind(KIND)
    if server.name != nodes[0].name:
        return
    wait_for_cluster(client(stack, server), nodes, stack.clock)

    def try_set_up() -> str | None:
        """Just after its start, a node may leave out drives that it reports as online."""
        try:
            single_store.set_up(stack, server, topology)
        except Refused as refusal:
            if refusal.code not in _NO_QUORUM:
                raise
            return reason_of(refusal)
        return None

    what = "the object store has the quorum to set up its buckets"
    wait_until(try_set_up, what, stack.clock, deadline_s=_CLUSTER_DEADLINE_S, poll_s=0.25)


def wait_for_cluster(node: StoreNode, nodes: Sequence[ServerSpec], clock: Clock) -> None:
    def missing() -> str | None:
        try:
            unusable = node.unusable_drives()
        except (Unreachable, Refused) as error:
            return reason_of(error)
        return f"{node.name} cannot use {', '.join(unusable)}" if unusable else None

    what = f"the drives of all {len(nodes)} nodes of the object store are online"
    wait_until(missing, what, clock, deadline_s=_CLUSTER_DEADLINE_S, poll_s=0.25)


LIVE = Live(client=client, set_up=set_up, wait_for_cluster=wait_for_cluster, data=StoreClusterPart)
