"""A Service that applications write through, and that selects a server's replicas with its primary."""

from __future__ import annotations

from collections.abc import Iterator

from sim.manifests.discover.clusters import Cluster, Written, clusters_of, writers_to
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
    mend="Let the Service select only the primary. If these clients only read, say so in its name, as in NAME-read.",
)


def predict_replica_writes(inventory: Inventory) -> Iterator[Result]:
    for cluster in clusters_of(inventory):
        found = writers_to(cluster.server, inventory)
        right = [each for each in found if _may_lead_to_primary(each, cluster) and not _is_mixed(each, cluster)]
        for written in (each.without_clients_of(right) for each in found if _is_mixed(each, cluster)):
            if written.hosts:
                yield WRITES_TO_REPLICAS.failed(
                    written.service.id,
                    f"it selects the primary of {cluster.server.workload.name} and its replicas, which take no writes",
                    f"used by {', '.join(written.clients)}",
                    place=inventory.locate(written.service.id, "spec", "selector"),
                )


def _may_lead_to_primary(written: Written, cluster: Cluster) -> bool:
    """One that selects no template's labels may select a pod by a label that a controller moves."""
    return not written.service.workloads or cluster.server.workload in written.service.workloads


def _is_mixed(written: Written, cluster: Cluster) -> bool:
    selected = written.service.workloads
    has_replicas = cluster.has_own_replicas or any(each.workload in selected for each in cluster.followers)
    return cluster.server.workload in selected and has_replicas and not written.service.selects_one_pod
