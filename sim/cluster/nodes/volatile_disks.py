"""A power loss for the PVCs of some pods; see :class:`sim.stacks.power_loss.VolatileDisks`.

A disk is mounted over the kubelet's directory of the volume just while the container restarts. The pod stays.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.clock import SystemClock
from sim.cluster.nodes.containers import KUBELET_FOLDER, Nodes
from sim.cluster.nodes.pods import NodePods
from sim.cluster.nodes.system_objects import DRIVER
from sim.cluster.resources import CLAIMS, VOLUMES, Object, name_of, namespace_of, uid_of
from sim.cluster.running import RunningCluster
from sim.errors import RigError
from sim.stacks.loop_disks.disk import LoopDisk, Volume, at_once, cut_power, restore_volumes
from sim.stacks.power_loss import Canary, NoDiskError
from sim.support.waiting import wait_until

if TYPE_CHECKING:
    import docker

_ENDS_S = 60.0


@dataclass(frozen=True, slots=True)
class _Mounted:
    """A PersistentVolume that the container of ``pod`` has at ``path``."""

    pod: Object
    volume: str
    directory: str
    path: str


class PodDisks:
    def __init__(
        self, client: docker.DockerClient, running: RunningCluster, pods: Sequence[Object], container: str
    ) -> None:
        self._client, self._running, self._container = client, running, container
        self._nodes, self._node_pods = Nodes(client, running.cluster), NodePods(client, running.cluster)
        self._pods = pods
        self._disks: list[LoopDisk] = []
        self._covers: dict[LoopDisk, str] = {}

    def move_onto_disks(self) -> None:
        """Restarts the containers on the disks. Raises NoDiskError before it has touched a pod."""
        if not self._pods:
            raise RigError("It had no ready pod.")
        mounted = [mount for pod in self._pods for mount in self._mounted(pod)]
        if {uid_of(mount.pod) for mount in mounted} != set(map(uid_of, self._pods)):
            raise NoDiskError("its data is not on a PVC of the default StorageClass")
        if len({mount.volume for mount in mounted}) < len(mounted):
            raise NoDiskError("its pods share a PVC")
        at_once(self._create, mounted)
        at_once(lambda disk: disk.ask("cover", at=self._covers[disk]), self._disks)
        at_once(self._stop, self._pods)
        at_once(lambda disk: disk.ask("fill"), self._disks)
        at_once(lambda disk: disk.ask("keep_a_copy"), self._disks)
        self._release()

    def _mounted(self, pod: Object) -> Iterator[_Mounted]:
        api, spec = self._running.api, pod["spec"]
        own = next(
            container
            for container in _containers(spec, "containers", "initContainers")
            if container["name"] == self._container
        )
        mounts = reversed(own.get("volumeMounts", ()))
        paths = {mount["name"]: mount["mountPath"] for mount in mounts if not mount.get("readOnly")}
        for declared in spec.get("volumes", ()):
            if declared["name"] in paths and "persistentVolumeClaim" in declared:
                claim = api.get(CLAIMS, namespace_of(pod), declared["persistentVolumeClaim"]["claimName"]) or {}
                volume = api.get(VOLUMES, "", claim.get("spec", {}).get("volumeName") or "-")
                if volume and (csi := volume["spec"].get("csi", {})).get("driver") == DRIVER:
                    yield _Mounted(pod, name_of(volume), csi["volumeHandle"], paths[declared["name"]])

    def _create(self, mounted: _Mounted) -> None:
        cluster = self._running.cluster
        node = self._nodes.container(mounted.pod["spec"]["nodeName"])
        volume = Volume(self._nodes.volume("disks"), mounted.path, mounted.directory, node)
        disk = LoopDisk.create(self._client, cluster.tools_image, cluster.labels(), volume)
        self._disks.append(disk)
        volumes = f"{KUBELET_FOLDER}/pods/{uid_of(mounted.pod)}/volumes/kubernetes.io~csi"
        self._covers[disk] = f"{volumes}/{mounted.volume}/mount"

    def _status(self, pod: Object) -> Object:
        statuses = _containers(pod["status"], "containerStatuses", "initContainerStatuses")
        return next(status for status in statuses if status["name"] == self._container)

    def _stop(self, pod: Object) -> None:
        """Stops its container by SIGKILL, which loses nothing that it has written."""
        self._node_pods.signal(pod, self._status(pod), "SIGKILL", hold=True)
        group = self._node_pods.group(pod, self._status(pod))
        wait_until(
            lambda: "it still has a process" if group.pid() else None,
            f"the container of {name_of(pod)} has ended",
            SystemClock(),
            deadline_s=_ENDS_S,
            poll_s=0.02,
        )

    def _release(self) -> None:
        at_once(lambda pod: self._node_pods.release(pod, self._status(pod)), self._pods)

    def sync(self) -> None:
        at_once(lambda disk: disk.ask("uncover"), self._disks)
        at_once(lambda disk: disk.ask("sync"), self._disks)

    def cut(self, now_s: Callable[[], float]) -> float:
        at_once(lambda pod: self._node_pods.hold(pod, self._status(pod)), self._pods)
        return cut_power(self._disks, now_s)

    def restore(self) -> Canary:
        canary = restore_volumes(self._disks)
        self._release()
        return canary

    def roll_back(self, pods: Sequence[Object]) -> None:
        """Restores the old files, for a server that does not start on what it was left with.

        ``pods``: the same, as they are now.
        """
        for pod in pods:
            with suppress(RigError):  # it has crashed already, and is held all the same
                self._stop(pod)
        at_once(lambda disk: disk.ask("roll_back"), self._disks)
        self._release()

    def close(self) -> None:
        disks, self._disks = self._disks, []
        at_once(LoopDisk.close, disks)
        if disks:
            with suppress(RigError):  # a hold ends by itself
                self._release()


def _containers(of: Object, *keys: str) -> Iterator[Object]:
    return (container for key in keys for container in of.get(key, ()))
