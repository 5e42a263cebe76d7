"""A panel's time series, from range queries to Prometheus."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from sim.documented.boards.asking import questions, series_name

Points = Sequence[tuple[float, float]]


@dataclass(frozen=True, slots=True)
class TimeSeries:
    """One series. ``points`` are (Unix time, value) without gaps in time; a value may be NaN."""

    name: str
    points: Points

    @property
    def numbers(self) -> list[float]:
        return [value for _, value in self.points if math.isfinite(value)]

    def latest(self, since_s: float) -> float | None:
        """The last sample's value; None if it is older than ``since_s`` or not finite."""
        at_s, value = self.points[-1]
        return value if at_s >= since_s and math.isfinite(value) else None


class RangeQueries(Protocol):
    """The part of a Prometheus client that is needed here."""

    def query_range(
        self, expression: str, from_s: float, to_s: float, step_s: float
    ) -> Sequence[tuple[Mapping[str, str], Points]]: ...


def query_panel(
    server: RangeQueries,
    panel: Mapping[str, Any],
    chosen: Mapping[str, Sequence[str]],
    from_s: float,
    to_s: float,
    *,
    step_s: float,
) -> list[TimeSeries]:
    """The panel's series that have a number between two Unix times. ``chosen``: variable → the selected values."""
    found = (
        TimeSeries(series_name(legend, labels), points)
        for expression, legend in questions(panel, chosen)
        for labels, points in server.query_range(expression, from_s, to_s, step_s)
    )
    return [course for course in found if course.numbers]
