"""The files of an application's containers at one moment, and what a later container still has of them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace

from sim.cluster.inspection.written_files import LAYER, Listing
from sim.errors import RigError
from sim.servers.discovered.usage import Location, LocationRole
from sim.verify.cluster.deployed import Deployed
from sim.verify.events.files import DATABASE, DIRECTORY, DataFiles
from sim.verify.observers.storage.file_kinds import AppFile, FileForm, app_files, is_within
from sim.verify.observers.storage.pod_files import AppContainer
from sim.verify.observers.storage.sqlite_copies import count_rows, opened_copy

_TIMEOUT_S = 15.0
_MAX_COUNTED_BYTES = 16 * 2**20
_START_UP_S = 10.0
"""For how long after it is Ready a container may still write what every one of them writes."""


@dataclass(frozen=True, slots=True)
class Snapshot:
    """``rows``: by the path of a SQLite database, those of each table; only where sim has counted them."""

    container: AppContainer
    listing: Listing
    files: Mapping[str, AppFile]
    rows: dict[str, Mapping[str, int]] = field(default_factory=dict)

    def storage_at(self, mount_point: str) -> tuple[str, str]:
        """Is the same for two containers that have the same files there. A later tmpfs may get the same device."""
        volume = self.container.volume_at(mount_point, self.listing)
        source = self.listing.sources.get(mount_point, "")
        if volume is None:
            return source, self.container.on_node.id
        return source, "" if volume.persistent else self.container.pod_uid

    def mounts(self, storage: tuple[str, str]) -> bool:
        return storage in map(self.storage_at, self.listing.sources)


def take_snapshots(
    platform: Deployed, containers: Sequence[AppContainer], counts_rows_of: Callable[[AppFile], bool]
) -> dict[AppContainer, Snapshot]:
    """Of those containers whose files could all be listed. Raises RigError."""
    clock, reader = platform.recorder.clock, platform.cluster.file_reader()
    listings = reader.list_files([container.on_node for container in containers], [LAYER], _TIMEOUT_S)
    snapshots = {
        container: Snapshot(container, listing, {file.path: file for file in app_files(container, listing)})
        for container in containers
        if (listing := listings[container.on_node]).is_complete
    }
    databases = {
        container.on_node: [file.path for file in _sqlite_files(snapshot) if counts_rows_of(file)]
        for container, snapshot in snapshots.items()
    }
    contents = reader.read_files(databases, _MAX_COUNTED_BYTES, _TIMEOUT_S)
    ends_s = clock.now_s() + _TIMEOUT_S
    for container, snapshot in snapshots.items():
        read = contents[container.on_node]
        for path in read.keys() & databases[container.on_node]:
            with suppress(RigError), opened_copy(path, read, lambda: clock.now_s() > ends_s) as copy:
                snapshot.rows[path] = count_rows(copy)
    return snapshots


def _sqlite_files(snapshot: Snapshot) -> Iterator[AppFile]:
    return (
        file
        for file in snapshot.files.values()
        if file.form is FileForm.SQLITE and file.role is not LocationRole.TRANSIENT
    )


def successor_of(old: AppContainer, candidates: Sequence[AppContainer]) -> AppContainer | None:
    """The container of its name in the pod of its name, or else in the first pod."""
    namesakes = [container for container in candidates if container.name == old.name]
    return min(namesakes, key=lambda container: container.pod != old.pod, default=None)


def data_in(snapshot: Snapshot, stores: Collection[Location]) -> dict[tuple[str, str], list[AppFile]]:
    """The files that may be data, by kind and name. ``stores``: where a journey's writes have come to rest."""
    grouped: dict[tuple[str, str], list[AppFile]] = defaultdict(list)
    for file in snapshot.files.values():
        if file.role is LocationRole.TRANSIENT:
            continue
        if file.database:
            grouped[DATABASE, file.name].append(file)
        elif store := next((store for store in stores if _is_in(file, store)), None):
            grouped[store.kind, store.name].append(file)
        elif file.is_upload or not (_is_of_the_start(file) or file.is_program):
            grouped[DIRECTORY, file.directory].append(file)
    return grouped


