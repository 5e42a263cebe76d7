"""Queues that live on one node of a cluster, or that do not survive a restart."""

from __future__ import annotations

from collections.abc import Iterator

from sim.manifests.discover.clusters import clusters_of
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Result, Rule, Severity, Step

ON_ONE_NODE = Rule(
    "queue-on-one-node",
    Step.ACCEPTED,
    Severity.WARNING,
    "A queue lives on a single node of a cluster",
    promise="Queues are replicated",
)
NOT_DURABLE = Rule(
    "queue-not-durable",
    Step.ACCEPTED,
    Severity.WARNING,
    "A queue does not survive a restart",
    "Declare it as durable. Accept this finding if its messages may be lost.",
    "Queues are durable",
)


def predict_queues(inventory: Inventory) -> Iterator[Result]:
    clusters = {each.server.workload.id: each for each in clusters_of(inventory)}
    for server in inventory.servers:
        known, queues = server.workload.id, server.store.clustering.queues
        if queues is None:
            continue
        for queue in queues.declared(server.container, clusters[known].text if known in clusters else ""):
            details: Details = {"aspect": queue.label, "place": inventory.locate(known, *server.container.path)}
            if not queue.is_durable:
                yield NOT_DURABLE.failed(known, f"its definitions have the transient queue {queue.label}", **details)
            elif known in clusters and not queue.is_replicated:
                message = f"its definitions have the {queue.type} queue {queue.label}, which nothing replicates"
                yield ON_ONE_NODE.failed(known, message, **details | {"mend": queues.fix})
