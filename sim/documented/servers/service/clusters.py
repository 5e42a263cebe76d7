"""What changes for a service in an environment whose ``clusters`` take the place of the single servers."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from sim.documented.servers.mysql_cluster import plan as mysql_cluster
from sim.documented.servers.mysql_cluster.router import WRITE_PORT
from sim.documented.servers.object_store_cluster import plan as store_cluster
from sim.documented.servers.redis_cluster import plan as redis_cluster
from sim.documented.topology.plan.draft import PlanDraft
from sim.errors import BadInput
from sim.topology.model import ClusterName, Service


class ClusterUse(NamedTuple):
    """The ``servers`` that a service starts after, and the ``variables`` that lead it there."""

    servers: tuple[str, ...]
    variables: Mapping[str, str]


def clusters_used(draft: PlanDraft, service: Service) -> Mapping[ClusterName, ClusterUse]:
    """Raises BadInput for a cluster that the topology does not plan."""
    users = {
        "mysql-cluster": service.database,
        "redis-cluster": service.cache_use,
        "object-store-cluster": service.bucket,
    }
    uses = {"mysql-cluster": _database, "redis-cluster": _cache, "object-store-cluster": _bucket}
    return {cluster: uses[cluster](draft) for cluster in draft.environment.clusters if users[cluster]}


def add_cluster_deviations(draft: PlanDraft) -> None:
    for cluster in draft.environment.clusters:
        deviation = f"they use {cluster}; the single servers that it replaces hold none of their data"
        draft.add_deviation("service", deviation, f"environments.{draft.environment_name}.clusters", "4")
    if store_cluster.KIND in draft.environment.clusters:
        deviation = "the URLs that clients get for objects name the store's first node, and fail while it is down"
        reason = "no load balancer runs in front of the nodes"
        draft.add_deviation(store_cluster.KIND, deviation, reason, draft.topology.object_store.section)


def _database(draft: PlanDraft) -> ClusterUse:
    if draft.topology.database_server.cluster is None:
        raise _not_planned(draft, mysql_cluster.NODE_KIND, "databaseServer.cluster")
    host = draft.names(mysql_cluster.ROUTER, mysql_cluster.APP)[-1]
    return ClusterUse((mysql_cluster.ROUTER,), {"DB_HOST": host, "DB_PORT": str(WRITE_PORT)})


def _cache(draft: PlanDraft) -> ClusterUse:
    cache = draft.topology.cache
    if cache is None or not (nodes := redis_cluster.node_names(cache)):
        raise _not_planned(draft, redis_cluster.KIND, "cache.plannedMasters")
    host = draft.names(redis_cluster.cluster_name(cache), draft.environment.namespace)[-1]
    return ClusterUse(nodes, {"REDIS_HOST": host, "REDIS_CLUSTER_NODES": ",".join(f"{node}.{host}" for node in nodes)})


def _bucket(draft: PlanDraft) -> ClusterUse:
    """The cluster's name resolves to all nodes, and a client tries them in turn."""
    store = draft.topology.object_store
    if not (nodes := store_cluster.node_names(store)):
        raise _not_planned(draft, store_cluster.KIND, "objectStore.plannedReplicas, from 4 to 16, and MinIO's image")
    host = draft.names(store_cluster.cluster_name(store), store.namespace)[-1]
    variables = {
        "AWS_ENDPOINT_URL": f"http://{host}:{store.api_port}",
        "AWS_URL": f"http://{draft.address_of(nodes[0])}:{store.api_port}",
    }
    return ClusterUse(nodes, variables)


def _not_planned(draft: PlanDraft, cluster: str, fields: str) -> BadInput:
    return BadInput(
        f"environments.{draft.environment_name}.clusters names {cluster}, which the topology does not plan.",
        next_step=f"give {fields}, or remove it from the list",
    )
