"""Each flow's stages of step 6, and what it has held."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from sim.history import Observation
from sim.support.settings.objectives import Objective
from sim.verify.checks.load.bottleneck import bottleneck_of
from sim.verify.checks.load.overload import capacity_text
from sim.verify.events.application_load import AfterLoad, Climb, Stage


@dataclass(frozen=True, slots=True)
class RateCurve:
    """``stages`` are by their rates."""

    subject: str
    summary: str
    stages: tuple[Stage, ...]
    objective: Objective | None


def rate_curves_in(observations: Sequence[Observation]) -> tuple[RateCurve, ...]:
    restarts = {after.flow: after.restarts for after in AfterLoad.all_in(observations)}
    return tuple(
        RateCurve(
            subject=climb.target,
            summary=capacity_text(climb, bottleneck_of(climb, restarts.get(climb.flow, ()))),
            stages=tuple(sorted(climb.stages, key=lambda stage: stage.rate_per_s)),
            objective=climb.objective,
        )
        for climb in Climb.all_in(observations)
        if climb.stages
    )
