"""Measures how much of the machine other processes use, the only thing that may excuse a delay of the platform."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass

from sim.errors import SimError
from sim.scenario import HostLoad, ScenarioContext

_SAMPLE_S = 1.0


@dataclass(frozen=True, slots=True)
class _Reading:
    """``servers_s`` and ``own_s``: the CPU time of each server, and of sim's process."""

    at_s: float
    host: HostLoad
    servers_s: Mapping[str, float]
    own_s: float


def measure_outside_load(context: ScenarioContext) -> Callable[[], float | None]:
    """Start measuring. The result gives the share of all cores that neither the stack nor sim has used since.

    It is None where the engine's machine cannot be read.
    """
    before = _read(context)

    def outside_share() -> float | None:
        after = _read(context)
        if before is None or after is None or after.at_s <= before.at_s:
            return None
        inside_s = after.own_s - before.own_s
        for name, now_s in after.servers_s.items():
            was_s = before.servers_s.get(name, 0.0)
            inside_s += now_s - was_s if now_s >= was_s else now_s  # a restart sets the counter back
        outside_s = after.host.busy_s - before.host.busy_s - inside_s
        return round(min(1.0, max(0.0, outside_s / (after.host.cpus * (after.at_s - before.at_s)))), 3)

    return outside_share


def outside_load_now(context: ScenarioContext) -> float | None:
    """That share within the next second, for a time-out that nobody expected."""
    if context.control.host() is None:
        return None
    outside_share = measure_outside_load(context)
    context.clock.sleep_s(_SAMPLE_S)
    return outside_share()


def _read(context: ScenarioContext) -> _Reading | None:
    if context.control.host() is None:
        return None
    servers_s = {}
    for server in context.plan.servers:
        with suppress(SimError):  # a server without a container uses nothing
            servers_s[server.name] = context.control.usage(server.name).cpu_s
    host = context.control.host()
    own_s = 0.0 if context.servers.modelled else time.process_time()
    return None if host is None else _Reading(context.clock.now_s(), host, servers_s, own_s)
