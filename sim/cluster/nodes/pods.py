"""What no API offers and our own nodes allow: signals, freezing, limits, usage and a pod's network namespace."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING

from docker.errors import DockerException

from sim.clock import SystemClock
from sim.cluster.cluster import Cluster
from sim.cluster.nodes import log_files
from sim.cluster.nodes.configuration import PODS_GROUP
from sim.cluster.nodes.containers import Nodes
from sim.cluster.resources import Object, name_of, uid_of
from sim.engine.connection import engine_message
from sim.engine.container.state import Limits, Usage
from sim.engine.host_helper import HostHelper, host_helper
from sim.engine.on_host import cgroups, resources
from sim.errors import RigError
from sim.stacks.network.network_namespaces import NetworkNamespaces, PauseContainer
from sim.support.waiting import wait_until

if TYPE_CHECKING:
    import docker

HOLDS = "/run/holds"
NEXT = "/disks/.restart/next"
"""See ``restarts.sh``."""
_RUNTIME = "crun --root /run/containerd/runc/k8s.io"
_FOLLOWS_S = 30.0
_PERIOD_US = 100_000


def container_id(status: Object) -> str:
    return str(status.get("containerID", "")).rpartition("/")[2]


@dataclass(frozen=True, slots=True)
class ControlGroup:
    """A pod's or a container's. ``place``: its node's container and process, and its path below that node's cgroup."""

    host: HostHelper
    place: tuple[str, int, str]

    def pid(self) -> int:
        """Returns the number of its first process, on the engine's host; 0 without any."""
        return self.host.call(cgroups.first_process, *self.place)[0]

    def is_frozen(self) -> bool:
        return self.host.call(cgroups.first_process, *self.place)[1] == "T"

    def limits(self) -> Limits:
        return Limits(*self.host.call(cgroups.limits, *self.place))

    def usage(self) -> Usage | None:
        counters = self.host.call(cgroups.usage, *self.place)
        return Usage(*counters) if counters else None

    def holdings(self, volume_paths: Sequence[str]) -> resources.Holdings | None:
        return self.host.call(resources.read_holdings, self.place, volume_paths)


def read_pressures(groups: Sequence[ControlGroup]) -> list[resources.Pressure | None]:
    """Reads all at one moment. Raises RigError."""
    return groups[0].host.call(resources.read_pressures, [group.place for group in groups]) if groups else []


