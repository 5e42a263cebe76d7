"""Reuses the load steps of ``throughput/knee`` for later scenarios of the same run that need its result."""

from __future__ import annotations

from dataclasses import replace

from sim.checks import operations as ops
from sim.checks.attempts import contention_of
from sim.checks.statistics.load_history import loads
from sim.checks.statistics.load_steps import STEP, Climb, Promise, climb
from sim.history import Observation
from sim.scenario import ScenarioContext

KNEE = "throughput/knee"
_STEP_NAME = {ops.SEGMENT: "name", ops.INTERVAL: "segment"}


def take_over_steps(context: ScenarioContext) -> tuple[Observation, ...]:
    """Copy this run's load steps of ``throughput/knee`` to this scenario's history; return all its observations.

    Empty, without copying, if it did not run, reached no rate that failed, or was kept waiting by something outside the
    run: another series of steps may do better.
    """
    seen = context.history.of(KNEE)
    if _climb(context, seen).broken is None or contention_of(seen).shortage():
        return ()
    for o in seen:
        if str(o.detail.get(_STEP_NAME.get(o.op, ""))).startswith(STEP):
            context.history.append(replace(o, scenario=context.scenario))
    return seen


def carried_rates(context: ScenarioContext) -> tuple[float, ...]:
    """The rates that met the objectives, highest first, by the steps in this scenario's history."""
    found = _climb(context, context.history.of(context.scenario))
    if found.knee is None:
        return ()
    return tuple(sorted({s.rate_per_s for s in found.steps if s.rate_per_s <= found.knee.rate_per_s}, reverse=True))


def _climb(context: ScenarioContext, seen: tuple[Observation, ...]) -> Climb:
    objectives = context.topology.gateway.objectives
    return climb(loads(seen, context.meter.since(0.0)), Promise(objectives.p99_s, objectives.error_share))
