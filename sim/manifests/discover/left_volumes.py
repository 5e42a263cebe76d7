"""Which application of changed manifests takes the place of which earlier one, and which PVCs it leaves behind."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import PurePosixPath

from sim.manifests.discover.connections.dependencies import is_program
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.successors import DataPlace, place_on
from sim.manifests.read.values import entries
from sim.servers.discovered.container import Container, Mount, parse_image, text_of

_FOR_TRANSIENT_FILES = re.compile(r"(?<![a-z])(?:caches?|te?mp|scratch|logs?)(?![a-z])")


@dataclass(frozen=True, slots=True)
class LeftVolume:
    """The ``old`` place that an application had at ``path``. ``mount`` of the new ``container`` replaces it, if any."""

    path: str
    old: DataPlace
    new: DataPlace | None
    container: Container
    mount: Mount | None

    def __str__(self) -> str:
        if self.new:
            return f"its files are in {self.old}, and it will look in {self.new}"
        return f"its files are in {self.old}, and {self.path} will be on no PVC"


def application_successions(old: Inventory, new: Inventory) -> Iterator[tuple[Workload, Workload]]:
    """Yields each old application with its new version. One that was removed and has no successor is left out."""
    before = list(_applications(old))
    after = list(_applications(new))
    removed = [workload for workload in before if workload.id not in new.objects]
    added = [workload for workload in after if workload.id not in old.objects]
    for application in before:
        alike = [workload for workload in after if workload.id == application.id]
        for marks in _MARKS if application in removed else ():
            own = marks(application, old)
            is_only_one = sum(bool(marks(workload, old) & own) for workload in removed) == 1
            alike = [workload for workload in added if is_only_one and marks(workload, new) & own]
            if len(alike) == 1:
                break
        if len(alike) == 1:
            yield application, alike[0]


def _applications(inventory: Inventory) -> Iterator[Workload]:
    running = (workload for workload in inventory.workloads if workload.replicas and not workload.runs_to_completion)
    return (workload for workload in running if is_program(workload, inventory))


def _name(workload: Workload, _inventory: Inventory) -> set[object]:
    return {(workload.namespace, workload.name)}


def _services(workload: Workload, inventory: Inventory) -> set[object]:
    return {service.id for service in inventory.services if service.leads_to(workload)}


def _image_and_mounts(workload: Workload, _inventory: Inventory) -> set[object]:
    return {
        (workload.namespace, parse_image(container.image).repository, mount.path)
        for container in workload.containers
        for mount in container.mounts
        if mount.claim
    }


_MARKS: tuple[Callable[[Workload, Inventory], set[object]], ...] = (_name, _services, _image_and_mounts)
"""What a renamed application may have in common with its predecessor, the surest first."""


def data_mounts(workload: Workload, inventory: Inventory) -> Iterator[tuple[Container, Mount]]:
    """The PVCs to which it can write, without a server's and those that are evidently for caches or logs."""
    servers = [server.container for server in inventory.servers if server.workload.id == workload.id]
    of_servers = {mount.volume for container in servers for mount in container.mounts}
    for container in workload.containers:
        for mount, written in zip(container.mounts, entries(container.spec.get("volumeMounts")), strict=True):
            # A PVC's name often begins with the application's, which may be called anything.
            is_transient = _FOR_TRANSIENT_FILES.search(f"{mount.path} {mount.volume.removeprefix(workload.name)}")
            is_left_out = is_transient or container.init or at(written, "readOnly") or mount.volume in of_servers
            if mount.claim and not is_left_out:
                yield container, mount


def left_volumes(before: Workload, after: Workload, old: Inventory, new: Inventory) -> Iterator[LeftVolume]:
    """Yields the volumes whose data stays behind.

    Only those of which the manifests leave no doubt: nothing in them can fill the new place from the old.
    """
    for old_container, old_mount in data_mounts(before, old):
        namesakes = [container for container in after.containers if container.name == old_container.name]
        container = next(iter(namesakes or after.containers))
        mount = _mount_in_place_of(old_mount, container)
        old_place = place_on(old_mount, old_mount.path, before, old)
        new_place = place_on(mount, _path_in(mount, old_mount), after, new) if mount else None
        if old_place is None or _is_found_again(old_place, new_place):
            continue
        left = LeftVolume(path=old_mount.path, old=old_place, new=new_place, container=container, mount=mount)
        if not _is_named(left) and not _is_mounted_elsewhere(left, after, new):
            yield left


def _mount_in_place_of(old: Mount, container: Container) -> Mount | None:
    """The one that covers its path, or else one of the same volume."""
    covering = [mount for mount in container.mounts if PurePosixPath(old.path).is_relative_to(mount.path)]
    renamed = (mount for mount in container.mounts if mount.volume == old.volume)
    return max(covering, key=lambda mount: len(mount.path), default=None) or next(renamed, None)


def _path_in(mount: Mount, old: Mount) -> str:
    return old.path if PurePosixPath(old.path).is_relative_to(mount.path) else mount.path


def _is_found_again(old: DataPlace, new: DataPlace | None) -> bool:
    if new is None:
        return False
    return old.directory == new.directory if old.is_on_pvc_of(new) else new.is_filled


def _is_named(left: LeftVolume) -> bool:
    """Whether the old directory is still below the mount, and a variable or an argument leads there."""
    if not (left.mount and left.new and left.old.is_on_pvc_of(left.new)):
        return False
    root = PurePosixPath("/", left.mount.sub_path)
    directory = PurePosixPath(left.old.directory)
    if not directory.is_relative_to(root):
        return False
    path = str(PurePosixPath(left.mount.path, directory.relative_to(root)))
    values = (*left.container.words, *left.container.variables.values(), *left.container.files.values())
    return any(path in text_of(value) for value in values)


def _is_mounted_elsewhere(left: LeftVolume, workload: Workload, inventory: Inventory) -> bool:
    """Whether the application has it under another path, or an init container or a Job may move its files."""
    jobs = (workload for workload in inventory.workloads if workload.id.kind == "Job")
    for owner in (workload, *jobs):
        for container in owner.containers:
            for mount in container.mounts:
                place = place_on(mount, mount.path, owner, inventory)
                if place and place.is_on_pvc_of(left.old) and _may_reach(place, left, mount):
                    return True
    return False


def _may_reach(place: DataPlace, left: LeftVolume, mount: Mount) -> bool:
    old = PurePosixPath(left.old.directory)
    mounted = PurePosixPath(place.directory)
    if mounted.is_relative_to(old):  # the same directory, or a part of it at the same path as before
        return mounted == old or PurePosixPath(mount.path) == PurePosixPath(left.path, mounted.relative_to(old))
    return old.is_relative_to(mounted) and mount != left.mount
