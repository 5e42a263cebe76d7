"""Which server of changed manifests takes the place of which earlier one, and where each has its data."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import PurePosixPath

from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.manifests.read.values import entries
from sim.servers.discovered.container import Mount, text_of
from sim.support.marked_yaml import Plain

_FILLED_FROM = ("volumeName", "selector", "dataSource", "dataSourceRef")


@dataclass(frozen=True, slots=True)
class DataPlace:
    """The PVC of a workload's first pod, and its data directory on that volume.

    ``is_filled``: the PVC names a volume or a snapshot, so it need not be empty when it is new.
    """

    namespace: str
    pvc: str
    directory: str
    is_filled: bool = False

    def __str__(self) -> str:
        return f"{'the root' if self.directory == '/' else self.directory} of the PVC {self.pvc}"

    def is_on_pvc_of(self, other: DataPlace) -> bool:
        return (self.namespace, self.pvc) == (other.namespace, other.pvc)


@dataclass(frozen=True, slots=True)
class Succession:
    """A place is None for data that is on no PVC."""

    old: Server
    new: Server
    old_place: DataPlace | None
    new_place: DataPlace | None

    @property
    def had_lasting_data(self) -> bool:
        """Otherwise any new pod loses it, which the other drills report."""
        durability = self.old.durability
        is_lost_anyway = durability.lost_with_pod is not None and durability.lost_with_pod.is_certain
        return self.old_place is not None and not (durability.is_cache or is_lost_anyway)

    @property
    def gets_filled_volume(self) -> bool:
        old, new = self.old_place, self.new_place
        return bool(old and new and new.is_filled and (old.namespace, old.pvc) != (new.namespace, new.pvc))


def successions(old: Inventory, new: Inventory) -> Iterator[Succession]:
    """A server that was removed and has no successor is left out: that was the intention."""
    kept = {(server.workload.id, server.kind) for server in old.servers}
    added = [server for server in new.servers if (server.workload.id, server.kind) not in kept]
    for server in old.servers:
        alike = [
            candidate
            for candidate in new.servers
            if (candidate.workload.id, candidate.kind) == (server.workload.id, server.kind)
        ]
        for marks in _MARKS if not alike else ():
            alike = [
                candidate
                for candidate in added
                if candidate.kind == server.kind and marks(candidate, new) & marks(server, old)
            ]
            if len(alike) == 1:
                break
        if len(alike) == 1 and server.workload.replicas and alike[0].workload.replicas:
            yield Succession(server, alike[0], _data_place(server, old), _data_place(alike[0], new))


def _services(server: Server, _inventory: Inventory) -> set[object]:
    return {service.id for service in server.services}


def _name(server: Server, _inventory: Inventory) -> set[object]:
    return {(server.workload.namespace, server.workload.name)}


def _pvc(server: Server, inventory: Inventory) -> set[object]:
    place = _data_place(server, inventory)
    return {(place.namespace, place.pvc)} if place else set()


def _clients(server: Server, inventory: Inventory) -> set[object]:
    clients: set[object] = set()
    for host in inventory.hosts:
        if any(target.id == server.workload.id for target in host.targets):
            clients.add((host.workload.id, host.variable))
    return clients


def _account(server: Server, _inventory: Inventory) -> set[object]:
    given = server.credentials
    texts = tuple(map(text_of, (given.user, given.password, given.database)))
    return {(server.workload.namespace, *texts)} if all(texts) else set()


_MARKS: tuple[Callable[[Server, Inventory], set[object]], ...] = (_services, _name, _pvc, _clients, _account)
"""What a renamed server may have in common with its predecessor, the surest first."""


def _data_place(server: Server, inventory: Inventory) -> DataPlace | None:
    return place_on(server.data, server.data_path, server.workload, inventory) if server.data else None


def place_on(mount: Mount, path: str, workload: Workload, inventory: Inventory) -> DataPlace | None:
    """Returns where a path below that mount is; None unless it is a PVC's."""
    if not mount.claim:
        return None
    templates = entries(at(inventory.objects[workload.id], "spec", "volumeClaimTemplates"))
    claim: Plain = next((template for template in templates if at(template, "metadata", "name") == mount.volume), None)
    name = f"{mount.volume}-{workload.name}-0" if claim else mount.claim
    for known, pvc in inventory.of("PersistentVolumeClaim"):
        if (known.created_in, known.name) == (workload.namespace, name):
            claim = dict(pvc)
    directory = PurePosixPath("/", mount.sub_path, PurePosixPath(path).relative_to(mount.path))
    return DataPlace(workload.namespace, name, str(directory), any(at(claim, "spec", field) for field in _FILLED_FROM))
