"""The running containers with their limits, and what they use of those during a stage."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import pairwise

from sim.cluster.inspection.pod_status import container_statuses
from sim.cluster.nodes.pods import ControlGroup, read_pressures
from sim.cluster.resources import Object
from sim.engine.host_facts import HostLoad
from sim.engine.on_host.resources import Pressure
from sim.errors import SimError
from sim.manifests.discover.model import Server, Workload
from sim.servers.discovered.container import Container
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.server_access import login_to
from sim.verify.events.application_load import ContainerUse

_SATURATED_SHARE = 0.9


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


@dataclass(frozen=True, slots=True)
class _Reading:
    at_s: float
    host: HostLoad | None
    pressures: Sequence[Pressure | None]


@dataclass(slots=True)
class UseMeter:
    """Reads these containers and the machine whenever it is told to."""

    platform: Deployed
    containers: Sequence[RunningContainer]
    _readings: list[_Reading] = field(default_factory=list)

    def read(self) -> None:
        """Raises RigError."""
        pressures = read_pressures([container.group for container in self.containers])
        self._readings.append(_Reading(self.platform.recorder.clock.now_s(), self.platform.cluster.host(), pressures))

    def has_seen_a_kill(self) -> bool:
        pairs = zip(self._readings[0].pressures, self._readings[-1].pressures, strict=True)
        return any(first and (last is None or last["oom_kills"] > first["oom_kills"]) for first, last in pairs)

    def machine_share(self, duration_s: float) -> float:
        """Returns how busy all cores were in the first ``duration_s``."""
        readings = self._first(duration_s)
        first, last = readings[0], readings[-1]
        if first is last or not first.host or not last.host:
            return 0.0
        return round((last.host.busy_s - first.host.busy_s) / (last.at_s - first.at_s) / last.host.cpus, 2)

    def saturated_seconds(self, from_s: float) -> list[int]:
        """Returns the seconds, counted from that time, in which all cores were busy."""
        busy_s, available_s = defaultdict[int, float](float), defaultdict[int, float](float)
        for before, after in pairwise(self._readings):
            if before.host and after.host:
                second = int(before.at_s - from_s)
                busy_s[second] += after.host.busy_s - before.host.busy_s
                available_s[second] += (after.at_s - before.at_s) * after.host.cpus
        return [second for second in busy_s if busy_s[second] >= _SATURATED_SHARE * available_s[second]]

    def uses(self, duration_s: float, max_connections: Mapping[ObjectId, int]) -> Iterator[ContainerUse]:
        """The CPU is that of the first ``duration_s``, in which the load was sent."""
        for index, running in enumerate(self.containers):
            alive = [pressure for reading in self._readings if (pressure := reading.pressures[index])]
            if not alive:
                continue
            end = min(len(alive), len(self._first(duration_s))) - 1
            first, last = alive[0], alive[end]
            elapsed_s = self._readings[end].at_s - self._readings[0].at_s
            periods = max(1, last["periods"] - first["periods"])
            yield ContainerUse(
                workload=str(running.workload.id),
                container=running.container.name,
                cores=round((last["cpu_s"] - first["cpu_s"]) / elapsed_s, 3) if elapsed_s else 0.0,
                limit_cores=running.limit_cores,
                throttled_share=round((last["throttled_periods"] - first["throttled_periods"]) / periods, 2),
                memory_bytes=max(pressure["memory_bytes"] for pressure in alive),
                limit_bytes=running.limit_bytes,
                connections=max(pressure["connections"] for pressure in alive),
                max_connections=max_connections.get(running.workload.id, 0),
                oom_kills=alive[-1]["oom_kills"] - first["oom_kills"],
                has_ended=self._readings[-1].pressures[index] is None,
            )

    def _first(self, duration_s: float) -> list[_Reading]:
        return [reading for reading in self._readings if reading.at_s <= self._readings[0].at_s + duration_s]
