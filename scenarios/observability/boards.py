"""Sends every query of the documented Grafana boards to Prometheus, as Grafana would."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from typing import Any

from sim.checks import operations as ops
from sim.documented.boards.asking import choice, questions, values_of
from sim.documented.boards.grafana import board_documents
from sim.documented.checks.facts import ask
from sim.errors import SimError
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocols.monitoring_protocol import MetricsServer
from sim.support.waiting import poll
from sim.topology.programs import contract_services

from .checks.boards import CONTROL, judge_boards

# A rate needs two scrapes after the first request, and those are half a minute apart.
_DEADLINE_S = 150.0
_POLL_S = 5.0
_NO_CHOICE = "its variable, which has no values"
Panel = Mapping[str, Any]
Selection = Mapping[str, tuple[str, ...]]


def _run(context: ScenarioContext) -> None:
    prometheus = context.servers.prometheus(context.plan.of_kind("prometheus")[0].name)
    documents = board_documents(context.topology).values()
    panels = {f"{board['title']}: {panel['title']}": (board, panel) for board in documents for panel in board["panels"]}
    context.record(ops.INTENT, prometheus.name, Outcome.OK, tries=[*panels, CONTROL])

    waiting = list(panels)

    def without_data(names: Iterable[str]) -> list[str]:
        return [name for name in names if _empty(prometheus, *panels[name])]

    def all_have_data() -> bool:
        """In one pass over all: a later scrape may have failed, or added a pod that has no rate yet."""
        nonlocal waiting
        _ask_every_service(context)
        with suppress(SimError):
            waiting = without_data(waiting) or without_data(panels)
        return not waiting

    complete = poll(all_have_data, context.clock, deadline_s=_DEADLINE_S, poll_s=_POLL_S)

    def last_seen(name: str) -> str:
        """A complete pass is the evidence: another could meet the next gap."""
        return "" if complete else _empty(prometheus, *panels[name])

    for name, (_, panel) in panels.items():
        _record(context, name, panel, partial(last_seen, name))
    board, panel = next(iter(panels.values()))
    misspelt = _misspelt(panel)
    _record(context, CONTROL, misspelt, partial(_empty, prometheus, board, misspelt))


def _record(context: ScenarioContext, name: str, panel: Panel, empty: Callable[[], str]) -> None:
    unit = panel["fieldConfig"]["defaults"]["unit"]
    expressions = [target["expr"] for target in panel["targets"]]
    ask(context, ops.PANEL, name, empty, unit=unit, expressions=expressions)


def _misspelt(panel: Panel) -> Panel:
    """The panel, asking for a metric that nobody exports."""
    return {**panel, "targets": [{**panel["targets"][0], "expr": "sum(gateway_http_reqests_total)"}]}


def _ask_every_service(context: ScenarioContext) -> None:
    gateway = context.servers.gateway()
    for key in contract_services(context.topology):
        gateway.request("GET", f"/api/{key}/ping")


def _empty(prometheus: MetricsServer, board: Panel, panel: Panel) -> str:
    """The first selection for which one of the panel's queries gives no number; empty if there is none."""
    for chosen in _selections(prometheus, board):
        if not all(_has_numbers(prometheus, expression) for expression, _ in questions(panel, chosen)):
            return ", ".join(f"{name} {' and '.join(values)}" for name, values in chosen.items()) or "any choice"
    return "" if list(_selections(prometheus, board)) else _NO_CHOICE


def _selections(prometheus: MetricsServer, board: Panel) -> Iterator[Selection]:
    """Each value of the board's variable by itself, and all of them; one without any where there is no variable."""
    variable = choice(board)
    if variable is None:
        yield {}
        return
    values = values_of(variable, prometheus.query(variable.metric))
    yield from ({variable.name: (value,)} for value in values)
    if len(values) > 1:
        yield {variable.name: values}


def _has_numbers(prometheus: MetricsServer, expression: str) -> bool:
    return any(not math.isnan(value) for _, value in prometheus.query(expression))


SCENARIOS = (
    Scenario(
        name="observability/boards",
        claim="Every panel of the documented Grafana dashboards shows data, for each service, node and database.",
        section="9",
        needs=(
            "prometheus",
            "alertmanager",
            "alert-sink",
            "mysql-exporter",
            "node-exporter",
            "gateway",
            "service",
            "mysql",
            "rabbitmq",
        ),
        run=_run,
        judge=judge_boards,
        essential=False,
        all_services=True,
        source="Grafana documentation, Variables, Prometheus template variables",
        expected_duration_s=90.0,
    ),
)
