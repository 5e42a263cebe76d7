"""Draws operations over time: rate by outcome, slowest latency, faults, new leaders and the longest outage."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from markupsafe import Markup

from sim.history import Outcome
from sim.report.charts import slowest_operations
from sim.report.charts.operations import MOST_NAMED, STACK, Band, Operations, summary
from sim.report.charts.svg import box, clipped, drawing, line, round_step, text, ticks
from sim.report.labels import number_text

_WIDTH = 900.0
_LEFT, _RIGHT, _BOTTOM = 56.0, 884.0, 250.0
_TOP, _TOP_UNDER_MARKS = 30.0, 74.0
_HEIGHT = 288.0
_LEADER_ROWS = (30.0, 44.0)
_GAP_ROW = 60.0
_LABEL_WIDTH = 170.0
"""The width of the label of an outage."""
_MOST_BARS = 110
_NAME_WIDTH = 120.0
_Scale = Callable[[float], float]


def operations_timeline(seen: Operations) -> Markup:
    """Stacked bars, one per time slice, with confirmed operations at the bottom."""
    slices = time_slices(seen)
    top = max(sum(stack.values()) / (to_s - from_s) for from_s, to_s, stack in slices)
    rates = ticks(top, 4)
    span_s = slices[-1][1]
    ceiling = _TOP_UNDER_MARKS if seen.bands or seen.leaders else _TOP

    def x(t_s: float) -> float:
        return _LEFT + (_RIGHT - _LEFT) * t_s / span_s

    def y(rate: float) -> float:
        return _BOTTOM - (_BOTTOM - ceiling) * rate / rates[-1]

    parts = [
        box(x(b.from_s), ceiling, max(x(b.to_s) - x(b.from_s), 2), _BOTTOM - ceiling, "fault-band") for b in seen.bands
    ]
    for rate in rates:
        parts += [
            line(_LEFT, y(rate), _RIGHT, y(rate), "grid"),
            text(_LEFT - 8, y(rate) + 4, number_text(rate), "tick", "end"),
        ]
    parts.append(text(_LEFT - 44, 14, "operations a second", "label quiet"))
    for from_s, to_s, stack in slices:
        parts += _bar(stack, (from_s, to_s), x, y, refused=seen.only_refused)
    for at_s in ticks(span_s, 10):
        if at_s <= span_s:
            parts.append(text(x(at_s), _BOTTOM + 18, f"{at_s:g} s", "tick", "middle"))
    parts.append(line(_LEFT, _BOTTOM, _RIGHT, _BOTTOM, "axis"))
    parts += _marks(seen, x)
    slowest = _slowest(seen, slices)
    if slowest:
        parts += slowest_operations.strip(slowest, _LEFT, _RIGHT, x)
    height = slowest_operations.HEIGHT if slowest else _HEIGHT
    return drawing(_WIDTH, height, f"Operations over time: {summary(seen)}", *parts)


def _slowest(
    seen: Operations, slices: Sequence[tuple[float, float, dict[Outcome, int]]]
) -> list[tuple[float, float, float]]:
    width_s = slices[0][1] - slices[0][0] or 1.0
    worst: dict[int, float] = {}
    for t_s, latency_s in seen.latencies:
        index = min(int(t_s / width_s), len(slices) - 1)
        worst[index] = max(worst.get(index, 0.0), latency_s)
    return [(slices[i][0], slices[i][1], latency_s) for i, latency_s in sorted(worst.items())]


def time_slices(seen: Operations) -> list[tuple[float, float, dict[Outcome, int]]]:
    """Equal time slices. The last one includes the remainder, because a shorter slice would look like a drop."""
    width_s = round_step(seen.end_s or 1.0, _MOST_BARS)
    count = max(1, int(seen.end_s / width_s + 1e-9))
    stacks = [dict.fromkeys(STACK, 0) for _ in range(count)]
    for t_s, outcome in seen.done:
        stacks[min(int(t_s / width_s), count - 1)][outcome] += 1
    ends_s = [*(width_s * i for i in range(1, count)), max(seen.end_s, width_s * count)]
    return [(width_s * i, ends_s[i], stack) for i, stack in enumerate(stacks)]


def _bar(
    stack: dict[Outcome, int], span_s: tuple[float, float], x: _Scale, y: _Scale, *, refused: bool
) -> list[Markup]:
    drawn, base = [], 0.0
    from_s, to_s = span_s
    for outcome in STACK:
        if stack[outcome]:
            rate = stack[outcome] / (to_s - from_s)
            named = "REFUSED" if refused and outcome is Outcome.FAILED else outcome.value
            title = f"{from_s:g} to {to_s:g} s: {number_text(round(rate, 1))}/s {named}"
            width = max(x(to_s) - x(from_s) - 1, 0.8)
            height = y(base) - y(base + rate)
            drawn.append(box(x(from_s), y(base + rate), width, height, f"op {named.lower()}", title=title))
            base += rate
    return drawn


def _marks(seen: Operations, x: _Scale) -> list[Markup]:
    parts = []
    for row, (at_s, leader) in enumerate(seen.leaders):
        label_y = _LEADER_ROWS[row % 2]
        near_end = x(at_s) > _RIGHT - 170
        parts.append(line(x(at_s), label_y - 8, x(at_s), _BOTTOM, "leader-mark"))
        if len(seen.leaders) > MOST_NAMED:
            continue
        parts.append(
            text(
                x(at_s) + (-5 if near_end else 5),
                label_y,
                f"leader {clipped(leader, 36)}",
                "tick strong",
                "end" if near_end else None,
            )
        )
    parts += [line(x(at_s), _BOTTOM, x(at_s), _BOTTOM + 7, "restart-mark") for at_s in seen.restarts]
    parts += _names(seen, x)
    if gap := seen.longest_gap:
        left, right, at = x(gap[0]), x(gap[1]), _GAP_ROW
        words = f"{gap[1] - gap[0]:.2f} s without a confirmation"
        parts += [
            line(left, at, right, at, "silence"),
            line(left, at - 6, left, at + 6, "silence"),
            line(right, at - 6, right, at + 6, "silence"),
            _label(left, right, at, words),
        ]
    return parts


def _label(left: float, right: float, at: float, words: str) -> Markup:
    """The label to the right of its line, else to the left, else above the middle, so that it is never cut off."""
    if right <= _RIGHT - _LABEL_WIDTH:
        return text(right + 8, at + 4, words, "tick strong")
    if left >= _LEFT + _LABEL_WIDTH:
        return text(left - 8, at + 4, words, "tick strong", "end")
    return text(
        min(max((left + right) / 2, _LEFT + _LABEL_WIDTH / 2), _RIGHT - _LABEL_WIDTH / 2),
        at - 7,
        words,
        "tick strong halo",
        "middle",
    )


def _names(seen: Operations, x: _Scale) -> list[Markup]:
    """The fault names below the start of each fault. Faults of one name that start close together share a label."""
    shared: list[tuple[Band, str, int]] = []
    for number, band in enumerate(seen.bands, 1):
        label = band.name if band.healed else f"{band.name} (never healed)"
        if len(seen.bands) > MOST_NAMED:
            label = str(number)
        elif shared and shared[-1][1] == label and x(band.from_s) - x(shared[-1][0].from_s) < _NAME_WIDTH:
            shared[-1] = (shared[-1][0], label, shared[-1][2] + 1)
            continue
        shared.append((band, label, 1))
    parts = []
    for band, label, times in shared:
        near_end = x(band.from_s) > _RIGHT - 170
        words = f"{clipped(label, 34)} ×{times}" if times > 1 else clipped(label, 34)  # noqa: RUF001 - times
        parts.append(
            text(
                x(band.to_s) if near_end else x(band.from_s) + 4,
                _BOTTOM + 32,
                f"▲ {words}",
                "tick fault-name",
                "end" if near_end else None,
            )
        )
    return parts
