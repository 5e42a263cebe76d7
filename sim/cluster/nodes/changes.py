"""Finds what a test has done to directories on sim's own nodes, and deletes what it has added; see ``changes.pl``."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import chain

from sim.cluster.nodes.copies import NodeCopies, side_by_side
from sim.cluster.nodes.scripts import read_script

GONE = "is gone"
_LISTINGS = "/disks/.restart/listings"
_TASKS = "/run/containerd/io.containerd.runtime.v2.task/k8s.io"


@dataclass(frozen=True, slots=True)
class WatchedDirectory:
    """A directory whose listing is kept under ``name``. ``container_id``: that of the container whose root it is."""

    name: str
    node: str
    path: str
    container_id: str = ""


@dataclass(frozen=True, slots=True)
class FileChange:
    """``what`` has happened to ``path`` in the directory of that name, such as ``was deleted``, or :data:`GONE`."""

    name: str
    what: str
    path: str


def record_files(nodes: NodeCopies, directories: Sequence[WatchedDirectory]) -> list[FileChange]:
    """Returns those that are gone. Raises RigError."""
    return _run(nodes, "record", directories)


def delete_added_files(nodes: NodeCopies, directories: Sequence[WatchedDirectory]) -> list[FileChange]:
    """Returns each node's first change that this cannot undo. Raises RigError."""
    return _run(nodes, "undo", directories)


def _run(nodes: NodeCopies, verb: str, directories: Sequence[WatchedDirectory]) -> list[FileChange]:
    script = read_script("changes.pl")

    def run_on(node: str) -> list[FileChange]:
        arguments: list[str] = []
        for each in directories:
            if each.node == node:
                arguments += each.name, each.path, f"{_TASKS}/{each.container_id}" if each.container_id else ""
        output = nodes.shell(node, 'exec perl -e "$@"', script, verb, _LISTINGS, *arguments)
        return [FileChange(*line.split("\t")) for line in output.splitlines() if line.count("\t") == 2]

    return list(chain.from_iterable(side_by_side(run_on, {each.node for each in directories})))
