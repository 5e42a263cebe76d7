"""Looks up what the boards and alerts showed while requests failed, once all scenarios have run.

Prometheus scrapes a failure up to half a minute later and stores it, so it is queried at the end of the run, for all
boards at once.
"""

from __future__ import annotations

import math
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, Final, NamedTuple

from sim.checks.operations import FAILED_REQUESTS
from sim.clock import Clock
from sim.documented.backends.stack_under_test import StackUnderTest
from sim.documented.boards.asking import choice, is_bad, limit_of, values_of
from sim.documented.boards.grafana import board_documents
from sim.documented.boards.shop import FAILED_REQUESTS as FAILED_REQUESTS_PANEL
from sim.documented.boards.time_series import TimeSeries, query_panel
from sim.documented.failed_requests.evidence import (
    ActiveAlert,
    FailedRequests,
    SeenPanel,
    Signals,
    as_observation,
    read_failures,
)
from sim.errors import SimError
from sim.history import History
from sim.servers.protocols.monitoring_protocol import Courses, MetricsServer
from sim.topology.model import Topology

_STEP_S: Final = 15.0
_MOST_STEPS: Final = 1000
_AROUND_S: Final = 60.0
"""Two scrape intervals: the baseline before a scenario, and the time after a failure until it shows in the metrics."""
_RECENT_S: Final = 600.0
_MOST_PANELS: Final = 3
_MOST_SERIES: Final = 5
_NO_PROMETHEUS: Final = "this stack has no Prometheus"
_MACHINE: Final = "node_"
"""Metrics of the shared host, whose other work says nothing about the platform."""
_ACTIVE: Final = 'ALERTS{alertstate=~"pending|firing"}'


@dataclass(frozen=True, slots=True)
class MonitoredPeriod:
    """All panels with a limit, and all alerts, every ``step_s``. ``panels``: title of the board, panel, series."""

    panels: Sequence[tuple[str, Mapping[str, Any], Sequence[TimeSeries]]]
    alerts: Courses
    step_s: float


def record_signals(stack: StackUnderTest, topology: Topology, clock: Clock, history: History, origin_s: float) -> None:
    """For each scenario with failed requests in the history."""
    failures = [found for found in read_failures(history.of(FAILED_REQUESTS)).values() if found.count]
    if not failures:
        return
    now_s = clock.now_s() - origin_s
    zero_unix_s = time.time() - now_s
    from_s, to_s = min(found.began_s for found in failures) - _AROUND_S, now_s
    try:
        watched = _ask(stack, topology, zero_unix_s + from_s, zero_unix_s + to_s)
    except Exception as error:  # noqa: BLE001 - a mistake here must not cost the run its report
        watched = f"{type(error).__name__}: {error}"
    for found in failures:
        if isinstance(watched, str):
            seen = Signals(found.scenario, missing=watched)
        else:
            seen = signals(watched, topology, found, zero_unix_s)
        history.append(as_observation(now_s, seen))


def _ask(stack: StackUnderTest, topology: Topology, from_s: float, to_s: float) -> MonitoredPeriod | str:
    """The answer of the first replica that gives one, else why there is none."""
    silence = _NO_PROMETHEUS
    for server in stack.plan.of_kind("prometheus"):
        try:
            return watch(stack.servers.prometheus(server.name), topology, from_s, to_s)
        except SimError as error:
            silence = error.what
    return silence


def watch(server: MetricsServer, topology: Topology, from_s: float, to_s: float) -> MonitoredPeriod:
    """Query all panels and alerts between two Unix times. The end is an extra step, so the latest samples count."""
    step_s = max(_STEP_S, math.ceil((to_s - from_s) / _MOST_STEPS))
    from_s = to_s - step_s * math.ceil((to_s - from_s) / step_s)
    panels = []
    for board in board_documents(topology).values():
        variable = choice(board)
        chosen = {variable.name: values_of(variable, server.query(variable.metric))} if variable else {}
        panels += [
            (board["title"], panel, query_panel(server, panel, chosen, from_s, to_s, step_s=step_s))
            for panel in board["panels"]
            if limit_of(panel) is not None and panel["type"] != "stat" and _MACHINE not in str(panel["targets"])
        ]
    of_machine = {job.name for job in topology.monitoring.prometheus.scrape_jobs if job.target == "node"}
    alerts = server.query_range(_ACTIVE, from_s, to_s, step_s)
    return MonitoredPeriod(panels, [series for series in alerts if series[0].get("job") not in of_machine], step_s)