def _is_in(file: AppFile, store: Location) -> bool:
    if store.kind == DIRECTORY:
        return file.directory == store.name or (store.name != LAYER and is_within(file.path, store.name))
    return file.name == store.name


def _is_of_the_start(file: AppFile) -> bool:
    return file.file.changed_epoch_s <= file.container.up_since_epoch_s + _START_UP_S


def compare(old: Snapshot, new: Snapshot, stores: Collection[Location]) -> Iterator[DataFiles]:
    """What is lost of the old container's data, and what a persistent volume has kept."""
    for (kind, name), found in data_in(old, stores).items():
        by_mount_point: dict[str, list[AppFile]] = defaultdict(list)
        for file in found:
            by_mount_point[file.file.mount_point].append(file)
        for mount_point, files in by_mount_point.items():
            volume = files[0].volume
            if old.storage_at(mount_point) != new.storage_at(mount_point):
                is_store = any(store.name == name for store in stores)
                if lost := _lost(kind, files, old, new, is_store=is_store):
                    yield replace(
                        _described(kind, name, files),
                        lost=_count(lost),
                        is_made_anew=kind != DIRECTORY and any(file.path in new.files for file in lost),
                        lost_rows=sum(_lost_rows(file.path, old, new) for file in lost),
                    )
            # What is gone from the same volume, the application has removed itself.
            elif volume and volume.persistent and (kept := [file for file in files if file.path in new.files]):
                yield _described(kind, name, kept)


def _lost(kind: str, files: Sequence[AppFile], old: Snapshot, new: Snapshot, *, is_store: bool) -> list[AppFile]:
    """Of files whose storage the new container does not have at that place."""
    is_elsewhere = new.mounts(old.storage_at(files[0].file.mount_point))
    if kind == DIRECTORY:
        lost = [] if is_elsewhere else [file for file in files if _is_missing_or_shorter(file, new)]
        return lost if is_store or files[0].is_upload or _has_less(files[0].directory, old, new) else []
    if is_elsewhere:
        return [file for file in files if file.path in new.files]
    return [file for file in files if is_store or not _is_copied_at_start(file, old, new)]


def _is_missing_or_shorter(file: AppFile, new: Snapshot) -> bool:
    if file.path not in new.files:
        return True
    return not _is_of_the_start(file) and new.files[file.path].file.size_bytes < file.file.size_bytes / 2


def _has_less(directory: str, old: Snapshot, new: Snapshot) -> bool:
    """False where each container writes about the same, under names of its own."""

    def size_bytes(snapshot: Snapshot) -> int:
        return sum(file.file.size_bytes for file in snapshot.files.values() if file.directory == directory)

    return size_bytes(new) < size_bytes(old) / 2


def _is_copied_at_start(file: AppFile, old: Snapshot, new: Snapshot) -> bool:
    """Whether it is reference data that every pod gets and none changes. An empty table awaits writes."""
    if file.form is not FileForm.SQLITE or file.path not in new.files or not _is_of_the_start(file):
        return False
    if file.path not in old.rows:
        return file.file.size_bytes == new.files[file.path].file.size_bytes > _MAX_COUNTED_BYTES
    rows = old.rows[file.path]
    return bool(rows) and all(rows.values()) and rows == new.rows.get(file.path)


def _count(files: Sequence[AppFile]) -> int:
    return len({file.database or file.path for file in files})


def _described(kind: str, name: str, files: Sequence[AppFile]) -> DataFiles:
    first = files[0]
    return DataFiles(
        kind=kind,
        name=name,
        directory=name if kind == DIRECTORY else first.directory,
        container=first.container.name,
        mount_path=first.volume.path if first.volume else first.file.mount_point,
        volume=first.volume.volume if first.volume else "",
        volume_type=first.volume.kind if first.volume else "",
        files=_count(files),
    )


def _lost_rows(path: str, old: Snapshot, new: Snapshot) -> int:
    if path in new.files and path not in new.rows:
        return 0
    now = new.rows.get(path, {})
    return sum(max(0, rows - now.get(table, 0)) for table, rows in old.rows.get(path, {}).items())
