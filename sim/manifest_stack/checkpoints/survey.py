"""Finds what a checkpoint is about on the cluster as it is now."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from sim.backends.containers.saved.checkpoints import Checkpoint
from sim.backends.kubernetes.nodes.copies import CHECKPOINTS, STOPPED, NodeCopies
from sim.backends.kubernetes.nodes.pods import NodePods
from sim.backends.kubernetes.resources import CLAIMS, PODS
from sim.backends.kubernetes.running import RunningCluster
from sim.clock import SystemClock
from sim.errors import BadInput
from sim.manifest_stack.checkpoints.members import (
    Member,
    Volume,
    claims_of,
    member_name,
    members_of,
    mounted_paths,
    volumes_of,
)
from sim.manifest_stack.checkpoints.pods import HeldPods, by_node
from sim.manifest_stack.control import WorkloadControl
from sim.manifest_stack.workloads import Workloads
from sim.support.waiting import poll

_PODS_TIMEOUT_S = 30.0
_SPARE_BYTES = 256 * 2**20
"""Of the disk, for the servers."""


@dataclass(frozen=True, slots=True)
class Source:
    """What is copied to ``target``, which is ``directory`` of a checkpoint or inside it."""

    directory: str
    target: str
    node: str
    path: str
    member: Member | None = None
    """Whose container ends with it, if it is no volume."""

    def moved(self) -> Source:
        """Returns it as it is once that container has been shut down."""
        return replace(self, path=f"{STOPPED}/{self.target}")


@dataclass(frozen=True, slots=True)
class Survey:
    """``volumes``: also the PVCs that no pod has. ``mounted``: by member, its volumes by their names in the pod."""

    pods: HeldPods
    volumes: Sequence[Volume]
    mounted: Mapping[str, Mapping[str, Volume]]

    @property
    def servers(self) -> list[Member]:
        return [member for member in self.pods.members if member.is_server]

    @property
    def applications(self) -> list[Member]:
        return [member for member in self.pods.members if not member.is_server]

    def without(self, workloads: Collection[str]) -> Survey:
        """Returns it without their pods and their volumes."""
        spared = [member for member in self.pods.members if member.workload_id in workloads]
        paths = {volume.path for member in spared for volume in self.mounted[member.name].values()}
        pods = replace(self.pods, members=[member for member in self.pods.members if member not in spared])
        return Survey(pods, [volume for volume in self.volumes if volume.path not in paths], self.mounted)

    def of_these(self, sources: Iterable[Source]) -> list[Source]:
        """Returns those that belong to its members or its volumes."""
        directories = {volume.directory for volume in self.volumes}
        return [source for source in sources if source.directory in directories or source.member in self.pods.members]

    def node_of(self, volume: Volume) -> str:
        return volume.node or self.pods.copies.nodes[0]

    def sources(self) -> list[Source]:
        sources = [Source(each.directory, each.directory, self.node_of(each), each.path) for each in self.volumes]
        for member, container in self.pods.containers([member for member in self.pods.members if member.restarts]):
            if container.name in member.lasting_containers:
                directory = member.directory_of(container.name)
                for name, path in container.directories.items():
                    sources.append(Source(directory, f"{directory}/{name}", member.node, path, member))
        return sources

    def size_bytes(self, sources: Iterable[Source]) -> int:
        paths = by_node((source.node, source.path) for source in sources)
        return sum(self.pods.copies.measure(node, paths[node])[0] for node in paths)

    def require_room(self, size_bytes: int) -> None:
        """Raises BadInput."""
        _, free_bytes = self.pods.copies.measure(self.pods.copies.nodes[0], ())
        if size_bytes + _SPARE_BYTES > free_bytes:
            raise BadInput(
                "The engine's disk has no room for a copy of the stack's data. Nothing was stopped.",
                evidence=f"it needs {(size_bytes + _SPARE_BYTES) >> 20:,} MiB, and {free_bytes >> 20:,} MiB are free",
                next_step="docker system df, and free some space",
            )

    def replacements(self, checkpoint: Checkpoint, emptied: Collection[str]) -> Iterator[tuple[str, tuple[str, str]]]:
        """Yields nodes, each with a copy and its volume. The servers of the ``emptied`` workloads get no copy."""
        members = (member for member in self.pods.members if member.workload_id in emptied)
        to_empty = [volume for member in members for volume in self.mounted[member.name].values()]
        for volume in self.volumes:
            member = volume.member
            if volume.is_prepared and member and (volume in to_empty or checkpoint.pods.get(member.name) != member.uid):
                continue
            if volume in to_empty:
                yield self.node_of(volume), ("", volume.path)
            elif volume.directory in checkpoint.directories:
                yield self.node_of(volume), (f"{CHECKPOINTS}/{checkpoint.id}/{volume.directory}", volume.path)

    def absent_servers(self, checkpoint: Checkpoint, workloads: Workloads) -> list[str]:
        """Returns those that the checkpoint holds, and that lack a pod although the stack wants one."""
        present = {member.name for member in self.pods.members}
        stateful = (each for each in workloads.by_name.values() if workloads.servers_in(each))
        wanted = (member_name(each, number) for each in stateful for number in range(each.replicas))
        return [
            name
            for name in wanted
            if name in checkpoint.pods.keys() - present and name.rpartition(" ")[0] not in checkpoint.left_out
        ]

    def absent_pvcs(self, checkpoint: Checkpoint) -> list[str]:
        absent = sorted(checkpoint.directories - {volume.directory for volume in self.volumes})
        return [f"PVC {'/'.join(name.split(',')[1:3])}" for name in absent if name.startswith("pvc,")]

    def mounted_paths(self) -> list[str]:
        paths: list[str] = []
        for member in self.pods.members:
            paths += mounted_paths(member, {name: each.path for name, each in self.mounted[member.name].items()}, {})
        return paths


def survey(
    running: RunningCluster, workloads: Workloads, control: WorkloadControl, left_out: Collection[str], notes: list[str]
) -> Survey:
    """Without the workloads that are ``left_out``, and their volumes. Waits for pods that are just being replaced."""

    def are_placed() -> bool:
        named = control.pods.all()
        return all(name in named and named[name]["spec"].get("nodeName") for name in control.lasting)

    poll(are_placed, SystemClock(), deadline_s=_PODS_TIMEOUT_S)
    copies, claims = NodeCopies(control.client, running.cluster), claims_of(running.api.items(CLAIMS))
    members = members_of(workloads, control.pods.all(), running.api.items(PODS))
    members = [member for member in members if member.node in copies.nodes]
    mounted = {}
    for member in members:
        servers = workloads.servers_in(member.workload) if member.workload else ()
        mounted[member.name] = volumes_of(member, claims, [server.data_path for server in servers])
    volumes = {(each.node, each.path): each for each in claims.values()}
    for volume in (each for own in mounted.values() for each in own.values() if each.member):
        volumes.pop(("", volume.path), None)  # an ephemeral PVC goes by its pod
        volumes.setdefault((volume.node, volume.path), volume)
    pods = HeldPods(members, copies, NodePods(control.client, running.cluster), control, notes)
    return Survey(pods, list(volumes.values()), mounted).without(left_out)
