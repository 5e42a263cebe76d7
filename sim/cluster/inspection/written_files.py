"""The files that running containers have written, as sim's own nodes see them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

LAYER = "/"
"""The mount point of a container's writable layer."""


@dataclass(frozen=True, slots=True)
class NodeContainer:
    """One run of a container. ``id`` is the runtime's."""

    node: str
    id: str


@dataclass(frozen=True, slots=True)
class WrittenFile:
    """A regular file. ``inode``, with its device, is the same wherever it is mounted. ``head``: its first bytes."""

    path: str
    mount_point: str
    inode: str
    size_bytes: int
    changed_epoch_s: int
    head: bytes = field(repr=False)


@dataclass(slots=True)
class Listing:
    """The files that one container has written.

    ``sources``: for each writable mount point, the device and the directory that are mounted there.
    """

    sources: dict[str, str] = field(default_factory=dict)
    files: list[WrittenFile] = field(default_factory=list)
    is_complete: bool = False


class FileReader(Protocol):
    """Lists and reads a container's files.

    It changes nothing, and follows no link out of a container. Raises RigError.
    """

    def list_files(
        self, containers: Sequence[NodeContainer], under: Sequence[str], timeout_s: float
    ) -> Mapping[NodeContainer, Listing]:
        """The files at or below these paths, in each container's writable layer and its writable volumes."""
        ...

    def read_files(
        self, paths: Mapping[NodeContainer, Sequence[str]], max_bytes: int, timeout_s: float
    ) -> Mapping[NodeContainer, Mapping[str, bytes]]:
        """Returns each file as it was at one moment, with the ``-wal`` and ``-journal`` that it had then.

        One that is gone, is longer than ``max_bytes`` or keeps changing is left out.
        """
        ...
