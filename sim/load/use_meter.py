"""Measures what containers use of their limits during a stage, and how busy the machine is."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise

from sim.checks.climb.stage import ContainerUse
from sim.clock import Clock
from sim.engine.host_facts import HostLoad
from sim.engine.on_host.resources import Pressure

_SATURATED_SHARE = 0.9


@dataclass(frozen=True, slots=True)
class MeteredContainer:
    """A limit of 0 is none."""

    workload: str
    container: str
    limit_cores: float
    limit_bytes: int


@dataclass(frozen=True, slots=True)
class _Reading:
    at_s: float
    host: HostLoad | None
    pressures: Sequence[Pressure | None]


@dataclass(slots=True)
class UseMeter:
    """Reads these containers and the machine whenever it is told to.

    ``read_pressures`` has an entry for each container, which is None if that has ended.
    """

    clock: Clock
    containers: Sequence[MeteredContainer]
    read_pressures: Callable[[], Sequence[Pressure | None]]
    read_host: Callable[[], HostLoad | None]
    _readings: list[_Reading] = field(default_factory=list)

    def read(self) -> None:
        """Raises RigError."""
        pressures = self.read_pressures()
        self._readings.append(_Reading(self.clock.now_s(), self.read_host(), pressures))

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

    def uses(self, duration_s: float, max_connections: Mapping[str, int]) -> Iterator[ContainerUse]:
        """The CPU is that of the first ``duration_s``, in which the load was sent."""
        for index, metered in enumerate(self.containers):
            alive = [pressure for reading in self._readings if (pressure := reading.pressures[index])]
            if not alive:
                continue
            end = min(len(alive), len(self._first(duration_s))) - 1
            first, last = alive[0], alive[end]
            elapsed_s = self._readings[end].at_s - self._readings[0].at_s
            periods = max(1, last["periods"] - first["periods"])
            yield ContainerUse(
                workload=metered.workload,
                container=metered.container,
                cores=round((last["cpu_s"] - first["cpu_s"]) / elapsed_s, 3) if elapsed_s else 0.0,
                limit_cores=metered.limit_cores,
                throttled_share=round((last["throttled_periods"] - first["throttled_periods"]) / periods, 2),
                memory_bytes=max(pressure["memory_bytes"] for pressure in alive),
                limit_bytes=metered.limit_bytes,
                connections=max(pressure["connections"] for pressure in alive),
                max_connections=max_connections.get(metered.workload, 0),
                oom_kills=alive[-1]["oom_kills"] - first["oom_kills"],
                has_ended=self._readings[-1].pressures[index] is None,
            )

    def cores_by_reading(self, workloads: Container[str]) -> list[float]:
        """Returns the cores that these workloads used together, from each reading to the next."""
        cores = []
        for before, after in pairwise(self._readings):
            used_s = 0.0
            for metered, was, now in zip(self.containers, before.pressures, after.pressures, strict=True):
                if was and now and metered.workload in workloads:
                    used_s += now["cpu_s"] - was["cpu_s"]
            if after.at_s > before.at_s:
                cores.append(used_s / (after.at_s - before.at_s))
        return cores

    def _first(self, duration_s: float) -> list[_Reading]:
        return [reading for reading in self._readings if reading.at_s <= self._readings[0].at_s + duration_s]
