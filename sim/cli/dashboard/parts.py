"""The parts of the page, each with the values of its template. The browser fetches each separately."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sim.cli.dashboard.boards import drawn, values
from sim.cli.dashboard.commands import Commands
from sim.cli.dashboard.fault_choices import fault_choices
from sim.cli.dashboard.logs import log_view, trace_store
from sim.cli.dashboard.problems import broken_servers, queues_of, worst_first
from sim.cli.dashboard.runs import last_runs
from sim.cli.dashboard.servers import restarts
from sim.cli.dashboard.view import DashboardView
from sim.documented.boards.grafana import board_documents
from sim.documented.report.failed_requests import traced_view
from sim.documented.servers.kinds import KINDS
from sim.documented.servers.prometheus.alerts import alert_sources, any_prometheus
from sim.documented.servers.rabbitmq.client import RabbitCluster
from sim.policies.matrix import matrix_text
from sim.policies.table import expected_table
from sim.report.labels import FIDELITY_MARKS, FIDELITY_WORDS
from sim.servers.protocols.log_protocol import LEVELS
from sim.stacks.saved import exercise, state
from sim.stacks.server_rows import ServerRow
from sim.topology.plan.cluster import cluster_of

_REQUESTS = 5
_PERIODS = {5: "5 minutes", 15: "15 minutes", 60: "an hour", 360: "6 hours"}


@dataclass(frozen=True, slots=True)
class Port:
    """A published port. ``url`` is empty for a port that serves no web page."""

    name: str
    number: int
    url: str


def page(view: DashboardView) -> Mapping[str, Any]:
    """What stays the same while the page is open."""
    plan = view.stack.plan
    return {
        "stack": view.stack.id,
        "environment": plan.environment,
        "namespace": plan.namespace,
        "boards": {name: board["title"] for name, board in board_documents(view.topology).items()},
        "periods": _PERIODS,
        "levels": tuple(LEVELS)[1:],
        "is_documented": view.stack.is_documented,
        "logs": [server.name for server in view.stack.plan_with_jobs.servers],
    }


def _broken(view: DashboardView, _commands: Commands, _chosen: Mapping[str, str]) -> Mapping[str, Any]:
    rows = view.servers.rows()
    unchecked = sum(row.state == "checking" for row in rows)
    return {
        "broken": broken_servers(rows, view.stack.plan),
        "count": len(rows),
        "unchecked": unchecked,
        "of_pods": not view.stack.is_documented,
    }


def _log(view: DashboardView, _commands: Commands, chosen: Mapping[str, str]) -> Mapping[str, Any]:
    return log_view(view.stack, chosen)


def _requests(view: DashboardView, _commands: Commands, _chosen: Mapping[str, str]) -> Mapping[str, Any]:
    store = trace_store(view.stack)
    gateways = view.stack.plan.of_kind("gateway")
    failed = store.find(gateways[0].app, failed=True, most=_REQUESTS) if store and gateways else ()
    return {"requests": list(map(traced_view, failed))}


def _servers(view: DashboardView, _commands: Commands, _chosen: Mapping[str, str]) -> Mapping[str, Any]:
    rows = worst_first(view.servers.rows())
    return {
        "rows": rows,
        "ports": {row.name: _ports(row) for row in rows},
        "restarts": restarts(view.stack),
        "ready": sum(row.state == "ready" for row in rows),
        "marks": FIDELITY_MARKS,
        "words": FIDELITY_WORDS,
    }


def _ports(row: ServerRow) -> Sequence[Port]:
    if kind := KINDS.get(row.kind):
        port, path = kind.web_page or ((kind.console[1], "/") if kind.console else ("", ""))
    else:
        port = next(iter(row.ports), "") if row.kind == "application" else ""
        path = "/"
    return [
        Port(name, number, f"http://127.0.0.1:{number}{path}" if name == port else "")
        for name, number in row.ports.items()
    ]


def _queues(view: DashboardView, _commands: Commands, _chosen: Mapping[str, str]) -> Mapping[str, Any]:
    if not view.stack.plan.of_kind("rabbitmq"):
        return {"queues": (), "most": 0}
    broker: RabbitCluster = view.stack.servers.client(view.stack.plan.of_kind("rabbitmq")[0].name)
    depths = broker.depths()
    return {"queues": queues_of(depths, broker.consumer_counts()), "most": max(depths.values(), default=0)}


def _stuck(view: DashboardView, commands: Commands, chosen: Mapping[str, str]) -> Mapping[str, Any]:
    return {"stuck": [queue for queue in _queues(view, commands, chosen)["queues"] if queue.stuck]}


def _network(view: DashboardView, _commands: Commands, _chosen: Mapping[str, str]) -> Mapping[str, Any]:
    plan = view.stack.plan
    summary, _, matrix = matrix_text(expected_table(cluster_of(plan))).partition("\n")
    enforced = view.stack.saved.enforce_policies and not plan.audit_policies
    return {"summary": summary, "matrix": matrix.strip("\n"), "enforced": enforced}


def _connections(view: DashboardView, _commands: Commands, _chosen: Mapping[str, str]) -> Mapping[str, Any]:
    plan = view.stack.plan_with_jobs
    needs = {}
    for server in plan.servers:
        needs[server.app] = sorted({plan.server(pod).app for pod in server.after})
    serving = {row.app for row in view.servers.rows() if row.state in {"ready", "checking"}}
    faults = exercise.visible_faults(view.stack.id)
    troubles = {server.app: fault.fault for fault in faults for server in plan.servers if server.name in fault.targets}
    return {"needs": needs, "troubles": dict.fromkeys(needs.keys() - serving, "down") | troubles}


def _alerts(view: DashboardView, _commands: Commands, _chosen: Mapping[str, str]) -> Mapping[str, Any]:
    rules, sources = any_prometheus(view.stack, lambda server: (server.rules(), alert_sources(server.active_alerts())))
    summaries = {rule.name: rule.summary for rule in view.topology.monitoring.prometheus.rules}
    active = {name: rule for name, rule in rules.items() if rule["state"] in {"firing", "pending"}}
    return {"active": active, "sources": sources, "summaries": summaries, "known": len(rules)}


def _faults(view: DashboardView, commands: Commands, _chosen: Mapping[str, str]) -> Mapping[str, Any]:
    stack_id = view.stack.id
    return {
        "in_force": exercise.visible_faults(stack_id),
        "has_exercise": exercise.is_under_way(stack_id),
        "pages": exercise.pages(stack_id),
        "can_heal": commands.is_injecting or not state.owner_alive(stack_id),
    }


def _inject(view: DashboardView, _commands: Commands, _chosen: Mapping[str, str]) -> Mapping[str, Any]:
    return {"faults": fault_choices(view)}


def _command(_view: DashboardView, commands: Commands, _chosen: Mapping[str, str]) -> Mapping[str, Any]:
    return {"command": commands.latest()}


def _board(view: DashboardView, _commands: Commands, chosen: Mapping[str, str]) -> Mapping[str, Any]:
    board = _chosen_board(view, chosen)
    minutes = int(chosen.get("minutes", "")) if chosen.get("minutes", "") in map(str, _PERIODS) else min(_PERIODS)
    return {"board": board, "panels": drawn(view.stack, board, chosen.get("value", ""), minutes)}


def _choices(view: DashboardView, _commands: Commands, chosen: Mapping[str, str]) -> Mapping[str, Any]:
    name, known = values(view.stack, _chosen_board(view, chosen))
    return {"name": name, "values": known}


def _chosen_board(view: DashboardView, chosen: Mapping[str, str]) -> Mapping[str, Any]:
    boards = board_documents(view.topology)
    return boards.get(chosen.get("board", ""), next(iter(boards.values())))


def _last_runs(view: DashboardView, _commands: Commands, _chosen: Mapping[str, str]) -> Mapping[str, Any]:
    return {"runs": last_runs(view.reports), "folder": str(view.reports)}


PARTS: Mapping[str, Callable[[DashboardView, Commands, Mapping[str, str]], Mapping[str, Any]]] = {
    "broken": _broken,
    "stuck": _stuck,
    "log": _log,
    "requests": _requests,
    "servers": _servers,
    "queues": _queues,
    "network": _network,
    "connections": _connections,
    "alerts": _alerts,
    "faults": _faults,
    "inject": _inject,
    "command": _command,
    "board": _board,
    "choices": _choices,
    "runs": _last_runs,
}
"""Name of the part, and of its template → the template's values, given the choices made on the page."""
