"""Measures how much of the machine other processes use, the only thing that may excuse a delay of the platform."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from sim.clock import Clock
from sim.errors import SimError
from sim.scenario import HostLoad, ScenarioContext

OutsideShare = Callable[[], float | None]
"""The share of all cores that others have used since the measurement began; None where the machine cannot be read."""
SAMPLE_S = 1.0
"""For how long the load is measured after a time-out that nobody expected."""
_SIM = ""


@dataclass(frozen=True, slots=True)
class _Reading:
    at_s: float
    host: HostLoad
    inside_s: Mapping[str, float]


def measure_load_outside(
    clock: Clock, host: Callable[[], HostLoad | None], inside_s: Callable[[], Mapping[str, float]]
) -> OutsideShare:
    """Start measuring. ``inside_s`` gives the CPU time of each process that is not counted, by any name."""

    def read() -> _Reading | None:
        if host() is None:
            return None
        used_s, load = inside_s(), host()
        return None if load is None else _Reading(clock.now_s(), load, used_s)

    before = read()

    def outside_share() -> float | None:
        after = read()
        if before is None or after is None or after.at_s <= before.at_s:
            return None
        outside_s = after.host.busy_s - before.host.busy_s
        for name, now_s in after.inside_s.items():
            was_s = before.inside_s.get(name, 0.0)
            outside_s -= now_s - was_s if now_s >= was_s else now_s  # a restart sets the counter back
        return round(min(1.0, max(0.0, outside_s / (after.host.cpus * (after.at_s - before.at_s)))), 3)

    return outside_share


def measure_outside_load(context: ScenarioContext) -> OutsideShare:
    """Start measuring what neither the stack nor sim uses."""
    return measure_load_outside(context.clock, context.control.host, partial(_stack_and_sim_s, context))


def outside_load_now(context: ScenarioContext) -> float | None:
    """That share within the next second."""
    if context.control.host() is None:
        return None
    outside_share = measure_outside_load(context)
    context.clock.sleep_s(SAMPLE_S)
    return outside_share()


def _stack_and_sim_s(context: ScenarioContext) -> dict[str, float]:
    used_s = {}
    for server in context.plan.servers:
        with suppress(SimError):  # a server without a container uses nothing
            used_s[server.name] = context.control.usage(server.name).cpu_s
    return used_s | {_SIM: 0.0 if context.servers.modelled else time.process_time()}
