"""One workload in one drill as a strip that stretches to any width. Its words are beside it, in HTML."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import groupby

from markupsafe import Markup

from sim.history import Outcome
from sim.report.charts.operations import STACK, Band, Operations
from sim.report.charts.svg import box, element, path
from sim.verify.report.pictures.strip import Strip

_WIDTH = 1000.0
_HEIGHT = 30.0
_BAR_TOP = 9.0
_BAR_HEIGHT = 14.0
_MIN_FAULT_WIDTH = 3
_MAX_SLICES = 150
_MIN_SLICE_DURATION_S = 0.5
_WORST_LAST = (*(f"op {outcome.value.lower()}" for outcome in STACK), "repeated", "stuck", "lost")
"""The CSS classes of a slice of time."""


def draw_strip(strip: Strip, span_s: float) -> Markup:
    """Draws the strip. Each slice of time has the colour of its worst operation, so that a single failure shows."""

    def x(t_s: float) -> float:
        return _WIDTH * min(t_s, span_s) / span_s

    fault_from_s, fault_to_s = strip.fault_s
    fault_width = max(x(fault_to_s) - x(fault_from_s), _MIN_FAULT_WIDTH)
    parts = [box(x(fault_from_s), 0, fault_width, _HEIGHT, "fault-band")]
    for from_s, to_s, css_class in _stretches(strip, span_s):
        parts.append(box(x(from_s), _BAR_TOP, x(to_s) - x(from_s), _BAR_HEIGHT, css_class))
    if strip.new_pods_s:
        parts.append(_ticks(map(x, strip.new_pods_s), top=2, length=4, css_class="new-pod"))
    if strip.restarts_s:
        parts.append(_ticks(map(x, strip.restarts_s), top=1, length=7, css_class="restart"))
    if strip.recovered_s is not None:
        parts.append(_ticks([x(strip.recovered_s)], top=0, length=_HEIGHT, css_class="recovered"))
    return element("svg", *parts, viewBox=f"0 0 {_WIDTH:g} {_HEIGHT:g}", preserveAspectRatio="none", aria_hidden="true")


def _ticks(xs: Iterable[float], *, top: float, length: float, css_class: str) -> Markup:
    """A vertical line at each x."""
    return path("".join(f"M{x:.0f} {top:g}v{length:g}" for x in xs), css_class)


def _stretches(strip: Strip, span_s: float) -> Iterator[tuple[float, float, str]]:
    """Start, end and CSS class of each stretch of slices that have the same worst outcome."""
    slice_s = max(span_s / _MAX_SLICES, _MIN_SLICE_DURATION_S)
    worst_of_slice: dict[int, int] = defaultdict(int)
    for t_s, outcome in strip.done:
        index = int(t_s / slice_s)
        worst_of_slice[index] = max(worst_of_slice[index], STACK.index(outcome))
    if writes := strip.writes:
        for harm, times_s in (("repeated", writes.repeated_s), ("stuck", writes.stuck_s), ("lost", writes.lost_s)):
            for t_s in times_s:
                worst_of_slice[int(t_s / slice_s)] = _WORST_LAST.index(harm)
    slice_count = max(worst_of_slice, default=-1) + 1
    for rank, stretch in groupby(range(slice_count), worst_of_slice.get):
        if rank is not None:
            indexes = list(stretch)
            yield indexes[0] * slice_s, (indexes[-1] + 1) * slice_s, _WORST_LAST[rank]


def as_operations(strip: Strip, drill: str) -> Operations | None:
    """The strip as the timeline of ``sim run`` takes it; None if no operation succeeded."""
    if all(outcome is not Outcome.OK for _, outcome in strip.done):
        return None
    fault = Band(drill, *strip.fault_s, healed=True)
    return Operations(origin_s=0.0, end_s=strip.end_s, done=strip.done, bands=(fault,), leaders=())
