"""Reads CPU and memory usage of all servers involved in requests, at one moment or while the platform is idle."""

from __future__ import annotations

from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.history import Outcome
from sim.scenario import HostLoad, ScenarioContext, Usage
from sim.topology.plan.model import ServerKind

REST_S = 8.0
METERED: tuple[ServerKind, ...] = ("gateway", "service", "mysql", "rabbitmq", "redis", "object-store")
_AT_A_TIME = 8


@dataclass(frozen=True, slots=True)
class UsageReading:
    """The usage of all servers and of the machine at one time."""

    at_s: float
    usage: Mapping[str, Usage]
    machine: HostLoad | None


def read(context: ScenarioContext, kinds: tuple[ServerKind, ...] = METERED) -> UsageReading:
    """Read the usage of every server of these kinds; by default of all that are involved in requests."""
    names = [server.name for kind in kinds for server in context.plan.of_kind(kind)]
    with ThreadPoolExecutor(_AT_A_TIME) as pool:
        usage = dict(zip(names, pool.map(context.control.usage, names), strict=True))
    return UsageReading(context.clock.now_s(), usage, context.control.host())


def rest(context: ScenarioContext) -> None:
    """Record the CPU and memory use of every server and of the machine while there are no requests."""
    before = read(context)
    context.clock.sleep_s(REST_S)
    after = read(context)
    duration_s = after.at_s - before.at_s
    for server, usage in after.usage.items():
        context.record(
            ops.REST,
            server,
            Outcome.OK,
            deployment=context.plan.server(server).app,
            cores=round((usage.cpu_s - before.usage[server].cpu_s) / duration_s, 6),
            memory_bytes=usage.memory_bytes,
        )
    busy_s = machine_busy_s(before, after)
    context.record(
        ops.MACHINE,
        "",
        Outcome.OK,
        cores=after.machine.cpus if after.machine else 0,
        busy_cores=None if busy_s is None else round(busy_s / duration_s, 6),
    )


def machine_busy_s(before: UsageReading, after: UsageReading) -> float | None:
    """CPU seconds used by the whole machine between two readings; None when the container engine runs elsewhere."""
    if before.machine is None or after.machine is None:
        return None
    return after.machine.busy_s - before.machine.busy_s
