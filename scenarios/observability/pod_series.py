"""The state of pods as comparable values: read from the container engine, and from kube-state-metrics' page."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from sim.documented.servers.planning.workloads import owned_pods
from sim.scenario import ServerState
from sim.servers.exposition import samples
from sim.services.alert_sink.restarts import METRIC as RESTARTS
from sim.services.state_metrics import LIMITS, READY, READY_REPLICAS, REPLICAS
from sim.topology.plan.model import ServerSpec

Series = Mapping[str, float]
Containers = Sequence[tuple[ServerSpec, ServerState]]
_MIB = 2**20


@dataclass(frozen=True, slots=True)
class Measure:
    """The same series from both sources."""

    from_engine: Callable[[Containers], Series]
    from_page: Callable[[str], Series]


def _engine_readiness(containers: Containers) -> Series:
    pods = owned_pods(server for server, _ in containers)
    not_ready = {pods[server.name] for server, state in containers if state.state != "running"}
    found = {f"readiness of {pod.name}": float(pod not in not_ready) for pod in pods.values()}
    ready: Counter[str] = Counter()
    for pod in set(pods.values()):
        if pod.owner_kind in READY_REPLICAS:
            ready[f"ready replicas of {pod.owner}"] += pod not in not_ready
    return {**found, **ready}


def _reported_readiness(page: str) -> Series:
    ready = (s for s in samples(page, f"{READY}{{") if s.labels["condition"] == "true")
    return {f"readiness of {s.labels['pod']}": s.value for s in ready} | _by_workload(
        page, READY_REPLICAS, "ready replicas"
    )


def _engine_replicas(containers: Containers) -> Series:
    pods = set(owned_pods(server for server, _ in containers).values())
    return dict(Counter(f"replicas of {pod.owner}" for pod in pods if pod.owner_kind in REPLICAS))


def _by_workload(page: str, metrics: Mapping[str, str], what: str) -> dict[str, float]:
    return {
        f"{what} of {sample.labels[kind.lower()]}": sample.value
        for kind, metric in metrics.items()
        for sample in samples(page, f"{metric}{{")
    }


def _engine_limits(containers: Containers) -> Series:
    return dict(
        _limit(container, resource, value)
        for container, (_, state) in zip(container_names(containers), containers, strict=True)
        for resource, value in (("memory", state.memory_limit_bytes), ("cpu", state.cpu_limit_cores))
        if value
    )


def _reported_limits(page: str) -> Series:
    return dict(_limit(_container(s.labels), s.labels["resource"], s.value) for s in samples(page, f"{LIMITS}{{"))


def _limit(container: str, resource: str, value: float) -> tuple[str, float]:
    """Memory in whole MiB, because the kernel rounds a limit down to whole pages; CPU in millicores."""
    if resource == "memory":
        return f"memory limit of {container} in MiB", float(value // _MIB)
    return f"{resource} limit of {container} in millicores", float(round(1000 * value))


def restarts(page: str) -> Series:
    """``pod/container`` → its restart count."""
    return {_container(sample.labels): sample.value for sample in samples(page, f"{RESTARTS}{{")}


def container_names(containers: Containers) -> list[str]:
    """``pod/container`` of each."""
    pods = owned_pods(server for server, _ in containers)
    return [f"{pods[server.name].name}/{server.app}" for server, _ in containers]


def _container(labels: Mapping[str, str]) -> str:
    return f"{labels['pod']}/{labels['container']}"


READINESS = Measure(_engine_readiness, _reported_readiness)
REPLICA_COUNTS = Measure(_engine_replicas, lambda page: _by_workload(page, REPLICAS, "replicas"))
RESOURCE_LIMITS = Measure(_engine_limits, _reported_limits)
