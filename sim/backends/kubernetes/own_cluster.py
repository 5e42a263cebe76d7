"""A cluster that is started for one verification and removed after it; see :class:`.drilled.DrilledCluster`."""

from __future__ import annotations

import secrets
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import TYPE_CHECKING

from sim.backends.containers import host
from sim.backends.containers.engine import connect
from sim.backends.control import HostLoad
from sim.backends.effects import Effect
from sim.backends.kubernetes.drilled import Provided, Undo, Work, is_stand_in
from sim.backends.kubernetes.lifecycle import ClusterSpec, Progress, start_cluster
from sim.backends.kubernetes.nodes.images import NodeImages
from sim.backends.kubernetes.nodes.pods import NodePods
from sim.backends.kubernetes.nodes.volatile_disks import PodDisks
from sim.backends.kubernetes.resources import NAMESPACES, Object, Resource, name_of
from sim.backends.kubernetes.running import RunningCluster
from sim.backends.kubernetes.shared.limits import PYTHON_IMAGE
from sim.servers.endpoint import Endpoint

if TYPE_CHECKING:
    import docker

_HOME = "sim-verify"


@contextmanager
def own_cluster(topology: str, progress: Progress, *, keep: bool = False) -> Iterator[OwnCluster]:
    """``topology`` is the topology file's text. If this process is killed, the watchdog removes the cluster."""
    client = connect()
    with start_cluster(client, ClusterSpec(f"verify-{secrets.token_hex(3)}", topology), progress) as running:
        running.api.create(NAMESPACES, {"metadata": {"name": _HOME}})
        yield OwnCluster(client, running, progress)
        if keep:
            running.api.delete(NAMESPACES, "", _HOME)
            running.keep = True
            progress(f"kept: sim cluster status --stack {running.cluster.id}")


class OwnCluster:
    """It is removed as a whole, so nothing has to be undone, and everything may be done."""

    def __init__(self, client: docker.DockerClient, running: RunningCluster, progress: Progress) -> None:
        self.api = running.api
        self.shared = False
        self.namespaces: Sequence[str] = ("",)
        self.home = _HOME
        self.probe_image = PYTHON_IMAGE
        self.left_out: Mapping[Work, str] = {}
        self._client = client
        self._running = running
        self._images = NodeImages(client, running.cluster, progress)
        self._pods = NodePods(client, running.cluster)

    def create(self, resource: Resource, new: Object) -> Object:
        return self.api.create(resource, new)

    def image_for(self, reference: str) -> Provided | None:
        found = None if is_stand_in(reference) else self._images.find(reference)
        if found and (built := found.replacement):
            return Provided(built.fidelity, built.software, built.version, built.reason)
        return Provided() if found else None

    def endpoint(self, address: str, port: int) -> Endpoint | None:
        return Endpoint(address, port)

    def in_network(self, pod: Object, argv: Sequence[str], stdin: str = "") -> tuple[int, str]:
        return self._pods.namespaces(lambda _: pod).run(name_of(pod), argv, stdin)

    def remember(self, undo: Undo) -> None:
        pass

    def forget(self, undo: Undo) -> None:
        pass

    def require_leave(self) -> None:
        pass

    def allows(self, effect: Effect, namespace: str) -> bool:  # noqa: ARG002 - any
        return True

    def permit(self, effect: Effect, namespace: str) -> None:
        pass

    def cleaning_up(self) -> AbstractContextManager[None]:
        return nullcontext()

    def freeze(self, pod: Object, status: Object, *, frozen: bool) -> None:
        self._pods.freeze(pod, status, frozen=frozen)

    def host(self) -> HostLoad | None:
        return host.load(self._client)

    def cpu_s(self, pod: Object) -> float:
        usage = self._pods.group(pod).usage() if pod["spec"].get("nodeName") else None
        return usage.cpu_s if usage else 0.0

    def disks_of(self, pods: Sequence[Object], container: str) -> PodDisks:
        """For a power loss of that container's PVCs."""
        return PodDisks(self._client, self._running, pods, container)