def signals_around(server: MetricsServer, topology: Topology, at_unix_s: float) -> Signals:
    """What turned red, and which alerts became active, from ten minutes before a failure until it was seen."""
    zero_s = at_unix_s - _RECENT_S
    watched = watch(server, topology, zero_s - _AROUND_S, min(time.time(), at_unix_s + _AROUND_S))
    return signals(watched, topology, FailedRequests("", began_s=0.0, last_s=_RECENT_S), zero_s)


class _Window(NamedTuple):
    """Unix times. Before ``began_s`` a scenario had no effect, after ``ended_s`` its last failure has been scraped."""

    calm_s: float
    began_s: float
    ended_s: float


def signals(watched: MonitoredPeriod, topology: Topology, found: FailedRequests, zero_unix_s: float) -> Signals:
    """What turned red, and which alerts became active, from the scenario's beginning on.

    Where nothing turned red: the panel of failed requests, as it was. ``zero_unix_s`` is when the run began.
    """
    began_s = zero_unix_s + found.began_s
    window = _Window(began_s - _AROUND_S, began_s, zero_unix_s + found.last_s + _AROUND_S)
    seen = [_seen(board, panel, series, window) for board, panel, series in watched.panels]
    red = [panel for panel in seen if panel.red][:_MOST_PANELS]
    usual = [panel for panel in seen if panel.panel["title"] == FAILED_REQUESTS_PANEL]
    rules = {rule.name: rule for rule in topology.monitoring.prometheus.rules}
    return Signals(
        scenario=found.scenario,
        from_unix_s=round(window.calm_s, 3),
        to_unix_s=round(window.ended_s, 3),
        alerts=tuple(
            ActiveAlert(
                name,
                state,
                round(at_s - zero_unix_s, 3),
                rules[name].summary if name in rules else "",
                rules[name].runbook if name in rules else "",
            )
            for name, (state, at_s) in _became_active(watched, window).items()
        ),
        panels=tuple(red or usual),
    )


def _seen(board: str, panel: Mapping[str, Any], series: Sequence[TimeSeries], window: _Window) -> SeenPanel:
    """The panel during the window, the series that turned red first."""

    def was_red(course: TimeSeries, since_s: float, until_s: float) -> bool:
        return any(
            since_s <= at_s < until_s and math.isfinite(value) and is_bad(panel, value) for at_s, value in course.points
        )

    def turned_red(course: TimeSeries) -> bool:
        return was_red(course, window.began_s, window.ended_s) and not was_red(course, window.calm_s, window.began_s)

    ordered = sorted(series, key=turned_red, reverse=True)
    shown = [
        TimeSeries(course.name, [point for point in course.points if window.calm_s <= point[0] <= window.ended_s])
        for course in ordered
    ]
    drawn = {name: panel[name] for name in ("title", "description", "fieldConfig")}
    kept = tuple([course for course in shown if course.numbers][:_MOST_SERIES])
    return SeenPanel(board, drawn, kept, red=any(map(turned_red, ordered[:1])))


def _became_active(watched: MonitoredPeriod, window: _Window) -> Mapping[str, tuple[str, float]]:
    """Alert → its furthest state (firing, else pending), and since when."""
    found: dict[str, tuple[str, float]] = {}
    for labels, points in sorted(watched.alerts, key=lambda series: series[0]["alertstate"], reverse=True):
        times_s = (-math.inf, *(at_s for at_s, _ in points))
        starts_s = (at_s for before_s, at_s in pairwise(times_s) if at_s - before_s > 2 * watched.step_s)
        began_s = next((at_s for at_s in starts_s if window.began_s <= at_s < window.ended_s), None)
        if began_s is not None:
            found[labels["alertname"]] = labels["alertstate"], began_s
    return found
