"""Each flow's stages of step 6, and what it has held."""

from __future__ import annotations

from collections.abc import Sequence

from sim.checks.climb.bottleneck import bottleneck_of
from sim.history import Observation
from sim.report.charts.rate_curve import RateCurve
from sim.verify.checks.load.overload import capacity_text
from sim.verify.events.application_load import AfterLoad, Climb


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
