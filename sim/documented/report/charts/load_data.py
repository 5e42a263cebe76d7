"""Reads open-loop load for the report: its seconds over the run, and the CPU usage of each component.

The CPU usage is read from ``cores`` (``step``, ``cores``, ``limit_cores``, ``throttled_share``).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from sim.checks.operations import CORES
from sim.checks.statistics.load_history import Load
from sim.history import Observation

_MEASURED = ("measured", "loaded", "pipelined")


@dataclass(frozen=True, slots=True)
class Second:
    """One second of load. ``t_s`` counts from the run's begin; latencies are None without successful responses."""

    t_s: float
    segment: str
    due: int
    errors: int
    answered: int
    p50_s: float | None
    p99_s: float | None


@dataclass(frozen=True, slots=True)
class Use:
    """One server in one step: the cores it used, and the share of scheduler periods in which it was throttled."""

    step: str
    server: str
    cores: float
    limit_cores: float
    throttled_share: float


def seconds(segments: Iterable[Load]) -> tuple[Second, ...]:
    """Sorted by time."""
    found = [
        Second(
            second.t_s,
            segment.name,
            second.due,
            second.errors,
            second.answered,
            second.latencies.quantile_s(0.5) if second.latencies.count else None,
            second.latencies.quantile_s(0.99) if second.latencies.count else None,
        )
        for segment in segments
        for second in segment.seconds
    ]
    return tuple(sorted(found, key=lambda second: second.t_s))


def measured(found: Mapping[str, Load]) -> Load | None:
    """The segment on which the verdict is based; None if there is none."""
    return next((found[name] for name in _MEASURED if name in found), None)


def uses(observations: Sequence[Observation]) -> tuple[Use, ...]:
    return tuple(
        Use(
            str(o.detail["step"]),
            o.target,
            float(o.detail["cores"]),
            float(o.detail.get("limit_cores", 0.0)),
            float(o.detail.get("throttled_share", 0.0)),
        )
        for o in observations
        if o.op == CORES and "cores" in o.detail and "step" in o.detail
    )