class NodePods:
    """Acts on a pod's containers from their node.

    ``status`` is always one of the pod's ``containerStatuses``. Raises RigError.
    """

    def __init__(self, client: docker.DockerClient, cluster: Cluster) -> None:
        self._client = client
        self._cluster = cluster
        self._nodes = Nodes(client, cluster)

    def group(self, pod: Object, status: Object | None = None) -> ControlGroup:
        node = pod["spec"]["nodeName"]
        try:
            found = self._client.api.inspect_container(self._nodes.container(node))
        except (DockerException, OSError) as error:
            raise RigError(f"{node} was not found.", evidence=engine_message(error)) from error
        quality = pod["status"]["qosClass"].lower().replace("guaranteed", "")
        container = (container_id(status) or "none") if status else ""
        below = "/".join(filter(None, (PODS_GROUP, "kubepods", quality, f"pod{uid_of(pod)}", container)))
        return ControlGroup(host_helper(self._client), (found["Id"], found["State"]["Pid"], below))

    def signal(self, pod: Object, status: Object, signal: str, *, hold: bool) -> None:
        """Sends the container a signal.

        With ``hold``, the kubelet's restart of the container waits for :meth:`release`, or for ten minutes.
        As in production, its successor gets none of its files, even if a checkpoint has only just restored them.
        """
        held = f"touch {_hold(pod, status)} && " if hold else ""
        restored = f"{NEXT}/{hold_name(pod, status['name'])}"
        script = f'[ ! -e {restored}/ready ] || rm -rf {restored}; {held}{_RUNTIME} kill "$@"'
        self._run(pod, script, container_id(status), signal)

    def stop_signal(self, pod: Object, status: Object) -> str:
        """That of its image, such as SIGINT for PostgreSQL, which waits for all its clients after a SIGTERM."""
        query = '.Extensions[].value | @base64d | fromjson | .Metadata.StopSignal // ""'
        script = 'ctr -n k8s.io containers info "$1" 2>/dev/null | jq -r "$2"'
        return self._run(pod, script, container_id(status), query).strip() or "SIGTERM"

    def hold(self, pod: Object, status: Object) -> None:
        """Delays a restart as :meth:`signal` does, for a container that something else ends."""
        self._run(pod, f"touch {_hold(pod, status)}")

    def release(self, pod: Object, status: Object) -> None:
        self._run(pod, f"rm -f {_hold(pod, status)}")

    def freeze(self, pod: Object, status: Object, *, frozen: bool) -> None:
        """Stops or resumes a container by a signal.

        With a process in the freezer of cgroups v1, its node could not be killed or removed.
        """
        self._run(pod, f'{_RUNTIME} kill --all "$@"', container_id(status), "SIGSTOP" if frozen else "SIGCONT")
        group = self.group(pod, status)
        wait_until(
            lambda: None if group.is_frozen() is frozen else "its first process has not followed",
            f"{name_of(pod)} has {'stopped' if frozen else 'resumed'}",
            SystemClock(),
            deadline_s=_FOLLOWS_S,
            poll_s=0.02,
        )

    def limit(self, pod: Object, status: Object, memory_bytes: int | None, cpu_cores: float | None) -> None:
        """0 removes a limit. The next container of the pod has those of its spec again."""
        words = []
        if memory_bytes is not None:
            words += [f"--{name}={memory_bytes or -1}" for name in ("memory", "memory-swap")]
        if cpu_cores is not None:
            words += [f"--cpu-period={_PERIOD_US}", f"--cpu-quota={round(cpu_cores * _PERIOD_US) or -1}"]
        self._run(pod, f'{_RUNTIME} update "$@"', *words, container_id(status))

    def log(self, pod: Object, container: str, since: datetime | None, tail: int | None) -> list[str]:
        """Returns each line after its time, of all runs that the kubelet has kept."""
        return log_files.stamped_lines(
            self._run(pod, log_files.SCRIPT, *log_files.arguments(pod, container, since, tail))
        )

    def sandbox(self, pod: Object) -> PauseContainer:
        """A process that holds the pod's namespaces, known by the pause image's command."""
        group = self.group(pod)
        if found := group.host.call(cgroups.pause_container, *group.place):
            return PauseContainer(*found)
        raise RigError(f"The pod {name_of(pod)} has no network namespace.", next_step="kubectl describe pod")

    def namespaces(self, pod_of: Callable[[str], Object]) -> NetworkNamespaces:
        """Returns access to the pods' network namespaces.

        ``pod_of`` gives the pod for the names that the caller will use.
        """
        return _PodNamespaces(self._client, self._cluster, lambda name: self.sandbox(pod_of(name)))

    def _run(self, pod: Object, script: str, *words: str) -> str:
        node = pod["spec"].get("nodeName", "")
        try:
            code, output = self._nodes.run(node, "sh", "-c", script, "sh", *words)
        except (DockerException, OSError) as error:
            code = 1
            output = engine_message(error)
        if code:
            raise RigError(f"A command for {name_of(pod)} failed on {node}.", evidence=output[-300:])
        return output


def hold_name(pod: Object, container: str) -> str:
    """The file in :data:`HOLDS` that ``guarded-runtime`` waits for."""
    return f"{uid_of(pod)}_{container}"


def _hold(pod: Object, status: Object) -> str:
    return f"{HOLDS}/{hold_name(pod, status['name'])}"


class _PodNamespaces(NetworkNamespaces):
    """The engine knows nothing of these pods, so they are found in their nodes."""

    def __init__(self, client: docker.DockerClient, cluster: Cluster, find: Callable[[str], PauseContainer]) -> None:
        super().__init__(client, cluster.id, str)
        self._find = find

    def _holder(self, server: str) -> PauseContainer:
        return self._find(server)

    def start_container(self, server: str, argv: Sequence[str], stdin: str) -> tuple[int, str]:
        """The engine cannot add one to these pods. To their network, a new process is the same."""
        return self.run(server, argv, stdin)
