"""What a load test of ``sim run`` has found for one server, journey or the checkout, as ``record.json`` has it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True, kw_only=True)
class SteadyFigures:
    """What one operation took at a steady rate. A later run is compared with these."""

    rate_per_s: float
    latency_ms: tuple[float, ...]
    """For each second, the mean of the middle half of its latencies."""
    cpu_ms: tuple[float, ...]
    """For each second, the CPU time of all workloads under test."""
    generator_cpu_ms: float = 0.0
    """That of sim's own code, which shows how fast the machine was."""
    cpu_ms_by_workload: Mapping[str, float] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class ObjectiveResult:
    """``key`` is the objective's in the project's settings, and empty for the topology's."""

    key: str
    p99_ms: float
    error_share: float
    rate_per_s: float
    measured_p99_ms: float
    measured_error_share: float
    is_met: bool | None
    """None if the measurement leaves it open."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Capacity:
    """The highest rate that held, and what gave out above it."""

    held_per_s: float
    carried_per_s: float
    """The most that it completed at any rate."""
    limit: str
    """A value of ``LimitingResource``."""
    bottleneck: str
    """A clause, such as "redis reached its CPU limit of 200m"."""
    is_lower_bound: bool
    """This machine or sim gave out first, so the platform may carry more."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FigureShift:
    """One figure beside that of the earlier run. ``call`` is a value of ``Call``."""

    figure: str
    before: float
    now: float
    call: str


@dataclass(frozen=True, slots=True, kw_only=True)
class RateResult:
    """The three answers: the ``objective``, the ``capacity``, and the ``changes`` since the run ``against``."""

    name: str
    stands_for: tuple[str, ...] = ()
    """The servers with the same limits and objective, which were not measured themselves."""
    objective: ObjectiveResult
    capacity: Capacity | None = None
    against: str = ""
    changes: tuple[FigureShift, ...] = ()
    """Empty if that run has no figures of it."""
    steady: SteadyFigures | None = None
