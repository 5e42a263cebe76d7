"""Chart of the capacity model: predicted latency at each rate as a curve, measured latency as points."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from markupsafe import Markup

from sim.checks.statistics.load_history import loads
from sim.checks.statistics.load_steps import Promise, climb
from sim.documented.capacity.demands import Level, TooLittleError, levels_of
from sim.documented.capacity.network import Network
from sim.documented.capacity.stack_model import build_stack_model
from sim.history import Observation
from sim.report.charts.panel import Panel
from sim.report.charts.svg import drawing, element, line, path, text, ticks
from sim.report.labels import number_text

_WIDTH, _HEIGHT = 900.0, 264.0
_LEFT, _RIGHT = 56.0, 872.0
_TIMES = (40.0, 210.0)
_POINTS = 160


@dataclass(frozen=True, slots=True)
class PredictedLatency:
    """The predicted and measured data, rates in ascending order."""

    network: Network
    levels: tuple[Level, ...]
    broken_per_s: float


def predicted_latency(observations: Sequence[Observation], promise: Promise) -> PredictedLatency | None:
    """None without measured costs."""
    try:
        levels = levels_of(observations)
        broken = climb(loads(observations), promise).broken
        broken_per_s = broken.rate_per_s if broken is not None else math.inf
        model = build_stack_model(observations, broken_per_s)
    except (TooLittleError, KeyError, TypeError, ValueError):
        return None
    return PredictedLatency(model.beside(model.foreign_cores(broken_per_s) or 0.0), levels, broken_per_s)


def summary(seen: PredictedLatency, bound_s: float) -> str:
    first, ceiling = seen.network.first_to_saturate()
    knee = seen.network.knee_per_s(bound_s)
    rate = f"{number_text(round(knee, 1))} requests a second within {1000 * bound_s:g} ms"
    return f"Predicted: {rate}; {first} saturates first, at {number_text(round(ceiling, 1))}."


def prediction_chart(seen: PredictedLatency, bound_s: float) -> Markup:
    knee = seen.network.knee_per_s(bound_s)
    most = max(seen.levels[-1].rate_per_s, knee if math.isfinite(knee) else 0.0)
    rates = ticks(1.02 * most, 8)
    times = Panel.of("milliseconds, 99th percentile", _TIMES, 1600 * bound_s)

    def x(rate: float) -> float:
        return _LEFT + (_RIGHT - _LEFT) * rate / rates[-1]

    at = times.y(1000 * bound_s)
    parts = [
        *times.axes(_LEFT, _RIGHT),
        *(text(x(rate), _TIMES[1] + 18, number_text(rate), "tick", "middle") for rate in rates),
        text(_RIGHT, _TIMES[1] + 36, "requests a second", "tick", "end"),
        line(_LEFT, at, _RIGHT, at, "bound"),
        text(_LEFT + 6, at - 5, "objective", "tick fault-name"),
        path(_curve(seen.network, rates[-1], times, x), "curve sent"),
    ]
    if math.isfinite(knee):
        parts.append(line(x(knee), _TIMES[0] - 6, x(knee), _TIMES[1], "leader-mark"))
    for level in seen.levels:
        rate, p99_s = level.rate_per_s, level.latency.p99_s
        title = element("title", f"{rate:g}/s: p99 {1000 * p99_s:.0f} ms, {level.errors} errors")
        class_ = "dot broken" if rate >= seen.broken_per_s else "dot"
        parts.append(element("circle", title, cx=x(rate), cy=times.y(1000 * p99_s), r=4, class_=class_))
    return drawing(_WIDTH, _HEIGHT, f"Predicted and measured latency. {summary(seen, bound_s)}", *parts)


def _curve(network: Network, most: float, times: Panel, x: Any) -> str:
    """The curve up to the upper edge of the chart."""
    points = []
    for number in range(_POINTS + 1):
        rate = most * number / _POINTS
        p99_ms = 1000 * network.latency(rate).p99_s
        points.append(f"{x(rate):.1f} {times.y(min(p99_ms, 1e9)):.1f}")
        if p99_ms > times.levels[-1]:
            break
    return "M" + "L".join(points)
