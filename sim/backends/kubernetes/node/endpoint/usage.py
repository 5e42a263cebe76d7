"""Measures the running containers' CPU and memory in rounds, as metrics-server does through the kubelets."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from sim.backends.containers import cgroups, container_limits
from sim.backends.control import Usage
from sim.backends.kubernetes.node.endpoint.targets import container_statuses, engine_id
from sim.backends.kubernetes.resources import Object
from sim.clock import Clock
from sim.errors import RigError

if TYPE_CHECKING:
    import docker


@dataclass(frozen=True, slots=True)
class Consumption:
    cpu_cores: float
    memory_bytes: int


@dataclass(frozen=True, slots=True)
class PodUsage:
    node: str
    containers: Mapping[str, Consumption]


@dataclass(frozen=True, slots=True)
class Round:
    """CPU is the mean over the ``window_s`` before ``ended_at``. ``pods`` are by uid."""

    ended_at: datetime
    window_s: float
    pods: Mapping[str, PodUsage]


def container_usage(engine: docker.DockerClient, container: str) -> Usage | None:
    """None for a container that has ended."""
    with suppress(RigError):
        found = cgroups.read_usage(container) or container_limits.usage(engine, container, container)
        return found if found.memory_bytes else None
    return None


class UsageMeter:
    """``read`` gives a container's counters by its id, or None when it has ended."""

    def __init__(self, read: Callable[[str], Usage | None], clock: Clock) -> None:
        self._read = read
        self._clock = clock
        self._earlier: dict[str, tuple[float, float]] = {}
        self._ended_s = clock.now_s()
        self.latest = Round(datetime.now(UTC), 0.0, {})

    def measure(self, pods: Iterable[Object]) -> None:
        """A pod has a result once each of its running containers was measured twice; never a made-up zero."""
        earlier, self._earlier = self._earlier, {}
        found: dict[str, PodUsage] = {}
        for pod in pods:
            running = {s["name"]: engine_id(s) for s in container_statuses(pod) if "running" in s.get("state", {})}
            used = {name: one for name, container in running.items() if (one := self._since(container, earlier))}
            if running and len(used) == len(running):
                found[pod["metadata"]["uid"]] = PodUsage(pod["spec"]["nodeName"], used)
        began_s, self._ended_s = self._ended_s, self._clock.now_s()
        self.latest = Round(datetime.now(UTC), self._ended_s - began_s, found)

    def _since(self, container: str, earlier: Mapping[str, tuple[float, float]]) -> Consumption | None:
        usage, now_s = self._read(container), self._clock.now_s()
        if usage is None:
            return None
        self._earlier[container] = (now_s, usage.cpu_s)
        then_s, cpu_s = earlier.get(container, (now_s, 0.0))
        if now_s == then_s or usage.cpu_s < cpu_s:
            return None
        return Consumption((usage.cpu_s - cpu_s) / (now_s - then_s), usage.memory_bytes)
