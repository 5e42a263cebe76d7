"""What the live steps leave out when the user has named a part of the deployment."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace

from sim.manifests.discover.inventory import Inventory, discover
from sim.support.object_id import ObjectId
from sim.support.settings.journeys import Journey


@dataclass(frozen=True, slots=True, kw_only=True)
class LeftOut:
    """Empty for a whole deployment. A stack stores it."""

    objects: tuple[ObjectId, ...] = ()
    """Those that are not applied: workloads, custom resources, and the PVCs that only they mount."""
    names: tuple[str, ...] = ()
    """Those of the user's workloads and servers among them."""
    services: tuple[ObjectId, ...] = ()
    """Those that lead only to them. They are applied, since a proxy may not start unless their names resolve."""
    journeys: tuple[str, ...] = ()
    urls: tuple[str, ...] = ()
    """Without their queries, which may hold a token."""

    def removed_from(self, inventory: Inventory) -> Inventory:
        if not self.objects:
            return inventory
        absent = set(self.objects)
        objects = {object_id: body for object_id, body in inventory.objects.items() if object_id not in absent}
        return replace(discover(objects, inventory.locator), beyond=inventory.beyond)

    def remaining_journeys(self, journeys: Iterable[Journey]) -> tuple[Journey, ...]:
        return tuple(journey for journey in journeys if journey.name not in self.journeys)

    def remaining_urls(self, urls: Iterable[str]) -> tuple[str, ...]:
        return tuple(url for url in urls if url.partition("?")[0] not in self.urls)
