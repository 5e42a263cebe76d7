"""The running containers of an application, and the volumes on which they can write."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime
from posixpath import basename

from sim.cluster.inspection.pod_status import container_statuses, has_ended, is_ending
from sim.cluster.inspection.written_files import LAYER, Listing, NodeContainer
from sim.cluster.nodes.pods import container_id
from sim.cluster.resources import Object, name_of, uid_of
from sim.manifests.discover.containers import ReferencedObjects, read_containers
from sim.manifests.discover.model import Workload
from sim.servers.discovered.container import Mount
from sim.verify.cluster.deployed import Deployed

_READY = ("Ready", "True")


@dataclass(frozen=True, slots=True)
class AppContainer:
    """One run of a container that is neither a recognised server nor a stand-in. ``mounts`` are its pod's own."""

    on_node: NodeContainer
    name: str
    pod: str
    pod_uid: str
    mounts: tuple[Mount, ...]
    up_since_epoch_s: float = field(compare=False)
    """When it became Ready, or else when it started."""

    def volume_at(self, mount_point: str, listing: Listing) -> Mount | None:
        """None for its writable layer, and for a VOLUME of its image, which ends with the container too."""
        exact = [mount for mount in self.mounts if mount.path == mount_point]
        # The kernel shows a mountPath without its symbolic links.
        moved = (mount for mount in self.mounts if mount.path not in listing.sources and mount_point != LAYER)
        return next(iter(exact or (mount for mount in moved if basename(mount.path) == basename(mount_point))), None)


@dataclass(frozen=True, slots=True)
class AppContainers:
    """Unless they ``are_all``, a pod or a container is missing, starts or ends."""

    running: tuple[AppContainer, ...]
    are_all: bool


def app_containers(platform: Deployed, workload: Workload) -> AppContainers:
    servers = {server.container.name for server in platform.servers_in(workload)}
    provided = platform.provided.get(workload.id, {})
    names = [
        container.name
        for container in workload.containers
        if not container.init and container.name not in servers and provided.get(container.name)
    ]
    if _is_node_agent(workload):
        names = []
    pods = [pod for pod in platform.view.pods(workload) if not has_ended(pod)]
    running = tuple(container for pod in pods if not is_ending(pod) for container in _running_in(pod, names))
    expected = len(names) * max(len(pods), platform.view.wanted(workload))
    return AppContainers(running, are_all=len(running) == expected)


def _is_node_agent(workload: Workload) -> bool:
    """Whether the files on its volumes are the node's, and those of other pods."""
    kinds = (mount.kind for container in workload.containers for mount in container.mounts)
    return workload.id.kind == "DaemonSet" and "hostPath" in kinds


def _running_in(pod: Object, names: list[str]) -> Iterator[AppContainer]:
    statuses = {name: status for name, status in container_statuses(pod).items() if "running" in status["state"]}
    conditions = pod["status"].get("conditions", ())
    ready_since = [each["lastTransitionTime"] for each in conditions if (each["type"], each["status"]) == _READY]
    for container in read_containers("", pod["spec"], (), None, ReferencedObjects({})):
        if container.name in names and (status := statuses.get(container.name)):
            times = (status["state"]["running"]["startedAt"], *ready_since)
            yield AppContainer(
                on_node=NodeContainer(pod["spec"]["nodeName"], container_id(status)),
                name=container.name,
                pod=name_of(pod),
                pod_uid=uid_of(pod),
                mounts=container.mounts,
                up_since_epoch_s=max(datetime.fromisoformat(time).timestamp() for time in times),
            )
