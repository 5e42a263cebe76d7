"""A StatefulSet that starts its pods one by one, although the first waits for the others."""

from __future__ import annotations

from collections.abc import Iterator

from sim.facts import Facts
from sim.manifests.discover.clusters import clusters_of
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.result import Result, Rule, Severity, Step

START_DEADLOCK = Rule(
    "restart-deadlock",
    Step.ACCEPTED,
    Severity.WARNING,
    "A StatefulSet does not recover after all its pods have stopped",
    promise="StatefulSets recover after all their pods have stopped",
    finds="Step 1 warns of `podManagementPolicy: OrderedReady` with a RabbitMQ readiness probe that needs a booted "
    "node. It is an error if the StatefulSet does not recover from the `full-stop` drill.",
    reason="The first pod waits for its peers, and Kubernetes does not create them until it is Ready. After a "
    "cluster-wide outage the server never starts again.",
    fix="Set podManagementPolicy to Parallel. It is immutable, so first delete the StatefulSet with --cascade=orphan.",
)


def predict_ordered_start(inventory: Inventory) -> Iterator[Result]:
    """Finds clusters whose first pod waits for peers that are not created yet.

    A member without a PVC does not wait: it has forgotten its peers when it starts.
    """
    for cluster in clusters_of(inventory):
        server, subject = cluster.server, cluster.server.workload.id
        policy = at(inventory.objects[subject], "spec", "podManagementPolicy")
        is_ordered = subject.kind == "StatefulSet" and policy != "Parallel"
        waits = server.store.clustering.waits_for_peers(server.container, cluster.text)
        if is_ordered and waits and not server.has_no_persistent_volume:
            yield START_DEADLOCK.failed(
                subject,
                f"a {server.store.title} that restarts is not Ready before its peers run, and with podManagementPolicy"
                " OrderedReady they are not created before it is Ready",
                place=inventory.locate(subject, "spec", "podManagementPolicy"),
                facts=Facts(server=server.store.title),
            )
