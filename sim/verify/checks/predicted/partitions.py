"""A cluster that is set to stay split after a partition."""

from __future__ import annotations

from collections.abc import Iterator

from sim.facts import Facts
from sim.manifests.discover.clusters import clusters_of
from sim.manifests.discover.inventory import Inventory
from sim.result import Result, Rule, Severity, Step

SPLIT_BRAIN = Rule(
    "split-brain",
    Step.ACCEPTED,
    Severity.WARNING,
    "A cluster stays split after a network partition",
    promise="Clusters rejoin after a partition",
    finds="Step 1 warns if the `cluster_partition_handling` of a RabbitMQ cluster before 4.2 is `ignore` or unset. It "
    "is an error if a replicated server stays split after the `partition` drill or a failover.",
    reason="Both halves accept writes and look healthy. Clients see different data, and one half's writes are "
    "discarded when they are joined.",
    fix="For RabbitMQ, set cluster_partition_handling = pause_minority on three nodes. Have a former primary "
    "rejoin as a replica.",
)


def predict_partitions(inventory: Inventory) -> Iterator[Result]:
    for cluster in clusters_of(inventory):
        server, clustering = cluster.server, cluster.server.store.clustering
        if setting := clustering.stays_split(server.container, cluster.text):
            yield SPLIT_BRAIN.failed(
                server.workload.id,
                f"{setting}: after a network partition its halves go on as separate servers",
                place=inventory.locate(server.workload.id, *server.container.path),
                fix=clustering.split_fix,
                facts=Facts.about(setting),
            )
