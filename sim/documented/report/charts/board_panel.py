"""Draws a panel's values over time, with its limit, in the colours of the page."""

from __future__ import annotations

import math
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from markupsafe import Markup

from sim.documented.boards.asking import is_bad, limit_of
from sim.documented.boards.time_series import TimeSeries
from sim.report.charts.svg import drawing, element, line, text, ticks
from sim.report.labels import number_text

COLOURS = 8
"""How many colours the page's style has for series."""
_WIDTH, _HEIGHT = 440.0, 170.0
_LEFT, _RIGHT, _TOP, _BOTTOM = 56.0, 432.0, 10.0, 146.0
_STEPS = 3
_KIB = 1024.0


@dataclass(frozen=True, slots=True)
class LegendRow:
    """One line of a panel's legend. ``latest`` is empty for a series that has ended, ``colour`` is its curve's."""

    name: str
    latest: str
    most: str
    bad: bool
    colour: int


@dataclass(frozen=True, slots=True)
class DrawnPanel:
    """``picture`` is empty for a panel that shows the latest value alone."""

    title: str
    description: str
    rows: tuple[LegendRow, ...]
    picture: Markup


def value_text(value: float, unit: str) -> str:
    """A value with its unit, for one of Grafana's names of units."""
    match unit:
        case "percentunit":
            return f"{_rounded(100 * value)} %"
        case "percent":
            return f"{_rounded(value)} %"
        case "s":
            return f"{_rounded(value)} s" if value >= 1 or not value else f"{_rounded(1000 * value)} ms"
        case "bytes" | "Bps":
            power = _power(value)
            size = f"{_rounded(value / _KIB**power)} {('B', 'KiB', 'MiB', 'GiB', 'TiB')[power]}"
            return f"{size}/s" if unit == "Bps" else size
        case "reqps" | "ops":
            return f"{_rounded(value)}/s"
        case _:
            return _rounded(value)


def _power(value: float) -> int:
    """The power of 1024 in whose unit a size is written."""
    return min(4, int(math.log(abs(value), _KIB))) if abs(value) >= 1 else 0


def _levels(most: float, unit: str) -> Sequence[float]:
    """Round values in the unit that they are written in, from 0 up to at least ``most``."""
    size = _KIB ** _power(most) if unit in {"bytes", "Bps"} else 1.0
    return [size * level for level in ticks(most / size, _STEPS)] if most > 0 else (0.0, 1.0)


def _rounded(value: float) -> str:
    return number_text(float(f"{value:.3g}"))


def drawn_panel(
    panel: Mapping[str, Any], courses: Sequence[TimeSeries], from_s: float, to_s: float, *, live_since_s: float
) -> DrawnPanel:
    """A series without a value since ``live_since_s`` has ended."""
    unit = panel["fieldConfig"]["defaults"]["unit"]
    rows = []
    for number, course in enumerate(courses):
        latest = course.latest(live_since_s)
        shown, bad = ("", False) if latest is None else (value_text(latest, unit), is_bad(panel, latest))
        rows.append(LegendRow(course.name, shown, value_text(max(course.numbers), unit), bad, number % COLOURS))
    picture = Markup("") if panel.get("type") == "stat" else chart(panel, courses, from_s, to_s)
    return DrawnPanel(panel["title"], panel["description"], tuple(sorted(rows, key=lambda row: not row.bad)), picture)


def chart(panel: Mapping[str, Any], courses: Sequence[TimeSeries], from_s: float, to_s: float) -> Markup:
    """``limit`` is drawn if it is near the values."""
    unit, limit = panel["fieldConfig"]["defaults"]["unit"], limit_of(panel)
    most = max((value for course in courses for value in course.numbers), default=0.0)
    if limit is not None and (most >= limit / 2 or is_bad(panel, 0.0)):
        most = max(most, limit)
    levels = _levels(most, unit)

    def x(at_s: float) -> float:
        return _LEFT + (_RIGHT - _LEFT) * (at_s - from_s) / (to_s - from_s)

    def y(value: float) -> float:
        return _BOTTOM - (_BOTTOM - _TOP) * min(max(value, 0.0), levels[-1]) / levels[-1]

    parts: list[Markup] = []
    for level in levels:
        parts += [
            line(_LEFT, y(level), _RIGHT, y(level), "grid"),
            text(_LEFT - 6, y(level) + 4, value_text(level, unit), "tick", "end"),
        ]
    for share, anchor in ((0.0, "start"), (0.5, "middle"), (1.0, "end")):
        at_s = from_s + share * (to_s - from_s)
        parts.append(text(x(at_s), _BOTTOM + 18, time.strftime("%H:%M", time.localtime(at_s)), "tick", anchor))
    if limit is not None and 0 < limit <= levels[-1]:
        parts.append(line(_LEFT, y(limit), _RIGHT, y(limit), "bound"))
    for number, course in enumerate(courses):
        drawn = "".join(
            f"{'M' if before is None or math.isnan(before) else 'L'}{x(at_s):.1f} {y(value):.1f}"
            for before, (at_s, value) in zip((None, *(v for _, v in course.points)), course.points, strict=False)
            if not math.isnan(value)
        )
        parts.append(element("path", element("title", course.name), d=drawn, class_=f"course of-{number % COLOURS}"))
    latest = ", ".join(f"{course.name} {value_text(course.numbers[-1], unit)}" for course in courses if course.numbers)
    return drawing(_WIDTH, _HEIGHT, f"{panel['title']}: {latest or 'no data'}", *parts)
