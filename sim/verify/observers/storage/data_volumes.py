"""Finds an application's temporary volumes that are meant for data, even if nothing has been written to them. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterator
from posixpath import basename, dirname

from sim.manifests.discover.model import Workload
from sim.servers.discovered.container import Container, Mount, text_of
from sim.servers.discovered.usage import LocationRole
from sim.support.plain import at, entries
from sim.verify.events.files import DIRECTORY, DataFiles
from sim.verify.observers.storage.file_kinds import is_transient_name, is_within, names_data
from sim.verify.observers.storage.file_snapshots import Snapshot


def temporary_data_volumes(workload: Workload, snapshot: Snapshot) -> Iterator[DataFiles]:
    """Yields the container's emptyDir and ephemeral volumes that are named for data, and show no other purpose."""
    container = next(container for container in workload.containers if container.name == snapshot.container.name)
    for mount in container.mounts:
        if not _is_declared_for_data(mount, container, workload):
            continue
        files = [file for file in snapshot.files.values() if file.volume and file.volume.path == mount.path]
        sharing = [other for other in workload.containers if other is not container and _mounts(other, mount.volume)]
        # An init container that has left it empty has only set its owner.
        is_handed_over = any(files or not other.init for other in sharing)
        is_scratch = bool(files) and all(file.role is LocationRole.TRANSIENT for file in files)
        has_database = any(file.database for file in files)  # which is compared with the next pod's
        if not (is_handed_over or is_scratch or has_database):
            yield DataFiles(
                kind=DIRECTORY,
                name=mount.path,
                directory=mount.path,
                container=container.name,
                mount_path=mount.path,
                volume=mount.volume,
                volume_type=mount.kind,
                files=len(files),
            )


def _is_declared_for_data(mount: Mount, container: Container, workload: Workload) -> bool:
    if mount.kind not in {"emptyDir", "ephemeral"} or container.is_read_only(mount):
        return False
    volumes = (volume for volume in entries(workload.spec.get("volumes")) if at(volume, "name") == mount.volume)
    if any(at(volume, "emptyDir", "medium") for volume in volumes):
        return False
    if is_transient_name(f"{mount.path}/") or is_transient_name(mount.volume):
        return False
    settings = list(_settings_within(mount.path, container))
    if settings and all(map(is_transient_name, settings)):
        return False
    return dirname(mount.path) == "/var/lib" or any(map(names_data, (basename(mount.path), mount.volume, *settings)))


def _settings_within(directory: str, container: Container) -> Iterator[str]:
    """The variables and options that name a path in the directory, each with that path."""
    settings = [(name, text_of(value).rpartition("://")[2]) for name, value in container.variables.items()]
    settings += re.findall(r"--?([\w.-]+)[= ](?:unix:(?://)?)?(/\S+)", container.command_line)
    return (f"{name} {path}" for name, path in settings if is_within(path, directory))


def _mounts(container: Container, volume: str) -> bool:
    return any(mount.volume == volume for mount in container.mounts)
