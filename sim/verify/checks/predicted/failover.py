"""Monitors that are too few to agree on a failover."""

from __future__ import annotations

from collections.abc import Iterator

from sim.manifests.discover.clusters import clusters_of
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
    mend="Run three Sentinels or more with a majority as their quorum, and a connected replica that they can promote.",
)


def predict_failover(inventory: Inventory) -> Iterator[Result]:
    """A failover takes the quorum and a majority. A monitor in the primary's own pod is lost with it."""
    for cluster in (each for each in clusters_of(inventory) if each.watchers):
        if any(each.workload.id.kind == "DaemonSet" for each in cluster.watchers):
            continue
        watcher = min(cluster.watchers, key=lambda each: each.monitor.quorum or 0)
        monitors, title = sum(each.workload.replicas for each in cluster.watchers), watcher.monitor.title
        left = monitors - any(each.workload.id == cluster.server.workload.id for each in cluster.watchers)
        needed = max(watcher.monitor.quorum or 0, monitors // 2 + 1)
        if needed > left:
            there = (
                f"there are {monitors}"
                if left == monitors
                else f"{left} of {monitors} survive the loss of the primary's pod"
            )
            yield NO_FAILOVER.failed(
                cluster.server.workload.id,
                f"a failover needs {needed} {title}s to agree, and {there}",
                place=inventory.locate(watcher.workload.id, *watcher.container.path),
                mend=f"Run three {title}s or more, with a quorum that is a majority of them: 2 of 3.",
            )
