"""A stage and an objective in words."""

from __future__ import annotations

from sim.checks.climb.rates import is_behind, rounded
from sim.checks.climb.stage import Stage
from sim.checks.recovery import lasted
from sim.support.settings.objectives import Objective


def stage_text(stage: Stage) -> str:
    parts = [f"99 % within {lasted(stage.p99_s * 1000)}"] if stage.acknowledged else []
    if stage.failed:
        parts.append(f"{stage.failed} of {stage.acknowledged + stage.failed} failed")
    if is_behind(stage):
        parts.append(f"the last writes arrived {lasted(stage.queue_delay_s * 1000)} late")
    return f"{rounded(stage.rate_per_s)} a second for {stage.duration_s:.0f} s: {', '.join(parts)}"


def objective_text(objective: Objective) -> str:
    return f"99 % within {lasted(objective.p99_ms)}, at most {objective.error_share * 100:g} % failed"
