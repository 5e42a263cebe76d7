"""The documented platform as queueing stations: pods, CPU limits and autoscalers."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass

from sim.topology.fields import Resources
from sim.topology.model import Autoscaler, EnvironmentName, Topology
from sim.topology.programs import programs

OTHERS = "others"
ONE_THREAD = 1
MANY_THREADS = 64


@dataclass(frozen=True, slots=True)
class Deployment:
    """``pods`` is the environment's initial number; ``threads`` is how many cores one pod can use at most.

    ``limit_cores`` None: no limit. ``autoscaler`` None: the number of pods is fixed.
    """

    name: str
    pods: int
    threads: int
    limit_cores: float | None
    request_cores: float
    limit_memory_bytes: int | None
    request_memory_bytes: int
    autoscaler: Autoscaler | None = None

    @property
    def pod_cores(self) -> float:
        return min(float(self.threads), self.limit_cores or math.inf)

    @property
    def most_pods(self) -> int:
        return self.autoscaler.max_replicas if self.autoscaler else self.pods


@dataclass(frozen=True, slots=True)
class Station:
    """A deployment with a number of pods: its parallel servers, and the speed of each, where 1 is a whole core."""

    places: int
    speed: float

    @classmethod
    def of(cls, cores: float, pods: int) -> Station:
        places = max(1, math.floor(cores + 1e-9))
        return cls(places * pods, cores / places)

    @property
    def cores(self) -> float:
        return self.places * self.speed


def row_of(topology: Topology, service: str) -> Autoscaler | None:
    """The autoscaler of a service or the gateway; services without their own row share one. None without any."""
    rows = {row.service: row for row in topology.autoscaling}
    return rows.get(service) or rows.get(OTHERS)


def deployments(topology: Topology, environment: EnvironmentName) -> Mapping[str, Deployment]:
    """Every deployment that a shopper's request may use, by its documented name."""
    chosen = topology.environments[environment]
    found: dict[str, Deployment] = {}
    limits = chosen.limits
    for key, program in programs(topology).items():
        name, memory_bytes = program.name, program.memory_bytes or limits.memory_bytes
        row = row_of(topology, key) if chosen.autoscaling else None
        found[name] = Deployment(
            name=name,
            pods=row.min_replicas if row else chosen.replicas,
            # How many cores an image can use is not measured: as many as its limit grants, and without a limit one.
            threads=MANY_THREADS if limits.cpu_cores else ONE_THREAD,
            limit_cores=limits.cpu_cores,
            request_cores=limits.cpu_cores or 0.0,
            limit_memory_bytes=memory_bytes,
            request_memory_bytes=memory_bytes or 0,
            autoscaler=row,
        )
    for database in topology.databases.values():
        server = topology.database_server
        found[database.deployment] = _server(database.deployment, server.replicas, MANY_THREADS, server.resources)
    broker, store = topology.broker, topology.object_store
    found[broker.name] = _server(broker.name, broker.replicas, MANY_THREADS, broker.resources)
    found[store.name] = _server(store.name, store.replicas, MANY_THREADS, store.resources)
    if topology.cache:
        found[topology.cache.name] = _server(topology.cache.name, 1, ONE_THREAD, topology.cache.resources)
    return found


def _server(name: str, pods: int, threads: int, resources: Resources) -> Deployment:
    return Deployment(
        name=name,
        pods=pods,
        threads=threads,
        limit_cores=resources.limits.cpu_cores,
        request_cores=resources.requests.cpu_cores or 0.0,
        limit_memory_bytes=resources.limits.memory_bytes,
        request_memory_bytes=resources.requests.memory_bytes or 0,
    )
