"""Finds the server that a journey's ``read`` must get its answers from, where sim has no client for that server."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from sim.load.journeys.site import Counts
from sim.manifests.discover.inventory import Inventory
from sim.servers.discovered.usage import OTHER_JOBS, LocationRole
from sim.verify.observers.journeys.site import ClusterSite


def sole_store_of(site: ClusterSite, prefix: str) -> str:
    """Returns the store without a client in which alone the writes with that prefix can rest; empty if none is."""
    platform = site.platform
    running = (workload for workload in platform.workloads if platform.runs_own_program(workload))
    candidates = {str(workload.id) for workload in running if workload.id in site.path.stores_without_client}
    if not candidates:
        return ""
    found = site.search_everywhere(prefix)
    return sole_store(candidates, site.unsearched, found, platform.inventory)


def sole_store(candidates: Collection[str], unsearched: Collection[str], found: Counts, inventory: Inventory) -> str:
    """To be named by the application is not enough: the read may come from another store, or from a cache.

    So the ids must be in no other, and every other server on the path must have been searched.
    """
    possible = {*candidates, *unsearched, *_holders(found, inventory)}
    return min(candidates) if len(candidates) == len(possible) == 1 else ""


def _holders(found: Counts, inventory: Inventory) -> Iterator[str]:
    """The workloads from which a read could get the ids. A queue or a log that they have passed is none."""
    caches = {str(server.workload.id) for server in inventory.servers if server.store.often_a_cache}
    for place, counts in found.items():
        is_cached = place.location.role is LocationRole.TRANSIENT and place.workload in caches
        if counts.keys() - {OTHER_JOBS} and (place.location.role is LocationRole.STORED or is_cached):
            yield place.workload
