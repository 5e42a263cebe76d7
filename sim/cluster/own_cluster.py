"""A cluster that is started for one verification and removed after it; see :class:`.drilled.DrilledCluster`."""

from __future__ import annotations

import os
import secrets
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from typing import TYPE_CHECKING

from sim.cluster.api import CONFLICT
from sim.cluster.capabilities import ON_OWN_CLUSTER
from sim.cluster.drilled import KeptCluster, Provided, Undo, Work, is_stand_in
from sim.cluster.inspection.machine_share import Footprint, measure_footprint, running_containers, set_cpu_weight
from sim.cluster.lifecycle import ClusterSpec, Progress, open_cluster, resume_cluster, start_cluster
from sim.cluster.nodes.attempts import NodeAttempts
from sim.cluster.nodes.containers import Nodes
from sim.cluster.nodes.files import NodeFiles
from sim.cluster.nodes.images import NodeImages
from sim.cluster.nodes.pods import ControlGroup, NodePods
from sim.cluster.nodes.processes import NodeProcesses
from sim.cluster.nodes.volatile_disks import PodDisks
from sim.cluster.ports.published import published_endpoint
from sim.cluster.resources import NAMESPACES, PODS, Object, Resource, name_of
from sim.cluster.running import RunningCluster
from sim.cluster.shared.limits import PYTHON_IMAGE
from sim.engine import host
from sim.engine.connection import connect
from sim.engine.contention.meter import metering
from sim.engine.host_channels import Channel
from sim.engine.host_facts import HostLoad
from sim.engine.tunnel.sharing import why_tunnel_was_lost
from sim.errors import Refused, RigError
from sim.servers.endpoint import Endpoint
from sim.stacks.effects import Effect
from sim.stacks.saved import cluster_state, state
from sim.stacks.sweeping import sweep
from sim.support.contention import Meter

if TYPE_CHECKING:
    import docker

_HOME = "sim-verify"
_LOOK_INTERVAL_S = 5.0
_PURPOSE, _IN_USE = "verified-for", "verifying"
"""Files in the cluster's folder."""


@contextmanager
def own_cluster(
    topology: str,
    progress: Progress,
    *,
    keep: bool = False,
    purpose: str = "",
    reuse: bool = False,
    yields_cpu: bool = False,
    name: str = "",
) -> Iterator[OwnCluster]:
    """Starts a cluster, or opens a kept one.

    ``topology`` is the topology file's text. If this process is killed, the watchdog removes a new cluster. ``reuse``
    takes the one that was kept for the same ``purpose``, if there is one, and keeps it. It has no metrics-server: a
    verification applies no autoscaler. With a ``name`` it is that one, new or kept, and no ``reuse`` will take it.
    """
    client = connect()
    with ExitStack() as held:
        running = None
        if name and cluster_state.is_kept(name):
            held.enter_context(state.ownership(name))
            running = open_cluster(name)
            resume_cluster(client, running, progress)
        elif reuse and not name:
            running = _kept(client, purpose, progress, held)
        if running is None:
            spec = ClusterSpec(name or f"verify-{secrets.token_hex(3)}", topology, metrics=False, yields_cpu=yields_cpu)
            running = held.enter_context(start_cluster(client, spec, progress))
        running.api.apply(NAMESPACES, {"metadata": {"name": _HOME}})
        folder = running.cluster.folder
        cluster = OwnCluster(client, running, progress, stays=keep or running.keep or bool(name))
        (folder / _IN_USE).touch()
        cluster.guard()
        yield cluster
        if cluster.kept:
            for pod in running.api.items(PODS, _HOME):
                if not pod["metadata"].get("ownerReferences"):  # the relay stays, for the next run
                    running.api.delete(PODS, _HOME, name_of(pod), {"gracePeriodSeconds": 0})
            if not name:
                (folder / _PURPOSE).write_text(purpose, encoding="utf-8")
            mark_unused(running.cluster.id)
            running.keep |= keep


def was_left_in_use(cluster_id: str) -> bool:
    """Whether its last run did not get to its end, if none is under way. A drill's fault may then be left."""
    return (state.folder(cluster_id) / _IN_USE).exists()


def mark_unused(cluster_id: str) -> None:
    (state.folder(cluster_id) / _IN_USE).unlink(missing_ok=True)


def kept_for(purpose: str) -> str:
    """The newest cluster that was kept for it; empty without one.

    One that ``sim up PATH`` has taken over since has a developer's data, and is left alone.
    """
    clusters = (name for name in cluster_state.remembered() if not cluster_state.developed_in(name))
    files = (state.folder(name) / _PURPOSE for name in clusters)
    own = [file for file in files if file.is_file() and file.read_text(encoding="utf-8") == purpose]
    return max(own, key=lambda file: file.stat().st_mtime).parent.name if own else ""


def _kept(client: docker.DockerClient, purpose: str, progress: Progress, held: ExitStack) -> RunningCluster | None:
    """One whose last run was killed may still have a fault, and is removed."""
    name = kept_for(purpose)
    if not name:
        return None
    held.enter_context(state.ownership(name))
    if was_left_in_use(name):
        progress(f"removing the cluster {name}, whose last run was killed")
        sweep(client, name)
        return None
    progress(f"using the kept cluster {name}")
    running = open_cluster(name)
    resume_cluster(client, running, progress)
    return running


