"""Assigns pods to availability zones (sections 6 and 12): replicas in different zones, a single instance in one."""

from __future__ import annotations

from collections.abc import Mapping

from sim.topology.model import Spread
from sim.topology.plan.model import Plan
from sim.topology.plan.pod_labels import OUTSIDE, PART

ZONES = ("zone-a", "zone-b", "zone-c")
"""The document spreads pods over zones but gives no number. Three zones keep the three RabbitMQ nodes apart."""


def zones(plan: Plan, spread: Spread) -> Mapping[str, tuple[str, ...]]:
    """Zone → servers, in the plan's order.

    The replicas of an application are distributed round-robin. Each application starts at another zone, so that single
    instances are not all in the first one. Without a documented spread there is one zone. On a cluster
    the pods' own zones count.
    """
    found: dict[str, list[str]] = {zone: [] for zone in (ZONES if spread.over_zones else ZONES[:1])}
    names = tuple(found)
    places: dict[str, int] = {}
    taken: dict[str, int] = {}
    for server in plan.pods:
        if server.labels.get(PART) == OUTSIDE:
            continue
        place = places.setdefault(server.app, len(places))
        ordinal = taken.get(server.app, 0)
        taken[server.app] = ordinal + 1
        containers = [server.name, *(one.name for one in plan.servers if one.sidecar_of == server.name)]
        found[server.facts.get("zone") or names[(place + ordinal) % len(names)]].extend(containers)
    return {zone: tuple(servers) for zone, servers in found.items()}
