"""One workload in one drill as a strip that stretches to any width. Its words are beside it, in HTML."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from itertools import groupby

from markupsafe import Markup

from sim.history import Outcome
from sim.report.charts.operations import STACK, Band, Operations
from sim.report.charts.svg import box, element, path
from sim.verify.report.pictures.timelines import Lane

_WIDTH, _HEIGHT = 1000.0, 30.0
_TOP, _BAR = 9.0, 14.0
_MOST_SLICES, _SHORTEST_SLICE_S = 150, 0.5
_LOST = "lost"
_WORST_LAST = (*(f"op {each.value.lower()}" for each in STACK), _LOST)


def strip(lane: Lane, span_s: float) -> Markup:
    """Each slice of time has the colour of its worst operation, so that a single failure shows."""

    def x(t_s: float) -> float:
        return _WIDTH * min(t_s, span_s) / span_s

    from_s, to_s = lane.fault_s
    parts = [box(x(from_s), 0, max(x(to_s) - x(from_s), 3), _HEIGHT, "fault-band")]
    parts += (box(x(a), _TOP, x(b) - x(a), _BAR, class_) for a, b, class_ in _runs(lane, span_s))
    recovered_s = () if lane.recovered_s is None else (lane.recovered_s,)
    for class_, times_s, rows in (
        ("new-pod", lane.new_pods_s, "2v4"),
        ("restart", lane.restarts_s, "1v7"),
        ("recovered", recovered_s, f"0v{_HEIGHT:g}"),
    ):
        if times_s:
            parts.append(path("".join(f"M{x(each):.0f} {rows}" for each in times_s), class_))
    return element("svg", *parts, viewBox=f"0 0 {_WIDTH:g} {_HEIGHT:g}", preserveAspectRatio="none", aria_hidden="true")


def _runs(lane: Lane, span_s: float) -> Iterator[tuple[float, float, str]]:
    slice_s = max(span_s / _MOST_SLICES, _SHORTEST_SLICE_S)
    worst: dict[int, int] = defaultdict(int)
    for t_s, outcome in lane.done:
        worst[int(t_s / slice_s)] = max(worst[int(t_s / slice_s)], STACK.index(outcome))
    worst |= {int(t_s / slice_s): _WORST_LAST.index(_LOST) for t_s in (lane.writes.lost_s if lane.writes else ())}
    for rank, run in groupby(range(max(worst, default=-1) + 1), worst.get):
        if rank is not None:
            slices = list(run)
            yield slices[0] * slice_s, (slices[-1] + 1) * slice_s, _WORST_LAST[rank]


def as_operations(lane: Lane, drill: str) -> Operations | None:
    """For the timeline of ``sim run``. None if nothing was confirmed."""
    if all(outcome is not Outcome.OK for _, outcome in lane.done):
        return None
    end_s = max(lane.end_s, lane.done[-1][0])
    return Operations(0.0, end_s, lane.done, (Band(drill, *lane.fault_s, healed=True),), ())
