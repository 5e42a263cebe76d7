"""The nodes of Redis Cluster: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.redis_cluster.terminal import terminal
from sim.documented.servers.redis_cluster.variables import variables

REDIS_CLUSTER = Kind(
    name="redis-cluster",
    package=__package__,
    probed_like="redis",
    image="redis",
    memory_bytes=16 * MIB,
    cluster_variables=variables,
    terminal=terminal,
    adds_policies=True,
    on_request=True,
    cluster_name="the cache cluster",
    workload="StatefulSet",
)
