"""Finds the component that limits throughput, and the one that limits latency, from measurements of each.

Operations, each for one ``step`` of load: ``cores`` (a server's CPU usage and limit, the share of periods in which the
kernel throttled it, its memory), ``handling`` (a service's handlers: ``requests``, average ``handling_ms``,
``gateway_ms`` that the gateway waited, requests ``under_way`` and the number of ``workers``, database ``connections``),
``depth`` (messages in its queue) and ``host`` (over ``duration_s`` the share of time that the cores were busy or waited
for the disk, and the ``run_queue``; ``loaded_share`` is the busy share during the load alone).

The more specific the evidence, the higher its rank: a CPU limit that throttles points to one server, a busy machine
only to itself. On a full machine every worker pool and queue fills up, so there these rank below it.
"""

from __future__ import annotations

import statistics
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sim.checks import operations as ops
from sim.history import Observation, Outcome, only
from sim.topology.model import Topology

MACHINE = "the machine"

THROTTLED_SHARE = 0.25
"""Of the scheduler's periods. Throttled in a quarter of them, a server is slowed by its limit."""
LIMIT_SHARE = 0.9
ONE_CORE = 0.85
"""An interpreter that runs one thread at a time is saturated slightly below one whole core."""
WORKERS_SHARE = 0.9
HOST_BUSY_SHARE = 0.9
DISK_SHARE = 0.3
OLD_S = 0.5
MEMORY_SHARE = 0.97
IDLE_MS = 20.0
IDLE_FACTOR = 3.0
"""A service whose handlers wait off the CPU for this many times the others' median waits for something of its own."""
_FEWEST = 5
_TOP = 3
_PYTHON = frozenset({"gateway", "service"})
_POOL, _QUEUE = "worker pool", "queue"


@dataclass(frozen=True, slots=True)
class SaturationCause:
    """``weight``: how specific the evidence is, most specific first. ``said`` is the evidence in words."""

    component: str
    symptom: str
    weight: float
    said: str


def causes(observations: Sequence[Observation], step: str, topology: Topology) -> tuple[SaturationCause, ...]:
    """Everything saturated during one step, most specific first; empty when nothing was measured or is saturated."""
    of_step = [o for o in observations if o.detail.get("step") == step and o.outcome is Outcome.OK]
    servers = {o.target: o.detail for o in only(of_step, ops.CORES)}
    services = {o.target: o.detail for o in only(of_step, ops.HANDLING)}
    found = [
        *_by_cpu(servers),
        *_by_memory(servers),
        *_by_workers(services, servers, topology),
        *_by_queue(only(of_step, ops.DEPTH), services),
        *(cause for o in only(of_step, ops.HOST) for cause in _by_host(o.detail, servers)),
    ]
    full = any(cause.component == MACHINE for cause in found)
    return tuple(sorted(found, key=lambda cause: (full and cause.symptom in {_POOL, _QUEUE}, -cause.weight)))


def slow_by_itself(
    observations: Sequence[Observation], step: str, seconds: float, topology: Topology
) -> tuple[SaturationCause, ...]:
    """Services whose handlers wait for something other than CPU: a sleep, a lock, a server that does not answer.

    If a service waits for its own database because a CPU limit throttles that, the database is named. The data must
    come from a step that saturates nothing: on a busy machine every handler waits, which the text then mentions.
    ``seconds`` is the step's length.
    """
    of_step = [o for o in observations if o.detail.get("step") == step and o.outcome is Outcome.OK]
    cores: dict[str, float] = {}
    held: dict[str, float] = {}
    for o in only(of_step, ops.CORES):
        app = str(o.detail.get("app", o.target))
        cores[app] = cores.get(app, 0.0) + _number(o.detail, "cores")
        held[o.target] = _number(o.detail, "throttled_share")
    idle_ms: dict[str, tuple[float, float]] = {}
    for o in only(of_step, ops.HANDLING):
        requests, handling_ms = _number(o.detail, "requests"), _number(o.detail, "handling_ms")
        if requests >= _FEWEST:
            cpu_ms = min(handling_ms, 1000 * cores.get(o.target, 0.0) * seconds / requests)
            idle_ms[o.target] = (handling_ms - cpu_ms, handling_ms)
    found = []
    busy = machine_busy_share(observations, step)
    for app, (waits_ms, handling_ms) in idle_ms.items():
        others = [ms for other, (ms, _) in idle_ms.items() if other != app]
        usual_ms = statistics.median(others) if others else 0.0
        if waits_ms >= IDLE_MS and waits_ms >= IDLE_FACTOR * usual_ms:
            said = (
                f"{app}: {handling_ms:.0f} ms a request in its own handlers, {waits_ms:.0f} ms of it off the CPU "
                f"(the other services: {usual_ms:.0f} ms)"
            )
            if busy >= HOST_BUSY_SHARE:
                said += f"; the machine was {100 * busy:.0f} % busy, and waiting for its CPU looks the same"
            database = _database_of(topology, app)
            if held.get(database, 0.0) >= THROTTLED_SHARE:
                said += f"; {database}: throttled by its limit in {100 * held[database]:.0f} % of the periods"
                found.append(SaturationCause(database, "CPU limit", waits_ms, said))
            else:
                found.append(SaturationCause(app, "slow by itself", waits_ms, said))
    return tuple(sorted(found, key=lambda cause: -cause.weight))


