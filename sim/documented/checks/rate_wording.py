"""The answers of a load test in words, for verdicts and reports."""

from __future__ import annotations

from sim.checks.climb.bottleneck import LimitingResource
from sim.checks.climb.rates import rounded
from sim.rate_results import Capacity, FigureShift

_FIGURES = {
    "latency_ms": "typical latency {before} ms, now {now} ms",
    "cpu_ms": "CPU time per operation {before} ms, now {now} ms",
    "carried_per_s": "highest rate {before} a second, now {now}",
}


def limit_text(capacity: Capacity) -> str:
    """What gave out, as a clause."""
    if capacity.limit == LimitingResource.MACHINE:
        return f"{capacity.bottleneck} (a limit of this machine)"
    return capacity.bottleneck


def capacity_text(capacity: Capacity) -> str:
    """Follows the name of what was measured."""
    if not capacity.held_per_s:
        return f"held no rate: {limit_text(capacity)}"
    at_least = "at least " if capacity.is_lower_bound else ""
    return f"held {at_least}{rounded(capacity.held_per_s)} a second, then {limit_text(capacity)}"


def shift_text(shift: FigureShift) -> str:
    return _FIGURES[shift.figure].format(before=rounded(shift.before), now=rounded(shift.now))
