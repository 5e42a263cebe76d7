"""Monitors that are too few to agree on a failover."""

from __future__ import annotations

from collections.abc import Iterator

from sim.facts import Facts
from sim.manifests.discover.clusters import ServerCluster, clusters_of
from sim.manifests.discover.inventory import Inventory
from sim.result import Result, Rule, Severity, Step

NO_FAILOVER = Rule(
    "no-failover",
    Step.ACCEPTED,
    Severity.WARNING,
    "No replica takes over from the primary",
    promise="A replica takes over from the primary",
    finds="Step 1 warns if a Sentinel quorum or majority cannot be reached without the primary's pod. It is an error "
    "if no replica takes over in the `partition` drill, which waits as long as the Sentinels' settings allow, up to "
    "180 s.",
    reason="The replicas are running, but all writes fail until the primary returns or somebody promotes a replica "
    "by hand.",
    fix="Run three Sentinels or more with a majority as their quorum, and a connected replica that they can promote.",
)


def predict_failover(inventory: Inventory) -> Iterator[Result]:
    """Finds clusters whose monitors cannot decide a failover. The number of a DaemonSet's pods is not known."""
    for cluster in clusters_of(inventory):
        if cluster.watchers and all(watcher.workload.id.kind != "DaemonSet" for watcher in cluster.watchers):
            yield from _too_few_monitors(cluster, inventory)


def _too_few_monitors(cluster: ServerCluster, inventory: Inventory) -> Iterator[Result]:
    """A failure if fewer monitors outlast the primary's pod than a failover takes: the quorum, and a majority."""
    workloads = [watcher.workload for watcher in cluster.watchers]
    monitors = sum(workload.replicas for workload in workloads)
    one_is_in_primary_pod = any(workload.id == cluster.server.workload.id for workload in workloads)
    left = monitors - 1 if one_is_in_primary_pod else monitors
    most_lenient = min(cluster.watchers, key=lambda watcher: watcher.monitor.quorum or 0)
    needed = max(most_lenient.monitor.quorum or 0, monitors // 2 + 1)
    if needed <= left:
        return
    title = most_lenient.monitor.title
    if one_is_in_primary_pod:
        available = f"{left} of {monitors} survive the loss of the primary's pod"
    else:
        available = f"there are {monitors}"
    yield NO_FAILOVER.failed(
        cluster.server.workload.id,
        f"a failover needs {needed} {title}s to agree, and {available}",
        place=inventory.locate(most_lenient.workload.id, *most_lenient.container.path),
        fix=f"Run three {title}s or more, with a quorum that is a majority of them: 2 of 3.",
        facts=Facts.about(needed, left, monitors, replicas_of=[workload.id for workload in workloads]),
    )
