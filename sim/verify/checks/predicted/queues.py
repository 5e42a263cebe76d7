"""Queues that live on one node of a cluster, or that do not survive a restart."""

from __future__ import annotations

from collections.abc import Iterator

from sim.facts import Facts
from sim.manifests.discover.clusters import clusters_of
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Result, Rule, Severity, Step

ON_ONE_NODE = Rule(
    "queue-on-one-node",
    Step.ACCEPTED,
    Severity.WARNING,
    "A queue is on only one node of a cluster",
    promise="Queues are replicated",
    finds="Step 1 warns of an unreplicated classic queue in the definitions of a RabbitMQ cluster. It is an error "
    "if step 5 finds one on the running broker.",
    reason="Clustering alone does not replicate messages. While that node is down, the queue can be neither "
    "published to nor consumed.",
    fix="Declare it with x-queue-type: quorum, or set the virtual host's default_queue_type to quorum.",
)
NOT_DURABLE = Rule(
    "queue-not-durable",
    Step.ACCEPTED,
    Severity.WARNING,
    "A queue does not survive a restart",
    promise="Queues are durable",
    finds="A RabbitMQ queue is declared with `durable: false`, in the broker's definitions (step 1) or on the "
    "running broker (step 5).",
    reason="A broker restart deletes the queue and its messages, even persistent ones on a PVC.",
    fix="Declare it with durable: true, and in a cluster with x-queue-type: quorum. Accept this finding if its "
    "messages may be lost.",
)


def predict_queues(inventory: Inventory) -> Iterator[Result]:
    """Finds transient queues, and unreplicated ones in a cluster, in the definitions of brokers."""
    clusters = {cluster.server.workload.id: cluster for cluster in clusters_of(inventory)}
    for server in inventory.servers:
        subject = server.workload.id
        queues = server.store.clustering.queues
        if queues is None:
            continue
        for queue in queues.declared(server.container, clusters[subject].text if subject in clusters else ""):
            details: Details = {"aspect": queue.label, "place": inventory.locate(subject, *server.container.path)}
            if not queue.is_durable:
                yield NOT_DURABLE.failed(subject, f"its definitions have the transient queue {queue.label}", **details)
            elif subject in clusters and not queue.is_replicated:
                message = f"its definitions have the {queue.type} queue {queue.label}, which nothing replicates"
                yield ON_ONE_NODE.failed(
                    subject, message, **details | {"fix": queues.fix, "facts": Facts.about(queue.type)}
                )
