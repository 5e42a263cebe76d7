"""All that the pictures take from a history."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.report.charts.rate_curve import RateCurve
from sim.result import Result
from sim.verify.checks.survives.attempts import last_attempts
from sim.verify.report.pictures.blast import Blast, blasts_in
from sim.verify.report.pictures.climbs import rate_curves_in
from sim.verify.report.pictures.connections import ProbedConnection, connections_in
from sim.verify.report.pictures.journeys import JourneyPath, journey_paths_in
from sim.verify.report.pictures.scenes import Scene, scenes_in
from sim.verify.report.pictures.timelines import Timeline, timelines_in


@dataclass(frozen=True, slots=True)
class Measured:
    connections: tuple[ProbedConnection, ...] = ()
    timelines: tuple[Timeline, ...] = ()
    blasts: tuple[Blast, ...] = ()
    journeys: tuple[JourneyPath, ...] = ()
    rate_curves: tuple[RateCurve, ...] = ()
    scenes: Mapping[tuple[str, str, str], Scene] = field(default_factory=dict)


def measured_in(history: Sequence[Observation], inventory: Inventory, results: Sequence[Result]) -> Measured:
    observations = last_attempts(history)
    return Measured(
        connections_in(observations, inventory, results),
        timelines_in(history, inventory, results),
        blasts_in(observations, inventory),
        journey_paths_in(observations),
        rate_curves_in(observations),
        scenes_in(history, inventory, results),
    )
