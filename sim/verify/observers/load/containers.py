"""The running containers with their limits, and a meter of what they use of those."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass

from sim.cluster.inspection.pod_status import container_statuses
from sim.cluster.nodes.pods import ControlGroup, read_pressures
from sim.cluster.resources import Object
from sim.errors import SimError
from sim.load.use_meter import MeteredContainer, UseMeter
from sim.manifests.discover.model import Server, Workload
from sim.servers.discovered.container import Container
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.server_access import login_to


@dataclass(frozen=True, slots=True, kw_only=True)
class RunningContainer:
    """A limit of 0 is none."""

    workload: Workload
    pod: Object
    container: Container
    group: ControlGroup
    limit_bytes: int
    limit_cores: float


class Containers:
    """Without sim's own nodes it finds none."""

    def __init__(self, platform: Deployed) -> None:
        self._platform = platform
        self._by_id: dict[str, RunningContainer] = {}
        self._max_connections: dict[ObjectId, int] = {}

    def of(self, workloads: Iterable[Workload]) -> list[RunningContainer]:
        """Raises RigError."""
        platform = self._platform
        running: list[RunningContainer] = []
        for workload in workloads if platform.cluster.capabilities.controls_nodes else ():
            for pod in () if workload.runs_to_completion else platform.view.ready_pods(workload):
                running += self._of_pod(workload, pod)
        return running

    def _of_pod(self, workload: Workload, pod: Object) -> Iterator[RunningContainer]:
        statuses = container_statuses(pod)
        for container in workload.containers:
            status = statuses.get(container.name, {})
            if "running" not in status.get("state", ()) or not self._platform.provided[workload.id].get(container.name):
                continue
            if status["containerID"] not in self._by_id:
                group = self._platform.cluster.cgroup_of(pod, status)
                limits = group.limits()
                self._by_id[status["containerID"]] = RunningContainer(
                    workload=workload,
                    pod=pod,
                    container=container,
                    group=group,
                    limit_bytes=limits.memory_bytes,
                    limit_cores=limits.cpu_cores,
                )
            yield self._by_id[status["containerID"]]

    def max_connections(self, workload: Workload) -> int:
        """What its server says that it accepts, or else its manifest; 0 if neither does."""
        if workload.id not in self._max_connections:
            self._max_connections[workload.id] = next(map(self._ask_limit, self._platform.servers_in(workload)), 0)
        return self._max_connections[workload.id]

    def _ask_limit(self, server: Server) -> int:
        if (limit := server.store.connection_limit(server.container)) is None:
            return 0
        if server.store.ledger and (read := server.store.ledger.access.settings):
            with suppress(SimError, KeyError, ValueError):
                return int(read(login_to(self._platform, server))[limit.setting])
        return limit.connections


def use_meter(platform: Deployed, containers: Sequence[RunningContainer]) -> UseMeter:
    """Returns a meter of these containers. Its readings raise RigError."""
    groups = [running.group for running in containers]
    metered = [
        MeteredContainer(str(running.workload.id), running.container.name, running.limit_cores, running.limit_bytes)
        for running in containers
    ]
    return UseMeter(platform.recorder.clock, metered, lambda: read_pressures(groups), platform.cluster.host)
