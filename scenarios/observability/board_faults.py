"""Injects the fault that each Grafana board should show, and checks the panel for it."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import Any

from sim.checks import operations as ops
from sim.documented.boards.asking import is_bad, questions, series_name
from sim.documented.boards.grafana import board_documents
from sim.documented.checks.blast_radius import KINDS
from sim.errors import RigError, SimError
from sim.faults.fault import Handle
from sim.faults.kill import Kill
from sim.faults.together import Together
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocols.monitoring_protocol import MetricsServer
from sim.support.waiting import poll
from sim.topology.plan.model import ServerKind

from ..alerts.causes import BACKLOG
from ..failover.alerted import DEAD_DATABASE
from ..failover.restoring import with_restore
from ..failover.serving import ready
from .checks.board_faults import BEFORE, DURING, judge_board

_SERVICE = "questions"
"""Nothing else depends on it."""
_NOT_RED_S = 180.0
_SHOWN_S = 180.0
_POLL_S = 1.0


@dataclass(frozen=True, slots=True)
class PanelFault:
    """``fault`` must turn a series of ``panel`` red. ``needs_requests``: the panel shows nothing without traffic."""

    board: str
    panel: str
    fault: Callable[[ScenarioContext], AbstractContextManager[bool]]
    needs_requests: bool = False


def _kill(context: ScenarioContext, *servers: str) -> Handle:
    serves = ready(context)
    return Together(tuple(Kill(name, ready=lambda name=name: serves(name)) for name in servers)).inject(context)  # type: ignore[misc]


def _dead_service(context: ScenarioContext) -> Handle:
    app = context.topology.services[_SERVICE].name
    return _kill(context, *(server.name for server in context.plan.servers if server.app == app))


def _dead_database_of_service(context: ScenarioContext) -> Handle:
    owned = context.topology.services[_SERVICE].database
    return _kill(context, context.topology.databases[owned or _SERVICE].deployment)


def _dead_alertmanager(context: ScenarioContext) -> Handle:
    return _kill(context, context.rng.choice(context.plan.of_kind("alertmanager")).name)


def _run(context: ScenarioContext, expected: PanelFault) -> None:
    """Wait until the panel has no red series, cause the fault, and wait until it has one."""
    prometheus = context.servers.prometheus(context.plan.of_kind("prometheus")[0].name)
    board = next(b for name, b in board_documents(context.topology).items() if name.endswith(f"-{expected.board}"))
    panel = next((panel for panel in board["panels"] if panel["title"] == expected.panel), None)
    if panel is None:
        raise RigError(
            f"{board['title']} has no panel {expected.panel!r}.", next_step="scrape the servers that it is about"
        )

    def record_panel(phase: str, deadline_s: float, *, red: bool) -> None:
        began_s = context.clock.now_s()

        def read() -> Mapping[str, bool] | SimError:
            if expected.needs_requests:
                context.servers.gateway().request("GET", KINDS[_SERVICE])
            try:
                return _colours(context, prometheus, panel, steady=not red)
            except SimError as error:
                return error

        def as_expected(seen: Mapping[str, bool] | SimError) -> bool:
            return not isinstance(seen, SimError) and bool(seen) and any(seen.values()) is red

        last = poll(read, context.clock, deadline_s=deadline_s, satisfied=as_expected, poll_s=_POLL_S)
        after_s = round(context.clock.now_s() - began_s, 3)
        name = f"{board['title']}: {panel['title']}"
        if isinstance(last, SimError):
            context.record(ops.PANEL, name, Outcome.INDETERMINATE, phase=phase, message=last.what)
        else:
            series, bad = sorted(last), sorted(name for name, is_red in last.items() if is_red)
            context.record(ops.PANEL, name, Outcome.OK, phase=phase, series=series, red=bad, after_s=after_s)

    record_panel(BEFORE, _NOT_RED_S, red=False)
    with expected.fault(context) as effective:
        if effective:
            record_panel(DURING, _SHOWN_S, red=True)


def _colours(
    context: ScenarioContext, prometheus: MetricsServer, panel: Mapping[str, Any], *, steady: bool
) -> Mapping[str, bool]:
    """Series → whether it is red now or, with ``steady``, was at any time of the last minute."""
    chosen = {"service": (context.topology.services[_SERVICE].name,)} if "$service" in str(panel["targets"]) else {}
    found: dict[str, bool] = {}
    for expression, legend in questions(panel, chosen):
        asked = [f"{worst}_over_time(({expression})[1m:15s])" for worst in ("min", "max")] if steady else [expression]
        for labels, value in (sample for one in asked for sample in prometheus.query(one)):
            if not math.isnan(value):  # a share of no requests
                name = series_name(legend, labels)
                found[name] = found.get(name, False) or is_bad(panel, value)
    return found


def _scenario(name: str, claim: str, expected: PanelFault, *needs: ServerKind) -> Scenario:
    return with_restore(
        Scenario(
            name=f"observability/board-{name}",
            claim=claim,
            section="9",
            needs=("prometheus", *needs),
            run=lambda context: _run(context, expected),
            judge=judge_board,
            essential=False,
            source="Chaos Toolkit, steady-state hypothesis",
            expected_duration_s=60.0,
        )
    )


_SHOP: tuple[ServerKind, ...] = ("gateway", "service", "mysql", "rabbitmq")

SCENARIOS: tuple[Scenario, ...] = (
    _scenario(
        "overview",
        "When a service is down, the overview dashboard shows that its requests fail.",
        PanelFault("overview", "Failed requests by service", _dead_service, needs_requests=True),
        *_SHOP,
    ),
    _scenario(
        "services",
        "When a service loses its database, the services dashboard shows that its requests fail.",
        PanelFault("services", "Failed requests", _dead_database_of_service, needs_requests=True),
        *_SHOP,
    ),
    _scenario(
        "rabbitmq",
        "When a queue has a backlog, the RabbitMQ dashboard shows it above the threshold of the documented alert.",
        PanelFault("rabbitmq", f"Alert {BACKLOG.alert}", BACKLOG.trouble),
        "rabbitmq",
    ),
    _scenario(
        "mysql",
        "When a database is down, the MySQL dashboard shows which one.",
        PanelFault("mysql", f"Alert {DEAD_DATABASE.alert}", DEAD_DATABASE.trouble),
        "mysql",
        "mysql-exporter",
    ),
    _scenario(
        "infrastructure",
        "When a monitoring component is down, the infrastructure dashboard shows it, although no alert fires.",
        PanelFault("infrastructure", "Targets that answer", _dead_alertmanager),
        "alertmanager",
    ),
)
