"""Lists the files in directories of sim's own nodes, and computes their digests. It changes nothing."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from sim.cluster.nodes.copies import NodeCopies

# A file may vanish while its container runs, which is no failure.
_LIST = r"""
for directory; do
  find "$directory" -xdev -type f -printf '%s %T@ %C@ %H\0%P\0' 2> /dev/null
done
true
"""
_DIGEST = 'md5sum --zero -- "$@" 2> /dev/null || true'
_PATHS_AT_ONCE = 500


@dataclass(frozen=True, slots=True)
class NodeFile:
    """A regular file. ``name`` is its path below the ``directory`` that was listed.

    ``changed_s`` is also moved by a copy that keeps ``modified_s``.
    """

    directory: str
    name: str
    size_bytes: int
    modified_s: float
    changed_s: float

    @property
    def path(self) -> str:
        return f"{self.directory}/{self.name}"


def list_files(nodes: NodeCopies, node: str, directories: Sequence[str]) -> list[NodeFile]:
    """Follows no link. Raises RigError."""
    fields = nodes.shell(node, _LIST, *directories).split("\0")[:-1] if directories else []
    files = []
    for status, name in zip(fields[::2], fields[1::2], strict=True):
        size_bytes, modified_s, changed_s, directory = status.split(" ", 3)
        files.append(NodeFile(directory, name, int(size_bytes), float(modified_s), float(changed_s)))
    return files


def digests_of(nodes: NodeCopies, node: str, paths: Sequence[str]) -> dict[str, str]:
    """By path, without the files that are gone. Raises RigError."""
    digests = {}
    for first in range(0, len(paths), _PATHS_AT_ONCE):
        for line in nodes.shell(node, _DIGEST, *paths[first : first + _PATHS_AT_ONCE]).split("\0")[:-1]:
            digest, _, path = line.partition("  ")
            digests[path] = digest
    return digests
