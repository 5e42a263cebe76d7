"""One of several panels that share a horizontal axis, with its own scale, grid and title."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from markupsafe import Markup

from sim.report.charts.svg import line, text, ticks
from sim.report.labels import number_text


@dataclass(frozen=True, slots=True)
class Panel:
    """A panel from ``top_y`` down to ``bottom_y`` of the drawing, with ascending ``levels`` from 0."""

    title: str
    top_y: float
    bottom_y: float
    levels: Sequence[float]

    @classmethod
    def of(cls, title: str, rows: tuple[float, float], most: float) -> Panel:
        """A panel with round levels up to at least ``most``."""
        return cls(title, *rows, ticks(max(most, 1e-6), 3))

    def y(self, value: float) -> float:
        """Values beyond the scale are drawn at its end."""
        return self.bottom_y - (self.bottom_y - self.top_y) * min(value, self.levels[-1]) / self.levels[-1]

    def axes(self, left: float, right: float) -> list[Markup]:
        parts = [text(left - 44, self.top_y - 14, self.title, "label quiet")]
        for level in self.levels:
            at = self.y(level)
            parts += [line(left, at, right, at, "grid"), text(left - 8, at + 4, number_text(level), "tick", "end")]
        return [*parts, line(left, self.bottom_y, right, self.bottom_y, "axis")]
