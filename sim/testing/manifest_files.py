"""The part of the quick reset for files: it deletes those that a test has added, and says where that is not enough."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from pathlib import PurePosixPath
from urllib.parse import unquote

from sim.cluster.nodes.changes import GONE, FileChange, WatchedDirectory, delete_added_files, record_files
from sim.cluster.nodes.copies import LAYER, NodeCopies
from sim.develop.checkpoints.members import Member, sign_of_unknown_server
from sim.develop.checkpoints.survey import CopySource, Survey
from sim.develop.stack import ManifestStack

_OF_LOGS = frozenset({"log", "logs"})
_LONGEST_NAME = 240
"""Of a file. A directory's name ends with a digest."""


@dataclass(frozen=True, slots=True)
class Mount:
    """Where a container has a directory, or the ``sub_path`` of it."""

    member: Member
    container: str
    path: str
    sub_path: str = ""


@dataclass(frozen=True, slots=True)
class StackFiles:
    """All directories of the workloads, except those of the servers whose rows are reset. Raises SimError."""

    nodes: NodeCopies
    directories: list[WatchedDirectory]
    mounts: dict[str, list[Mount]]
    """By a directory's name. A PVC may have none."""

    @classmethod
    def find(cls, stack: ManifestStack, baseline: str, left_out: Collection[str]) -> StackFiles:
        found = stack.checkpoints.survey({*left_out, *stack.deployment.failures})
        with_client = {(str(server.workload.id), server.container.name) for _, server in stack.data.servers()}
        files = cls(found.pods.copies, [], {})
        for source in found.sources():
            mounts = list(_mounts_of(found, source))
            is_a_servers = any((each.member.workload_id, each.container) in with_client for each in mounts)
            is_an_operators = any(not each.member.plan_name for each in mounts)
            has_only_logs = mounts and not any(_OF_LOGS.isdisjoint(PurePosixPath(each.path).parts) for each in mounts)
            awaits_its_container = source.member and not source.container_id
            if not (is_a_servers or is_an_operators or has_only_logs or awaits_its_container):
                name = f"{baseline},{source.target.replace('/', ',')}"[-_LONGEST_NAME:]
                root_of = source.container_id if source.target == f"{source.directory}/{LAYER}" else ""
                files.directories.append(WatchedDirectory(name, source.node, source.path, root_of))
                files.mounts[name] = mounts
        return files

    def record(self) -> list[FileChange]:
        return record_files(self.nodes, self.directories)

    def delete_added(self) -> list[FileChange]:
        return delete_added_files(self.nodes, self.directories)

    def owner_of(self, name: str) -> str:
        return next((mount.member.plan_name for mount in self.mounts[name]), "a PVC")

    def describe(self, change: FileChange) -> str:
        if change.what == GONE:
            return f"{self.owner_of(change.name)} has restarted."
        path = PurePosixPath(change.path)
        for mount in self.mounts[change.name]:
            if path.is_relative_to(mount.sub_path):
                return f"{mount.path / path.relative_to(mount.sub_path)} of {mount.member.plan_name} {change.what}."
        return f"{path} on a volume of {self.owner_of(change.name)} {change.what}."


def _mounts_of(found: Survey, source: CopySource) -> Iterator[Mount]:
    if source.member:
        part = source.target.rpartition("/")[2]
        yield Mount(source.member, source.container, "/" if part == LAYER else unquote(part))
        return
    for member in found.pods.members:
        names = {name for name, volume in found.mounted[member.name].items() if volume.directory == source.directory}
        for container, mount in member.mounts():
            if mount["name"] in names:
                yield Mount(member, container["name"], mount["mountPath"], mount.get("subPath", ""))


def servers_without_client(stack: ManifestStack, left_out: Collection[str]) -> list[str]:
    """Names those of which sim cannot tell what a test has done: they may have it in memory alone."""
    never_reset, names = {*left_out, *stack.deployment.failures}, []
    for name, workload in stack.workloads.by_name.items():
        is_reset = not workload.runs_to_completion and str(workload.id) not in never_reset
        if is_reset and sign_of_unknown_server(stack.workloads, workload):
            names.append(name)
    return names