def machine_busy_share(observations: Sequence[Observation], step: str) -> float:
    """The busy share of all cores during one step; 0.0 when it was not measured."""
    seen = [o.detail for o in only(observations, ops.HOST) if o.detail.get("step") == step and o.outcome is Outcome.OK]
    return max((_number(detail, "busy_share") for detail in seen), default=0.0)


def as_scraped(observations: Sequence[Observation]) -> str:
    """The services for which the gateway waited longest, according to Prometheus; empty without data."""
    found = [o for o in only(observations, ops.SCRAPED) if o.outcome is Outcome.OK]
    slowest = sorted(found, key=lambda o: -_number(o.detail, "gateway_ms"))[:_TOP]
    listed = ", ".join(
        f"{o.target} {_number(o.detail, 'gateway_ms'):.0f} ms ({_number(o.detail, 'requests'):.0f})" for o in slowest
    )
    return f"Prometheus, of all steps: the gateway waited longest for {listed}" if listed else ""


def _by_cpu(servers: Mapping[str, Mapping[str, Any]]) -> list[SaturationCause]:
    found = []
    for name, detail in servers.items():
        cores, limit = _number(detail, "cores"), _number(detail, "limit_cores")
        throttled = _number(detail, "throttled_share")
        if throttled >= THROTTLED_SHARE:
            said = f"{name}: throttled by its limit of {limit:g} cores in {100 * throttled:.0f} % of the periods"
            found.append(SaturationCause(name, "CPU limit", 4 + throttled, said))
        elif limit and cores >= LIMIT_SHARE * limit:
            said = f"{name}: uses {cores:.2f} cores of its limit of {limit:g}"
            found.append(SaturationCause(name, "CPU limit", 4.0, said))
        elif detail.get("kind") in _PYTHON and cores >= ONE_CORE:
            said = f"{name}: uses {cores:.2f} of a core, and its interpreter runs on one at a time"
            found.append(SaturationCause(name, "one core", 3 + min(cores, 1.0) / 2, said))
    return found


def _by_memory(servers: Mapping[str, Mapping[str, Any]]) -> list[SaturationCause]:
    return [
        SaturationCause(
            name, "memory", 2.2, f"{name}: uses {100 * _number(detail, 'memory_share'):.0f} % of its memory limit"
        )
        for name, detail in servers.items()
        if _number(detail, "memory_share") >= MEMORY_SHARE
    ]


def _by_workers(
    services: Mapping[str, Mapping[str, Any]], servers: Mapping[str, Mapping[str, Any]], topology: Topology
) -> list[SaturationCause]:
    """Worker pools in which every worker is busy, whatever it waits for."""
    found = []
    for app, detail in services.items():
        workers, under_way = _number(detail, "workers"), _number(detail, "under_way")
        if workers and under_way >= WORKERS_SHARE * workers:
            database = servers.get(_database_of(topology, app), {})
            said = (
                f"{app}: {under_way:.0f} requests in flight and {workers:.0f} workers, "
                f"{_number(detail, 'handling_ms'):.0f} ms each, {_number(detail, 'connections'):.0f} database "
                f"connections in use"
            )
            if database:
                said += f", its database at {_number(database, 'cores'):.2f} cores"
            found.append(SaturationCause(app, _POOL, 3.2, said))
    return found


def _by_queue(depths: Sequence[Observation], services: Mapping[str, Mapping[str, Any]]) -> list[SaturationCause]:
    """Estimates the waiting time from the queue's length and the rate of processing (Little's law)."""
    found = []
    for o in depths:
        app = str(o.detail.get("app", o.target))
        detail = services.get(app, {})
        waiting, gateway_ms = _number(o.detail, "messages"), _number(detail, "gateway_ms")
        queued_s = (gateway_ms - _number(detail, "handling_ms")) / 1000
        if waiting and queued_s >= OLD_S:
            said = f"{o.target}: {waiting:.0f} messages wait, for {queued_s:.1f} s on average"
            found.append(SaturationCause(app, _QUEUE, 2.5, said))
    return found


def _by_host(detail: Mapping[str, Any], servers: Mapping[str, Mapping[str, Any]]) -> list[SaturationCause]:
    cpus, busy = _number(detail, "cpus"), max(_number(detail, "busy_share"), _number(detail, "loaded_share"))
    disk, queue = _number(detail, "disk_share"), _number(detail, "run_queue")
    found = []
    if disk >= DISK_SHARE:
        found.append(
            SaturationCause("disk", "disk wait", 1.5, f"disk: the cores wait for it {100 * disk:.0f} % of the time")
        )
    if busy >= HOST_BUSY_SHARE or (cpus and queue >= 2 * cpus and busy >= HOST_BUSY_SHARE - 0.15):
        top = sorted(servers.items(), key=lambda entry: -_number(entry[1], "cores"))[:_TOP]
        top_consumers = ", ".join(f"{name} {_number(entry, 'cores'):.2f}" for name, entry in top)
        used = f"{busy * cpus:.2f} of {cpus:.0f} cores busy"
        said = f"{MACHINE}: {used}, {queue:.1f} threads run or wait; most by {top_consumers}"
        found.append(SaturationCause(MACHINE, "host CPU", 1.0, said))
    return found


def _database_of(topology: Topology, app: str) -> str:
    """The database server of the service that is deployed as ``app``; empty if it has none."""
    key = next((service.database for service in topology.services.values() if service.name == app), None)
    return topology.databases[key].deployment if key else ""


def _number(detail: Mapping[str, Any], name: str) -> float:
    value = detail.get(name, 0.0)
    return float(value) if isinstance(value, int | float) else 0.0