class OwnCluster:
    """A cluster that sim has started.

    It is removed as a whole, so nothing has to be undone, and everything may be done.
    """

    def __init__(
        self, client: docker.DockerClient, running: RunningCluster, progress: Progress, *, stays: bool = False
    ) -> None:
        self.api = running.api
        self.capabilities = ON_OWN_CLUSTER
        self.kept = KeptCluster(running.cluster.id, running.cluster.folder) if stays else None
        self.namespaces: Sequence[str] = ("",)
        self.home = _HOME
        self.probe_image = PYTHON_IMAGE
        self.left_out: Mapping[Work, str] = {}
        self._client = client
        self._running = running
        self._images = NodeImages(client, running.cluster, progress)
        self._pods = NodePods(client, running.cluster)
        self._needed_containers: set[str] = set()
        self._next_look_s = 0.0
        self._guarded_since_s = time.monotonic()

    def footprint(self) -> Footprint:
        """Measures what it takes of the machine. Raises RigError."""
        return measure_footprint(self._client, self._running)

    def stop_yielding_cpu(self) -> None:
        """Gives it the usual CPU weight. Raises RigError."""
        set_cpu_weight(self._client, self._running.cluster.id, yields=False)

    def guard(self) -> None:
        """From now on the verification stops if one of the cluster's containers does. Raises RigError."""
        self._guarded_since_s = time.monotonic()
        self._needed_containers = running_containers(self._client, self._running.cluster.id)

    def require_intact(self) -> None:
        """Checks that all nodes and the control plane still run. Raises RigError, since no workload is to blame."""
        if why := why_tunnel_was_lost(self._guarded_since_s):
            raise RigError(f"{why}.", next_step="sim doctor")
        if stopped := self._needed_containers - running_containers(self._client, self._running.cluster.id):
            raise RigError(f"sim's container {min(stopped)} has stopped.", next_step="sim doctor")
        self._next_look_s = time.monotonic() + _LOOK_INTERVAL_S

    def create(self, resource: Resource, new: Object) -> Object:
        """An earlier run may have left it on a kept cluster."""
        try:
            return self.api.create(resource, new)
        except Refused as error:
            if error.code != CONFLICT or not self.kept:
                raise
            return self.api.apply(resource, new)

    def user_in(self, namespace: str) -> int | None:  # noqa: ARG002 - any is admitted
        return None

    def image_for(self, reference: str) -> Provided | None:
        found = None if is_stand_in(reference) else self._images.find(reference)
        if found and (built := found.replacement):
            return Provided(
                fidelity=built.fidelity,
                software=built.software,
                version=built.version,
                reason=built.reason,
                content=found.manifest,
            )
        return Provided(content=found.manifest) if found else None

    def endpoint(self, address: str, port: int) -> Endpoint | None:
        return published_endpoint(self._client, self._running.cluster, address, port)

    def in_network(self, pod: Object, argv: Sequence[str], stdin: str = "") -> tuple[int, str]:
        return self._pods.namespaces(lambda _: pod).run(name_of(pod), argv, stdin)

    def open_in_network(self, pod: Object, module: str) -> Channel:
        return self._pods.namespaces(lambda _: pod).open_module(name_of(pod), module)

    def remember(self, undo: Undo) -> None:
        pass

    def forget(self, undo: Undo) -> None:
        pass

    def raise_if_stopped(self) -> None:
        if self._needed_containers and time.monotonic() > self._next_look_s:
            self.require_intact()

    def allows(self, effect: Effect, namespace: str) -> bool:  # noqa: ARG002 - any
        return True

    def permit(self, effect: Effect, namespace: str) -> None:
        pass

    def cleaning_up(self) -> AbstractContextManager[None]:
        return nullcontext()

    def kill(self, pod: Object, status: Object) -> None:
        self._pods.signal(pod, status, "SIGKILL", hold=False)

    def freeze(self, pod: Object, status: Object, *, frozen: bool) -> None:
        self._pods.freeze(pod, status, frozen=frozen)

    def host(self) -> HostLoad | None:
        return host.load(self._client)

    def metering(self) -> AbstractContextManager[Meter]:
        return metering(self._running.cluster.id, os.getpid(), origin_s=0.0, by_itself=True)

    def disks_of(self, pods: Sequence[Object], container: str) -> PodDisks:
        return PodDisks(self._client, self._running, pods, container)

    def cgroup_of(self, pod: Object, status: Object) -> ControlGroup:
        return self._pods.group(pod, status)

    def file_reader(self) -> NodeFiles:
        return NodeFiles(Nodes(self._client, self._running.cluster).output_of)

    def attempts(self) -> NodeAttempts:
        return NodeAttempts(Nodes(self._client, self._running.cluster), self.api, self._running.cluster.subnet)

    def process_reader(self) -> NodeProcesses:
        return NodeProcesses(Nodes(self._client, self._running.cluster).output_of)
