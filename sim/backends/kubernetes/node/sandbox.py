"""What a pod has before its first container starts: volumes, an address, a pause container and its network."""

from __future__ import annotations

from sim.backends.kubernetes import naming
from sim.backends.kubernetes.node.container_options import ADDRESS, pause_options
from sim.backends.kubernetes.node.host_access import substitutes
from sim.backends.kubernetes.node.pod_spec import uid_of
from sim.backends.kubernetes.node.shared import Shared
from sim.backends.kubernetes.node.volumes import PodVolumes
from sim.backends.kubernetes.resources import Object
from sim.errors import RigError


class Sandbox:
    """``pause_id`` is empty unless the pause container runs."""

    def __init__(self, shared: Shared, pod: Object) -> None:
        self._shared = shared
        self.volumes = PodVolumes(shared, pod)
        self.address: str = pod.get("status", {}).get("podIP", "")
        self.pause_id = ""
        self.is_ready = False
        self._pause = ""
        self._is_attached = False

    def observe(self, pause: Object | None) -> None:
        """Takes the engine's description of the pause container."""
        self._pause = pause["Id"] if pause else ""
        self.pause_id = self._pause if pause and pause["State"]["Running"] else ""
        if pause and self.pause_id:
            self.address = pause["Config"]["Labels"][ADDRESS]
        else:
            self.is_ready = False

    def set_up(self, pod: Object, *, in_use: bool) -> None:
        """Raises CannotStartError or another SimError. ``in_use``: an earlier agent has started containers in it."""
        shared = self._shared
        if not in_use:
            self.volumes.refresh(pod)
        if not self.pause_id:
            self.stop(pod)
        mounts = self.volumes.attach(pod)
        if not self.pause_id:
            self._run_pause(pod, mounts)
        if not in_use:
            self.volumes.open(pod, self.pause_id)
        self._is_attached = True
        shared.networking.attach(pod, self.address)
        self.is_ready = True

    def stop(self, pod: Object) -> None:
        """For a pod in which no container runs. It keeps its address."""
        self.is_ready = False
        if self._is_attached or self.pause_id:
            self._shared.networking.detach(pod)
            self._is_attached = False
        if self._pause:
            self._shared.engine.remove(self._pause)
            self.observe(None)
        self._shared.attachments.release(uid_of(pod))

    def _run_pause(self, pod: Object, mounts: list[Object]) -> None:
        shared, cluster = self._shared, self._shared.context.cluster
        address = shared.addresses.take(uid_of(pod))
        pause = shared.engine.run(naming.pause_name(cluster.id, pod), pause_options(cluster, pod, address, mounts))
        self.observe(pause)
        if not self.pause_id:
            raise RigError("The pause container did not start.", evidence=pause["State"]["Error"])
        for substitute in substitutes(pod):
            shared.events.warn(pod, "HostAccessWithheld", f"This node is your own machine, so {substitute}")
