"""Chart of a load that increases step by step: throughput, latency, and the knee."""

from __future__ import annotations

from markupsafe import Markup

from sim.checks.statistics.load_history import Load
from sim.checks.statistics.load_steps import Climb, Promise, carried
from sim.report.charts.panel import Panel
from sim.report.charts.svg import drawing, element, line, path, text, ticks
from sim.report.labels import number_text

_WIDTH, _HEIGHT = 900.0, 384.0
_LEFT, _RIGHT = 56.0, 872.0
_CARRIED = (40.0, 160.0)
_TIMES = (206.0, 330.0)


def summary(found: Climb) -> str:
    """Up to which rate the objectives were met, as in the verdict."""
    if found.knee is None:
        return "The objectives are missed at the lowest rate." if found.broken else "No rate could be evaluated."
    met = f"Objectives met up to {number_text(found.knee.rate_per_s)} requests a second"
    if found.broken is not None:
        return f"{met}, missed at {number_text(found.broken.rate_per_s)}."
    return f"{met}, the highest rate tried." if found.knee is found.steps[-1] else f"{met}."


def load_steps(found: Climb, promise: Promise) -> Markup:
    steps, bound_s = found.steps, promise.p99_s
    rates = ticks(steps[-1].rate_per_s * 1.02, 8)
    answered = Panel.of("successful responses a second", _CARRIED, max(max(s.rate_per_s, s.good_per_s) for s in steps))
    times = Panel.of("milliseconds, 99th percentile", _TIMES, 1020 * max(bound_s, *(_p99_s(s) for s in steps)))

    def x(rate: float) -> float:
        return _LEFT + (_RIGHT - _LEFT) * rate / rates[-1]

    most = min(rates[-1], answered.levels[-1])
    at = times.y(1000 * bound_s)
    parts = [
        *answered.axes(_LEFT, _RIGHT),
        *times.axes(_LEFT, _RIGHT),
        *(text(x(rate), _TIMES[1] + 18, number_text(rate), "tick", "middle") for rate in rates),
        text(_RIGHT, _TIMES[1] + 36, "requests a second, offered", "tick", "end"),
        line(x(0), answered.y(0), x(most), answered.y(most), "ideal"),
        line(_LEFT, at, _RIGHT, at, "bound"),
        text(_LEFT + 6, at - 5, "objective", "tick fault-name"),
        path("M" + "L".join(f"{x(s.rate_per_s):.1f} {answered.y(s.good_per_s):.1f}" for s in steps), "curve due"),
        path("M" + "L".join(f"{x(s.rate_per_s):.1f} {times.y(1000 * _p99_s(s)):.1f}" for s in steps), "curve due"),
    ]
    for step in steps:
        class_ = "dot broken" if carried(step, promise) is False else "dot"
        heights = (answered.y(step.good_per_s), times.y(1000 * _p99_s(step)))
        parts += [
            element("circle", element("title", _tooltip(step)), cx=x(step.rate_per_s), cy=y, r=4, class_=class_)
            for y in heights
        ]
    if found.knee is not None and found.broken is not None:
        parts += _knee(x(found.knee.rate_per_s), found.knee)
    return drawing(_WIDTH, _HEIGHT, f"Load step by step: {summary(found)}", *parts)


def _p99_s(step: Load) -> float:
    return step.latencies.quantile_s(0.99)


def _tooltip(step: Load) -> str:
    answered = f"{step.rate_per_s:g}/s offered: {step.good_per_s:.1f}/s successful"
    return f"{answered}, p99 {1000 * _p99_s(step):.0f} ms, {step.error_count} errors"


def _knee(place: float, good: Load) -> list[Markup]:
    near_end = place > _RIGHT - 140
    return [
        line(place, _CARRIED[0] - 6, place, _TIMES[1], "leader-mark"),
        text(
            place + (-6 if near_end else 6),
            _CARRIED[0] + 2,
            f"knee {number_text(good.rate_per_s)}/s",
            "tick strong halo",
            "end" if near_end else None,
        ),
    ]
