"""The events that tell what became of the files of an application whose containers were replaced."""

from __future__ import annotations

from dataclasses import dataclass

from sim.verify.events import operations as ops
from sim.verify.events.event import Event, Record

DATABASE, DIRECTORY, FILE = "database", "directory", "file"


@dataclass(frozen=True, kw_only=True)
class DataFiles(Record):
    """A database, a file or a directory that an old container had, and how many of its files the new one lacks.

    The ``volume`` is empty for the container's own file system. A database counts as one file.
    """

    kind: str
    name: str
    directory: str
    container: str
    mount_path: str
    volume: str
    volume_type: str
    files: int
    lost: int = 0
    is_made_anew: bool = False
    """The new container has another database or file under that path."""
    lost_rows: int = 0

    def __str__(self) -> str:
        return f"{self.kind} {self.name}"


@dataclass(frozen=True, kw_only=True)
class FilesCompared(Event):
    """After a turn of a drill. FAILED if the files could not be listed."""

    op = ops.FILES

    when: str
    """As in ``DrillFacts``."""
    listed_s: float
    """When the old containers' files were listed."""
    data: tuple[DataFiles, ...] = ()
    at_risk: tuple[DataFiles, ...] = ()
    """Its temporary volumes that are meant for data."""
    message: str = ""


@dataclass(frozen=True, kw_only=True)
class MountAfterUpgrade(Record):
    """A PVC that the old version had at ``path``."""

    path: str
    is_still_mounted: bool
    """The kernel shows the same directory of the same volume in a new container."""
    moved: str = ""
    """What the manifests predict, if they leave it behind."""
    is_replaced: bool = False
    """The new container has another volume in its place."""
    has_only_transient_files: bool = False


@dataclass(frozen=True, kw_only=True)
class FilesUpgraded(Event):
    """An application's PVCs and their files after the upgrade. FAILED if the files could not be listed."""

    op = ops.UPGRADED_FILES

    mounts: tuple[MountAfterUpgrade, ...] = ()
    data: tuple[DataFiles, ...] = ()
    message: str = ""
