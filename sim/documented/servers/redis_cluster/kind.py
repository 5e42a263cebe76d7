"""The nodes of Redis Cluster: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.redis_cluster.plan import plan_redis_cluster
from sim.documented.servers.redis_cluster.policies import cluster_policies
from sim.documented.servers.redis_cluster.terminal import terminal
from sim.documented.servers.redis_cluster.variables import variables

REDIS_CLUSTER = Kind(
    name="redis-cluster",
    package=__package__,
    plan=plan_redis_cluster,
    image="redis",
    memory_bytes=16 * MIB,
    cluster_variables=variables,
    terminal=terminal,
    policies=cluster_policies,
    on_request=True,
    cluster_name="the cache cluster",
    workload="StatefulSet",
)
