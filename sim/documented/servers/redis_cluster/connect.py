"""The client of the Redis cluster: the same one for each of its nodes."""

from __future__ import annotations

from collections.abc import Sequence

from sim.clock import Clock
from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.documented.servers.redis_cluster.client import RedisCluster
from sim.documented.servers.redis_cluster.data import CacheClusterPart
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> RedisCluster:
    return RedisCluster(stack, stack.plan.of_kind(server.kind))


def wait_for_cluster(cluster: RedisCluster, _nodes: Sequence[ServerSpec], _clock: Clock) -> None:
    cluster.join_nodes()


LIVE = Live(client=client, wait_for_cluster=wait_for_cluster, data=CacheClusterPart)
