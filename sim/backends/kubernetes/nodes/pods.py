"""What no API offers and our own nodes allow: signals, freezing, limits, usage and a pod's network namespace."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING

from docker.errors import DockerException

from sim.backends.containers import cgroups
from sim.backends.containers.engine import engine_message
from sim.backends.containers.network_namespaces import NetworkNamespaces, PauseContainer, is_process_of
from sim.backends.control import Limits, Usage
from sim.backends.kubernetes.cluster import Cluster
from sim.backends.kubernetes.nodes import log_files
from sim.backends.kubernetes.nodes.configuration import PODS_GROUP
from sim.backends.kubernetes.nodes.containers import Nodes
from sim.backends.kubernetes.resources import Object, name_of, uid_of
from sim.clock import SystemClock
from sim.errors import RigError
from sim.services.alert_sink.memory import groups
from sim.support.waiting import wait_until

if TYPE_CHECKING:
    import docker

_RUNTIME = "crun --root /run/containerd/runc/k8s.io"
_FOLLOWS_S = 30.0
_PERIOD_US = 100_000
_UNLIMITED_BYTES = 1 << 60


def container_id(status: Object) -> str:
    return str(status.get("containerID", "")).rpartition("/")[2]


@dataclass(frozen=True, slots=True)
class ControlGroup:
    """A pod's or a container's, as the machine sees it. ``place`` is below the root of each hierarchy."""

    place: str

    def folder(self, controller: str) -> Path:
        version_1 = cgroups.ROOT / controller
        return (version_1 if version_1.is_dir() else cgroups.ROOT) / self.place

    def _words(self, controller: str, *files: str) -> list[str]:
        """Of those files that this version of cgroups has."""
        words: list[str] = []
        for file in files:
            with suppress(OSError):
                words += (self.folder(controller) / file).read_text().split()
        return words

    def _processes(self) -> list[tuple[int, int, str]]:
        """When each has started, its number and its state."""
        found = []
        for pid in self._words("memory", "cgroup.procs"):
            with suppress(OSError):
                fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
                found.append((int(fields[19]), int(pid), fields[0]))
        return sorted(found)

    def pid(self) -> int:
        """Of its first process; 0 without any."""
        return next((pid for _, pid, _ in self._processes()), 0)

    def is_frozen(self) -> bool:
        return next((state == "T" for _, _, state in self._processes()), False)

    def limits(self) -> Limits:
        memory = next(iter(self._words("memory", "memory.limit_in_bytes", "memory.max")), "max")
        quota, period = [*self._words("cpu", "cpu.cfs_quota_us", "cpu.cfs_period_us", "cpu.max"), "max", "max"][:2]
        memory_bytes = int(memory) if memory.isdigit() and int(memory) < _UNLIMITED_BYTES else 0
        return Limits(memory_bytes, int(quota) / int(period) if quota.isdigit() and period.isdigit() else 0.0)

    def usage(self) -> Usage | None:
        return cgroups.read_group(self.place)


class NodePods:
    """``status`` is always one of the pod's ``containerStatuses``. Raises RigError."""

    def __init__(self, client: docker.DockerClient, cluster: Cluster) -> None:
        self._client = client
        self._cluster = cluster
        self._nodes = Nodes(client, cluster)
        self._places: dict[str, str] = {}

    def group(self, pod: Object, status: Object | None = None) -> ControlGroup:
        quality = pod["status"]["qosClass"].lower().replace("guaranteed", "")
        parts = (self._place(pod["spec"]["nodeName"]), PODS_GROUP, "kubepods", quality, f"pod{uid_of(pod)}")
        return ControlGroup("/".join(filter(None, (*parts, (container_id(status) or "none") if status else ""))))

    def _place(self, node: str) -> str:
        if node not in self._places:
            try:
                candidates = groups(self._client.api.inspect_container(self._nodes.container(node))["Id"])
            except (DockerException, OSError) as error:
                raise RigError(f"{node} was not found.", evidence=engine_message(error)) from error
            place = next((each for each in candidates if ControlGroup(each).folder("memory").is_dir()), None)
            if place is None:
                raise RigError(f"{node} has no cgroup on this machine.", next_step="sim cluster status")
            self._places[node] = place
        return self._places[node]

    def signal(self, pod: Object, status: Object, signal: str, *, hold: bool) -> None:
        """With ``hold``, the kubelet's restart of the container waits for :meth:`release`, or for ten minutes."""
        held = f"touch {_hold(pod, status)} && " if hold else ""
        self._run(pod, f'{held}{_RUNTIME} kill "$@"', container_id(status), signal)

    def hold(self, pod: Object, status: Object) -> None:
        """As :meth:`signal` does, for a container that something else ends."""
        self._run(pod, f"touch {_hold(pod, status)}")

    def release(self, pod: Object, status: Object) -> None:
        self._run(pod, f"rm -f {_hold(pod, status)}")

    def freeze(self, pod: Object, status: Object, *, frozen: bool) -> None:
        """By a signal: with a process in the freezer of cgroups v1, its node could not be killed or removed."""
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

    def files(self, pod: Object, status: Object) -> Path | None:
        """The container's root file system as a local path; only for root."""
        pid = self.group(pod, status).pid()
        return Path(f"/proc/{pid}/root") if os.geteuid() == 0 and is_process_of(container_id(status), pid) else None

    def log(self, pod: Object, container: str, since: datetime | None, tail: int | None) -> list[str]:
        """Each line after its time, of all runs that the kubelet has kept."""
        return log_files.stamped_lines(
            self._run(pod, log_files.SCRIPT, *log_files.arguments(pod, container, since, tail))
        )

    def sandbox(self, pod: Object) -> PauseContainer:
        """A process that holds the pod's namespaces, known by the pause image's command."""
        place = self.group(pod)
        for group in [ControlGroup(f"{place.place}/{each.name}") for each in place.folder("memory").glob("*/")]:
            with suppress(OSError):
                if b"2147483647" in Path(f"/proc/{group.pid()}/cmdline").read_bytes():
                    return PauseContainer(group.place.rpartition("/")[2], group.pid())
        raise RigError(f"The pod {name_of(pod)} has no network namespace.", next_step="kubectl describe pod")

    def namespaces(self, pod_of: Callable[[str], Object]) -> NetworkNamespaces:
        """``pod_of`` gives the pod for the names that the caller will use."""
        return _PodNamespaces(self._client, self._cluster, lambda name: self.sandbox(pod_of(name)))

    def _run(self, pod: Object, script: str, *words: str) -> str:
        node = pod["spec"].get("nodeName", "")
        try:
            code, output = self._nodes.run(node, "sh", "-c", script, "sh", *words)
        except (DockerException, OSError) as error:
            code, output = 1, engine_message(error)
        if code:
            raise RigError(f"A command for {name_of(pod)} failed on {node}.", evidence=output[-300:])
        return output


def _hold(pod: Object, status: Object) -> str:
    """The file that ``guarded-runtime`` waits for."""
    return f"/run/holds/{uid_of(pod)}_{status['name']}"


class _PodNamespaces(NetworkNamespaces):
    """The engine knows nothing of these pods, so a container of the tools image enters one by its process."""

    def __init__(self, client: docker.DockerClient, cluster: Cluster, find: Callable[[str], PauseContainer]) -> None:
        super().__init__(client, cluster.id, cluster.tools_image, str)
        self._find = find

    def _holder(self, server: str) -> PauseContainer:
        return self._find(server)

    def _joining(self, server: str) -> tuple[dict[str, object], Sequence[str]]:
        options: dict[str, object] = {
            "pid_mode": "host",
            "network_mode": "none",
            "cap_add": ["NET_ADMIN", "NET_RAW", "SYS_ADMIN", "SYS_PTRACE"],
            "security_opt": ["apparmor=unconfined"],
        }
        return options, ("nsenter", "-t", str(self.pid(server)), "-n")
