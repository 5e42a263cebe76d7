"""A flow's latency against its rate."""

from __future__ import annotations

import math
from dataclasses import dataclass

from markupsafe import Markup

from sim.checks.climb.rates import has_held, is_behind
from sim.checks.climb.stage import Stage
from sim.checks.climb.wording import stage_text
from sim.report.charts.panel import Panel
from sim.report.charts.svg import drawing, element, line, path, text, ticks
from sim.report.labels import number_text
from sim.support.settings.objectives import Objective

_WIDTH, _HEIGHT = 900.0, 236.0
_LEFT, _RIGHT = 56.0, 872.0
_ROWS = (34.0, 190.0)


@dataclass(frozen=True, slots=True)
class RateCurve:
    """``stages`` are by their rates."""

    subject: str
    summary: str
    stages: tuple[Stage, ...]
    objective: Objective | None


def rate_curve(curve: RateCurve, unit: str = "requests") -> Markup:
    stages = curve.stages
    rates = ticks(stages[-1].rate_per_s * 1.02, 8)
    objective_ms = curve.objective.p99_ms if curve.objective else 0.0
    title = "milliseconds, 99th percentile" + (", with the wait in queues" if any(map(is_behind, stages)) else "")
    panel = Panel.of(title, _ROWS, 1.02 * max(objective_ms, *map(_latency_ms, stages)))

    def x(rate_per_s: float) -> float:
        return _LEFT + (_RIGHT - _LEFT) * rate_per_s / rates[-1]

    points = [
        (x(stage.rate_per_s), panel.y(_latency_ms(stage) if stage.acknowledged else math.inf)) for stage in stages
    ]
    parts = [
        *panel.axes(_LEFT, _RIGHT),
        *(text(x(rate), _ROWS[1] + 18, number_text(rate), "tick", "middle") for rate in rates),
        text(_RIGHT, _ROWS[1] + 36, f"{unit} a second, offered", "tick", "end"),
        path("M" + "L".join(f"{at_x:.1f} {at_y:.1f}" for at_x, at_y in points), "curve due"),
    ]
    if objective_ms:
        at_y = panel.y(objective_ms)
        parts += [line(_LEFT, at_y, _RIGHT, at_y, "bound"), text(_LEFT + 6, at_y - 5, "objective", "tick")]
    for stage, (at_x, at_y) in zip(stages, points, strict=True):
        class_ = "dot" if has_held(stage) else "dot broken"
        parts.append(element("circle", element("title", stage_text(stage)), cx=at_x, cy=at_y, r=4, class_=class_))
    return drawing(_WIDTH, _HEIGHT, curve.summary, *parts)


def _latency_ms(stage: Stage) -> float:
    return 1000 * (stage.p99_s + stage.queue_delay_s)
