"""The containers that keep data, where they keep it, and the settings under which a restart loses it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.servers.store import Setting as Setting  # noqa: PLC0414


@dataclass(frozen=True, slots=True)
class Store:
    """``is_cache``: it is not set up to keep any data."""

    name: str
    container: str
    directories: tuple[str, ...]
    lost_in_crash: Setting | None = None
    lost_with_pod: Setting | None = None
    is_cache: bool = False


def stores_of(inventory: Inventory, workload: Workload) -> Iterator[Store]:
    for server in (each for each in inventory.servers if each.workload.id == workload.id):
        own = server.durability
        is_cache = own.is_cache or (server.store.often_a_cache and own.lost_in_crash is not None)
        yield Store(
            server.store.title,
            server.container.name,
            (server.data_path,),
            own.lost_in_crash,
            own.lost_with_pod,
            is_cache,
        )
