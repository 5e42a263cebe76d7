"""Finds what a checkpoint is about on the cluster as it is now."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from sim.clock import SystemClock
from sim.cluster.nodes.copies import CHECKPOINTS, LONGEST_COPY_S, NodeCopies, VolumeReplacement, side_by_side
from sim.cluster.nodes.pods import NodePods
from sim.cluster.resources import CLAIMS, PODS, VOLUMES, Object
from sim.cluster.running import RunningCluster
from sim.develop.checkpoints.members import (
    Member,
    Volume,
    claims_of,
    member_name,
    members_of,
    mounted_paths,
    unheld_mounts,
    volumes_of,
)
from sim.develop.checkpoints.pods import HeldPods, by_node
from sim.develop.control import WorkloadControl
from sim.develop.workloads import Workloads
from sim.errors import BadInput, RigError
from sim.stacks.saved.checkpoints import Checkpoint
from sim.support.waiting import poll

_PODS_TIMEOUT_S = 30.0
_NEVER_S = 2**32
"""In place of a time that release 0.7.0 has not recorded: no file is newer."""
_SPARE_BYTES = 256 * 2**20
"""Of the disk, for the servers."""


@dataclass(frozen=True, slots=True)
class CopySource:
    """What is copied to ``target``, which is ``directory`` of a checkpoint or inside it."""

    directory: str
    target: str
    node: str
    path: str
    member: Member | None = None
    """Whose container ends with it, if it is no volume."""
    container: str = ""
    container_id: str = ""
    """Empty if none runs, and the files wait for the next one."""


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

    def without_lasting_volumes(self) -> Survey:
        return replace(self, volumes=[volume for volume in self.volumes if volume.is_empty_dir])

    def writing_to(self, sources: Iterable[CopySource]) -> Survey:
        """Returns it with only the members that can change those."""
        directories = {source.directory for source in sources}
        writers = []
        for member in self.pods.members:
            own = [volume.directory for volume in self.mounted[member.name].values()]
            if directories.intersection([*own, *map(member.directory_of, member.lasting_containers)]):
                writers.append(member)
        return replace(self, pods=replace(self.pods, members=writers))

    def peer_addresses(self, pods: Mapping[str, Object] | None = None) -> set[str]:
        """Those of the servers and their companions, such as Sentinels. ``pods``: newer ones, by their UIDs."""
        peers = (member for member in self.pods.members if member.servers or (member.is_server and not member.has_data))
        addresses = ((pods or {}).get(member.uid, member.pod)["status"].get("podIP") for member in peers)
        return set(filter(None, addresses))

    def tolerated_freeze_s(self) -> int:
        """For how long no liveness probe ends a frozen container. The kernel answers for it to one that only dials."""
        probes = (probe for member in self.pods.members for probe in member.probes("livenessProbe"))
        times_s = ((each["failureThreshold"] - 1) * each["periodSeconds"] for each in probes if "tcpSocket" not in each)
        return min(times_s, default=LONGEST_COPY_S)

    def unheld_volumes(self) -> Iterator[str]:
        for member in self.pods.members:
            if member.plan_name and (paths := unheld_mounts(member, self.mounted[member.name])):
                yield f"A checkpoint does not hold {', '.join(paths)} of {member.plan_name}, which belongs to its node."

    def node_of(self, volume: Volume) -> str:
        return volume.node or self.pods.copies.nodes[0]

    def sources(self) -> list[CopySource]:
        sources = [CopySource(each.directory, each.directory, self.node_of(each), each.path) for each in self.volumes]
        members = [member for member in self.pods.members if member.restarts]
        running = {(member.uid, container.name): container for member, container in self.pods.containers(members)}
        waiting: dict[str, dict[str, str]] = {}
        for member in members:
            for name in member.lasting_containers:
                directory = member.directory_of(name)
                if container := running.get((member.uid, name)):
                    for part, path in container.directories.items():
                        target = f"{directory}/{part}"
                        sources.append(CopySource(directory, target, member.node, path, member, name, container.id))
                    continue
                waiting = waiting or self._waiting()
                if path := waiting[member.node].get(member.key_of(name), ""):
                    sources.append(CopySource(directory, directory, member.node, path, member, name))
        return sources

    def after_shutdown(self, sources: Iterable[CopySource]) -> list[CopySource]:
        """Returns where those are once their containers have been shut down. Raises RigError if one is nowhere."""
        waiting, moved = self._waiting(), {}
        for source in sources:
            if source.member is None:
                moved[source.directory] = source
            elif path := waiting[source.node].get(source.member.key_of(source.container)):
                moved[source.directory] = replace(source, target=source.directory, path=path, container_id="")
            else:
                raise RigError(f"{source.member.name} has ended before it was shut down.", next_step="try it again")
        return list(moved.values())

    def _waiting(self) -> dict[str, dict[str, str]]:
        nodes = self.pods.copies.nodes
        return dict(zip(nodes, side_by_side(self.pods.restarts.waiting, nodes), strict=True))

    def size_bytes(self, sources: Iterable[CopySource]) -> int:
        paths = by_node((source.node, source.path) for source in sources)
        return sum(side_by_side(lambda node: self.pods.copies.measure(node, paths[node])[0], paths))

    def require_room(self, size_bytes: int) -> None:
        """Raises BadInput."""
        _, free_bytes = self.pods.copies.measure(self.pods.copies.nodes[0], ())
        if size_bytes + _SPARE_BYTES > free_bytes:
            raise BadInput(
                "The engine's disk has no room for a copy of the stack's data. Nothing was stopped.",
                evidence=f"it needs {(size_bytes + _SPARE_BYTES) >> 20:,} MiB, and {free_bytes >> 20:,} MiB are free",
                next_step="docker system df, and free some space",
            )

    def replacements(
        self, checkpoint: Checkpoint, emptied: Collection[str]
    ) -> Iterator[tuple[Volume, VolumeReplacement]]:
        """The servers of the ``emptied`` workloads get no copy, and keep what their init containers have prepared."""
        members = (member for member in self.pods.members if member.workload_id in emptied)
        to_empty = [volume for member in members for volume in self.mounted[member.name].values()]
        for volume in self.volumes:
            member, copy = volume.member, f"{CHECKPOINTS}/{checkpoint.id}/{volume.directory}"
            if volume in to_empty:
                if not volume.is_prepared:
                    yield volume, VolumeReplacement("", volume.path)
            elif volume.directory not in checkpoint.directories:
                continue
            elif volume.is_prepared and member and checkpoint.pods.get(member.name) != member.uid:
                prepared_at_s = checkpoint.initialized_at_s.get(member.name, _NEVER_S), member.initialized_at_s
                yield volume, VolumeReplacement(copy, volume.path, prepared_at_s)
            else:
                yield volume, VolumeReplacement(copy, volume.path)

    def absent_pods(self, checkpoint: Checkpoint, workloads: Workloads) -> list[str]:
        """Returns those that the checkpoint holds, and that the stack lacks although it wants them."""
        present = {member.name for member in self.pods.members}
        wanted = (member_name(each, number) for each in workloads.by_name.values() for number in range(each.replicas))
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
            paths += mounted_paths(member, {name: each.path for name, each in self.mounted[member.name].items()})
        return paths


def survey(
    running: RunningCluster, workloads: Workloads, control: WorkloadControl, left_out: Collection[str], notes: list[str]
) -> Survey:
    """Without the workloads that are ``left_out``, and their volumes. Waits for pods that are just being replaced."""

    def are_placed() -> bool:
        named = control.pods.all()
        return all(name in named and named[name]["spec"].get("nodeName") for name in control.lasting)

    poll(are_placed, SystemClock(), deadline_s=_PODS_TIMEOUT_S)
    copies = NodeCopies(control.client, running.cluster)
    members = members_of(workloads, control.pods.all(), running.api.items(PODS))
    members = [member for member in members if member.node in copies.nodes]
    claims, mounted = claims_of(running.api.items(CLAIMS), running.api.items(VOLUMES), members), {}
    for member in members:
        servers = workloads.servers_in(member.workload) if member.workload else ()
        mounted[member.name] = volumes_of(member, claims, [server.data_path for server in servers])
    volumes = {(each.node, each.path): each for each in claims.values()}
    for volume in (each for own in mounted.values() for each in own.values() if each.member):
        volumes.pop(("", volume.path), None)  # an ephemeral PVC goes by its pod
        volumes.setdefault((volume.node, volume.path), volume)
    pods = HeldPods(members, copies, NodePods(control.client, running.cluster), control, notes)
    return Survey(pods, list(volumes.values()), mounted).without(left_out)
