"""Measures the CPU cost of each load step on every server involved, from readings before and after it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.checks.statistics.histogram import Latencies
from sim.checks.statistics.load_history import Load, loads
from sim.history import Observation, Outcome, only
from sim.load.samples import LoadReport
from sim.load.timed_actions import TimedAction
from sim.scenario import ScenarioContext

from .readings import METERED, UsageReading, machine_busy_s, read


@dataclass(slots=True)
class Meter:
    """Call :meth:`begin`, run a load step, then call :meth:`write`."""

    context: ScenarioContext
    _before: UsageReading | None = None

    def begin(self) -> None:
        self._before = read(self.context)

    def actions(self, _duration_s: float) -> Sequence[TimedAction]:
        return ()

    def write(self, report: LoadReport) -> None:
        before, after = self._before, read(self.context)
        if before is None:
            return
        seconds = max(after.at_s - before.at_s, 1e-6)
        cores: dict[str, float] = {}
        for server, usage in after.usage.items():
            app = self.context.plan.server(server).app
            cores[app] = cores.get(app, 0.0) + (usage.cpu_s - before.usage[server].cpu_s) / seconds
        busy_s = machine_busy_s(before, after)
        _write(
            self.context,
            _Step(
                report.name,
                report.rate_per_s,
                report.latencies.count + report.error_count,
                report.error_count,
                report.cpu_share * report.workers * report.duration_s,
                report.latencies,
            ),
            (seconds, cores, None if busy_s is None else busy_s / seconds),
        )


def write_levels_of(context: ScenarioContext, seen: Sequence[Observation]) -> None:
    """Record the same for steps measured by another scenario's sampler; incompletely measured steps are omitted."""
    kinds = set(METERED)
    segments = loads(seen)
    for host in only(seen, ops.HOST):
        step = segments.get(str(host.detail["step"]))
        if step is None or host.outcome is not Outcome.OK:
            continue
        measured = [o for o in only(seen, ops.CORES) if o.detail["step"] == step.name and o.detail["kind"] in kinds]
        if any(o.outcome is not Outcome.OK for o in measured):
            continue
        cores: dict[str, float] = {}
        for o in measured:
            app = str(o.detail["app"])
            cores[app] = cores.get(app, 0.0) + float(o.detail["cores"])
        busy = float(host.detail["busy_share"]) * int(host.detail["cpus"])
        _write(context, _step_of(step), (float(host.detail["duration_s"]), cores, busy))


@dataclass(frozen=True, slots=True)
class _Step:
    name: str
    rate_per_s: float
    answered: int
    errors: int
    generator_cpu_s: float
    latencies: Latencies


def _step_of(step: Load) -> _Step:
    return _Step(
        step.name,
        step.rate_per_s,
        step.answered,
        step.error_count,
        step.cpu_share * step.workers * step.duration_s,
        step.latencies,
    )


def _write(context: ScenarioContext, step: _Step, metered: tuple[float, Mapping[str, float], float | None]) -> None:
    """``metered`` is (duration in seconds, busy cores by Deployment, busy cores of the whole machine)."""
    seconds, cores, machine_cores = metered
    latencies = step.latencies
    context.record(
        ops.LEVEL,
        step.name,
        Outcome.OK,
        rate_per_s=step.rate_per_s,
        duration_s=round(seconds, 6),
        answered=step.answered,
        errors=step.errors,
        cores={app: round(busy, 6) for app, busy in sorted(cores.items())},
        generator_cores=round(step.generator_cpu_s / seconds, 6),
        machine_cores=None if machine_cores is None else round(machine_cores, 6),
        mean_s=round(latencies.mean_s, 6) if latencies.count else 0.0,
        p50_s=_quantile_s(latencies, 0.5),
        p95_s=_quantile_s(latencies, 0.95),
        p99_s=_quantile_s(latencies, 0.99),
    )


def _quantile_s(latencies: Latencies, share: float) -> float:
    return round(latencies.quantile_s(share), 6) if latencies.count else 0.0
