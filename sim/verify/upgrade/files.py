"""The applications' PVCs across the upgrade: what their new pods really mount, and which files are out of reach."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from sim.errors import RigError
from sim.history import Outcome
from sim.manifests.discover.left_volumes import application_successions, data_mounts, left_volumes
from sim.manifests.discover.model import Workload
from sim.servers.discovered.container import Mount
from sim.servers.discovered.usage import LocationRole
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.events.files import FilesUpgraded, MountAfterUpgrade
from sim.verify.observers.storage.file_kinds import is_within
from sim.verify.observers.storage.file_snapshots import Snapshot, compare, successor_of, take_snapshots
from sim.verify.observers.storage.kept_files import journey_stores
from sim.verify.observers.storage.pod_files import AppContainer, app_containers


@dataclass(frozen=True, slots=True)
class OldFiles:
    """An application with PVCs before the upgrade.

    ``snapshots`` are of its first pod, which scaling down would keep. ``moves``: by path, what the manifests predict.
    """

    successor: Workload
    containers: Sequence[AppContainer]
    snapshots: Sequence[Snapshot]
    paths: Collection[str]
    moves: dict[str, str]


def note_files(before: Deployed, after: Deployed) -> list[OldFiles]:
    noted = []
    for old, new in application_successions(before.inventory, after.inventory):
        paths = {mount.path for _, mount in data_mounts(old, before.inventory)}
        if paths and (containers := _of_first_pod(before, old)):
            moves = {left.path: str(left) for left in left_volumes(old, new, before.inventory, after.inventory)}
            noted.append(OldFiles(new, containers, _snapshots(before, containers), paths, moves))
    return noted


def record_files(after: Deployed, recorder: Recorder, noted: Sequence[OldFiles], ready: Sequence[Workload]) -> None:
    """Records what became of them, for each application whose new pods are Ready."""
    ready_ids = {workload.id for workload in ready}
    for old in noted:
        containers = _of_first_pod(after, old.successor) if old.successor.id in ready_ids else []
        if not containers or set(containers) & set(old.containers):
            continue
        subject, new = str(old.successor.id), _snapshots(after, containers)
        if not (old.snapshots and new):
            recorder.record(FilesUpgraded(target=subject, outcome=Outcome.FAILED, message="they could not be listed"))
            continue
        stores = journey_stores(recorder.observations(ops.UPGRADE), old.successor)
        pairs = [(snapshot, _successor(snapshot, new)) for snapshot in old.snapshots]
        mounts = dict.fromkeys(mount for pair in pairs for mount in _mounts(old, *pair))
        data = dict.fromkeys(
            files for pair in pairs for files in compare(*pair, stores) if files.mount_path in old.paths
        )
        recorder.record(FilesUpgraded(target=subject, outcome=Outcome.OK, mounts=tuple(mounts), data=tuple(data)))


def _of_first_pod(platform: Deployed, workload: Workload) -> list[AppContainer]:
    running = app_containers(platform, workload).running
    return [container for container in running if container.pod == running[0].pod]


def _snapshots(platform: Deployed, containers: Sequence[AppContainer]) -> list[Snapshot]:
    """Of all these containers, or of none."""
    try:
        snapshots = take_snapshots(platform, containers, counts_rows_of=lambda _: True)
    except RigError:
        return []
    return list(snapshots.values()) if len(snapshots) == len(containers) else []


def _successor(old: Snapshot, new: Sequence[Snapshot]) -> Snapshot:
    namesake = successor_of(old.container, [snapshot.container for snapshot in new])
    return next((snapshot for snapshot in new if snapshot.container == namesake), new[0])


def _mounts(application: OldFiles, old: Snapshot, new: Snapshot) -> Iterator[MountAfterUpgrade]:
    for mount_point in old.listing.sources:
        volume = old.container.volume_at(mount_point, old.listing)
        if volume is None or not volume.claim or volume.path not in application.paths:
            continue
        roles = {file.role for file in old.files.values() if file.file.mount_point == mount_point}
        yield MountAfterUpgrade(
            path=volume.path,
            is_still_mounted=new.mounts(old.storage_at(mount_point)),
            moved=application.moves.get(volume.path, ""),
            is_replaced=_is_replaced(volume, old.storage_at(mount_point), new),
            has_only_transient_files=roles == {LocationRole.TRANSIENT},
        )


def _is_replaced(old: Mount, storage: tuple[str, str], new: Snapshot) -> bool:
    others = (point for point in new.listing.sources if new.storage_at(point) != storage)
    volumes = filter(None, (new.container.volume_at(point, new.listing) for point in others))
    return any(is_within(old.path, volume.path) or volume.volume == old.volume for volume in volumes)
