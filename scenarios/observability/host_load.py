"""Measures how busy the machine was during a wait, so that a check can tell a slow platform from a starved one."""

from __future__ import annotations

from collections.abc import Callable

from sim.scenario import ScenarioContext


def measure_host_load(context: ScenarioContext) -> Callable[[], float | None]:
    """Start measuring. The result gives the busy share of all cores since then; None where the engine is remote."""
    before, began_s = context.control.host(), context.clock.now_s()

    def busy_share() -> float | None:
        after, elapsed_s = context.control.host(), context.clock.now_s() - began_s
        if before is None or after is None or elapsed_s <= 0:
            return None
        busy_s = after.busy_s + after.waiting_for_disk_s - before.busy_s - before.waiting_for_disk_s
        return round(busy_s / (after.cpus * elapsed_s), 3)

    return busy_share
