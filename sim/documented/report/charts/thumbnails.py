"""Small charts for the report's first screen. Each has a full-size version further down the page."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Sequence

from markupsafe import Markup

from sim.checks.statistics.percentiles import percentile
from sim.history import Outcome
from sim.report.charts.isolation import AccessResult, State, summary, worst
from sim.report.charts.operations import Operations
from sim.report.charts.svg import box, clipped, drawing, line, path, text
from sim.report.labels import duration_text
from sim.stacks.server_rows import ServerRow

MOST_DRILLS = 4

_WIDTH, _HEIGHT = 232.0, 144.0
_CELL_CLASSES = {
    State.REFUSED: "cell",
    State.OPEN: "cell good",
    State.INCONCLUSIVE: "cell unsure",
    State.BLOCKED: "cell bad",
    State.BREACH: "cell bad",
}
_SLICES = 116
_CURVE_POINTS = 60


def matrix(questions: Sequence[AccessResult]) -> Markup:
    """One cell per source and target, in the colour of its worst answer. The longer axis is horizontal."""
    states: dict[tuple[str, str], list[State]] = defaultdict(list)
    for question in questions:
        states[question.source, question.target].append(question.state)
    sources, targets = ({name: n for n, name in enumerate(dict.fromkeys(axis))} for axis in zip(*states, strict=True))
    turned = len(sources) > len(targets)
    width, height = _WIDTH / max(len(sources), len(targets)), _HEIGHT / min(len(sources), len(targets))
    cells: dict[str, list[str]] = defaultdict(list)
    for (source, target), answers in states.items():
        column, row = (sources[source], targets[target]) if turned else (targets[target], sources[source])
        cells[_CELL_CLASSES[worst(answers)]].append(
            f"M{column * width:.1f} {row * height:.1f}h{width * 0.85:.1f}v{height * 0.85:.1f}h{-width * 0.85:.1f}z"
        )
    parts = (path("".join(shapes), class_) for class_, shapes in cells.items())
    return drawing(_WIDTH, _HEIGHT, f"Access matrix: {summary(questions)}", *parts)


def drills(rows: Sequence[tuple[str, float, Operations]]) -> Markup:
    """One line per (name, RTO in seconds, operations): when operations were confirmed, and when faults were active."""
    parts = []
    for number, (name, rto_s, seen) in enumerate(rows):
        top = number * _HEIGHT / MOST_DRILLS
        per_s = _WIDTH / (seen.end_s or 1.0)
        parts += [
            text(0, top + 10, clipped(name, 30), "tick"),
            text(_WIDTH, top + 10, duration_text(rto_s) if rto_s else "0 ms", "tick strong", "end"),
            *(box(b.from_s * per_s, top + 14, (b.to_s - b.from_s) * per_s, 17, "fault-band") for b in seen.bands),
        ]
        step = _WIDTH / _SLICES
        confirmed = {min(_SLICES - 1, int(t_s * per_s / step)) for t_s, outcome in seen.done if outcome is Outcome.OK}
        parts.append(
            path("".join(f"M{n * step:g} {top + 18:g}h{step:g}v9h-{step:g}z" for n in sorted(confirmed)), "op ok")
        )
    label = ", ".join(f"{name} {duration_text(rto_s)}" for name, rto_s, _ in rows)
    return drawing(_WIDTH, _HEIGHT, f"Recovery times: {label}", *parts)


def latency_curve(ordered_s: Sequence[float]) -> Markup:
    """Latency by percentile, with the axis stretched towards the slowest."""
    decades, top, bottom = math.log10(len(ordered_s)), 16.0, _HEIGHT - 18
    slowest_s = ordered_s[-1] or 1.0
    points = [
        f"{_WIDTH * n / _CURVE_POINTS:.1f} "
        f"{bottom - (bottom - top) * percentile(ordered_s, 1 - 10 ** (-decades * n / _CURVE_POINTS)) / slowest_s:.1f}"
        for n in range(_CURVE_POINTS)
    ]
    parts = [
        line(0, bottom, _WIDTH, bottom, "axis"),
        text(_WIDTH, 10, f"slowest {duration_text(ordered_s[-1])}", "tick", "end"),
    ]
    for share in (0.5, 0.9, 0.99):
        x = _WIDTH * -math.log10(1 - share) / decades
        if x < _WIDTH - 12:
            parts += [line(x, top, x, bottom, "grid"), text(x, _HEIGHT - 4, f"p{share * 100:g}", "tick", "middle")]
    parts.append(path("M" + "L".join([*points, f"{_WIDTH:g} {top:g}"]), "curve due"))
    return drawing(_WIDTH, _HEIGHT, f"Latency curve: p99 {duration_text(percentile(ordered_s, 0.99))}", *parts)


def topology(servers: Sequence[ServerRow]) -> Markup:
    """One line per namespace, one square per server, in the colour of its state at the end of the run."""
    namespaces: dict[str, list[ServerRow]] = defaultdict(list)
    for server in servers:
        namespaces[server.namespace].append(server)
    height = min(28.0, _HEIGHT / len(namespaces))
    step = min(12.0, _WIDTH / max(map(len, namespaces.values())))
    parts = []
    for row, (namespace, members) in enumerate(namespaces.items()):
        parts.append(text(0, row * height + 9, clipped(namespace, 36), "tick"))
        for column, server in enumerate(members):
            class_ = "cell good" if server.state in {"ready", "running"} else "cell bad"
            title = f"{server.name}: {server.state}"
            parts.append(box(column * step, row * height + 12, step * 0.8, height * 0.36, class_, title=title))
    return drawing(_WIDTH, _HEIGHT, f"{len(servers)} servers by namespace", *parts)
