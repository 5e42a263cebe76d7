"""The Grafana boards' own files, asked of the stack's Prometheus and drawn for the page."""

from __future__ import annotations

import math
import time
from collections.abc import Mapping, Sequence
from typing import Any

from sim.documented.boards.asking import choice, values_of
from sim.documented.boards.time_series import query_panel
from sim.documented.report.charts.board_panel import DrawnPanel, drawn_panel
from sim.documented.servers.prometheus.alerts import any_prometheus
from sim.documented.servers.prometheus.client import PrometheusServer
from sim.stacks.live_stack import LiveStack

_POINTS = 120


def values(stack: LiveStack, board: Mapping[str, Any]) -> tuple[str, tuple[str, ...]]:
    """The name of the board's variable and its values; empty for a board without one."""
    variable = choice(board)
    if variable is None:
        return "", ()
    return variable.name, any_prometheus(stack, lambda server: values_of(variable, server.query(variable.metric)))


def drawn(stack: LiveStack, board: Mapping[str, Any], chosen: str, minutes: int) -> Sequence[DrawnPanel]:
    """Draws a board's panels. ``chosen`` is a value of the board's variable; all of them if empty."""
    name, known = values(stack, board)
    selection = {name: (chosen,) if chosen else known} if name else {}
    to_s = time.time()
    from_s = to_s - 60 * minutes

    def draw(server: PrometheusServer) -> Sequence[DrawnPanel]:
        return [_panel(server, panel, selection, from_s, to_s) for panel in board["panels"]]

    return any_prometheus(stack, draw)


def _panel(
    server: PrometheusServer,
    panel: Mapping[str, Any],
    selection: Mapping[str, Sequence[str]],
    from_s: float,
    to_s: float,
) -> DrawnPanel:
    step_s = max(math.ceil((to_s - from_s) / _POINTS), 5)
    found = query_panel(server, panel, selection, from_s, to_s, step_s=step_s)
    return drawn_panel(panel, found, from_s, to_s, live_since_s=to_s - 2 * step_s)
