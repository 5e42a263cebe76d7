"""The part of the quick reset for files: it deletes those that a test has added, and says where that is not enough."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from pathlib import PurePosixPath
from urllib.parse import unquote

from sim.backends.kubernetes.nodes.changes import GONE, Change, Watched, delete_added_files, record_files
from sim.backends.kubernetes.nodes.copies import LAYER, NodeCopies
from sim.manifest_stack.checkpoints.members import Member, sign_of_unknown_server
from sim.manifest_stack.checkpoints.survey import Source, Survey
from sim.manifest_stack.stack import ManifestStack

_OF_LOGS = frozenset({"log", "logs"})


@dataclass(frozen=True, slots=True)
class StackFiles:
    """All directories of the workloads, except those of the servers whose rows are reset. Raises SimError."""

    nodes: NodeCopies
    directories: list[Watched]
    places: dict[str, tuple[str, str]]
    """By a directory's name, its pod and where that has it."""

    @classmethod
    def find(cls, stack: ManifestStack, baseline: str, left_out: Collection[str]) -> StackFiles:
        found = stack.checkpoints.survey({*left_out, *stack.deployment.failures})
        with_client = {(str(server.workload.id), server.container.name) for _, server in stack.data.servers()}
        files = cls(found.pods.copies, [], {})
        for source in found.sources():
            users = list(_users(found, source))
            is_a_servers = any((member.workload_id, container) in with_client for member, container, _ in users)
            # What waits for a container that does not run has not changed. Operators' pods are no workloads.
            if (
                is_a_servers
                or (source.member and not source.container_id)
                or any(not each.plan_name for each, *_ in users)
            ):
                continue
            pod, point = next(((member.plan_name, point) for member, _, point in users), ("a PVC", "/"))
            if _OF_LOGS.isdisjoint(PurePosixPath(point).parts):
                name = f"{baseline},{source.target.replace('/', ',')}"[-240:]
                is_a_root = source.target == f"{source.directory}/{LAYER}"
                files.directories.append(
                    Watched(name, source.node, source.path, source.container_id if is_a_root else "")
                )
                files.places[name] = pod, point
        return files

    def record(self) -> list[Change]:
        return record_files(self.nodes, self.directories)

    def delete_added(self) -> list[Change]:
        return delete_added_files(self.nodes, self.directories)

    def describe(self, change: Change) -> str:
        pod, point = self.places[change.name]
        if change.what == GONE:
            return f"{pod} has restarted."
        return f"{PurePosixPath(point, change.path)} of {pod} {change.what}."


def _users(found: Survey, source: Source) -> Iterator[tuple[Member, str, str]]:
    """Yields each pod and container that has it, with the path there."""
    if source.member:
        part = source.target.rpartition("/")[2]
        yield source.member, source.container, "/" if part == LAYER else unquote(part)
        return
    for member in found.pods.members:
        names = {name for name, volume in found.mounted[member.name].items() if volume.directory == source.directory}
        for container, mount in member.mounts():
            if mount["name"] in names:
                yield member, container["name"], mount["mountPath"].removesuffix(mount.get("subPath", ""))


def servers_without_client(stack: ManifestStack, left_out: Collection[str]) -> list[str]:
    """Names those of which sim cannot tell what a test has done: they may have it in memory alone."""
    never_reset, names = {*left_out, *stack.deployment.failures}, []
    for name, workload in stack.workloads.by_name.items():
        is_reset = not workload.runs_to_completion and str(workload.id) not in never_reset
        if is_reset and sign_of_unknown_server(stack.workloads, workload):
            names.append(name)
    return names
