"""A Service that applications write through, and that selects a server's replicas with its primary."""

from __future__ import annotations

from collections.abc import Iterator

from sim.facts import Facts
from sim.manifests.discover.clusters import ServerCluster, Written, clusters_of, writers_to
from sim.manifests.discover.inventory import Inventory
from sim.result import Result, Rule, Severity, Step

WRITES_TO_REPLICAS = Rule(
    "writes-reach-replicas",
    Step.ACCEPTED,
    Severity.WARNING,
    "Writes through a Service reach read-only replicas",
    promise="Writes through a Service reach the primary",
    finds="Step 1 warns if a client's Service selects both the primary and its read-only replicas. It is an error "
    "if writes through that Service are rejected in step 5.",
    reason="The Service picks a pod for each connection, so writes fail at random, depending on where a client has "
    "connected.",
    fix="Let the Service select only the primary. If these clients only read, say so in its name, as in NAME-read.",
)


def predict_replica_writes(inventory: Inventory) -> Iterator[Result]:
    """Finds Services that select a primary with its replicas, and have clients that know no other way to it."""
    for cluster in clusters_of(inventory):
        routes = writers_to(cluster.server, inventory)
        mixed = [route for route in routes if _is_mixed(route, cluster)]
        to_primary = [
            route for route in routes if _may_lead_to_primary(route, cluster) and not _is_mixed(route, cluster)
        ]
        for route in mixed:
            written = route.without_clients_of(to_primary)
            if written.hosts:
                yield WRITES_TO_REPLICAS.failed(
                    written.service.id,
                    f"it selects the primary of {cluster.server.workload.name} and its replicas, which take no writes",
                    f"used by {', '.join(written.clients)}",
                    place=inventory.locate(written.service.id, "spec", "selector"),
                    fix=cluster.server.store.clustering.client_fix or WRITES_TO_REPLICAS.fix,
                    facts=Facts.about(cluster.server.workload.name),
                )


def _may_lead_to_primary(written: Written, cluster: ServerCluster) -> bool:
    """Whether its Service selects the primary, or no template: then a controller may move a label to that pod."""
    return not written.service.workloads or cluster.server.workload in written.service.workloads


def _is_mixed(written: Written, cluster: ServerCluster) -> bool:
    """Whether its Service selects both the primary and replicas."""
    selected = written.service.workloads
    has_replicas = cluster.has_own_replicas or any(follower.workload in selected for follower in cluster.followers)
    return cluster.server.workload in selected and has_replicas and not written.service.selects_one_pod
