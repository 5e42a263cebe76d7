"""The map of ``sim verify``: a box for each workload, and an arrow to each that it needs."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping
from dataclasses import replace
from itertools import pairwise

from markupsafe import Markup

from sim.report.charts.layers import MANY_EDGES, Layout, laid_out
from sim.report.charts.server_boxes import BOX_HEIGHT, Box, draw_box
from sim.report.charts.svg import clipped, drawing, element, path

_COLUMNS = 4
_BOX_WIDTH, _PITCH, _MARGIN = 200.0, 256.0, 4.0
_BULGE = 26.0
_TALL, _WIDE_BOX, _WIDE_PITCH = 400.0, 250.0, 360.0
"""A tall map with few columns has room for longer names, and needs it for its steep arrows."""
_BESIDE_NAME, _CHARACTER = 54.0, 6.9


def workload_map(boxes: Mapping[str, Box], needs: Mapping[str, Collection[str]], label: str) -> Markup:
    """Where a box has many arrows, they are faint. Pointing at a box shows all of its own."""
    layout = laid_out(needs, _COLUMNS)
    has_arc = any(layout.column[a] == layout.column[b] == 0 for a, own in needs.items() for b in own)
    left = _MARGIN + _BULGE * has_arc
    is_tall = layout.height > _TALL and layout.columns < _COLUMNS
    width, pitch = (_WIDE_BOX, _WIDE_PITCH) if is_tall else (_BOX_WIDTH, _PITCH)
    room = int((width - _BESIDE_NAME) / _CHARACTER)
    xs = [left + pitch * at for at in range(layout.columns)]
    incoming: dict[str, list[str]] = defaultdict(list)
    own: dict[str, list[str]] = defaultdict(list)
    for source, targets in needs.items():
        for target in targets:
            arrow = _arrow(layout, xs, width, source, target)
            incoming[target].append(arrow)
            own[source].append(arrow)
    faint = {each for bundle in (*incoming.values(), *own.values()) if len(bundle) > MANY_EDGES for each in bundle}
    plain = [each for bundle in own.values() for each in bundle if each not in faint]
    arrows = [path("".join(sorted(faint)), "need faint"), path("".join(plain), "need")]
    nodes = [
        element(
            "g",
            path("".join((*own[name], *incoming.get(name, ()))), "need own"),
            draw_box(
                xs[at],
                layout.y[at, name] - BOX_HEIGHT / 2,
                width,
                replace(boxes[name], name=clipped(boxes[name].name, room)),
            ),
            class_="node",
        )
        for name, at in layout.column.items()
    ]
    return drawing(xs[-1] + width + _MARGIN, layout.height, label, *arrows, *nodes)


def _arrow(layout: Layout, xs: list[float], width: float, source: str, target: str) -> str:
    """Within one column it is an arc on the left."""
    route = layout.route(source, target)
    x, y = xs[route[0][0]], layout.y[route[0]]
    head = "m-6-3.5l6 3.5l-6 3.5"
    if layout.column[source] == layout.column[target]:
        end_y = layout.y[route[-1]]
        return (
            f"M{x:.0f} {y + 6:.0f}C{x - _BULGE:.0f} {y + 6:.0f} {x - _BULGE:.0f} {end_y:.0f} {x:.0f} {end_y:.0f}{head}"
        )
    parts: list[str] = []
    for before, after in pairwise(route):
        from_x, to_x, from_y, to_y = xs[before[0]] + width, xs[after[0]], layout.y[before], layout.y[after]
        middle = (from_x + to_x) / 2
        parts.append(
            f"{'H' if parts else 'M'}{from_x:.0f}{'' if parts else f' {y:.0f}'}"
            f"C{middle:.0f} {from_y:.0f} {middle:.0f} {to_y:.0f} {to_x - 7:.0f} {to_y:.0f}h7"
        )
    return "".join((*parts, head))
