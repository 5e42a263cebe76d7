"""Records the state of every alert while no fault is active."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks.alerted import FIRING
from sim.documented.checks.facts import ask
from sim.documented.servers.prometheus.alerts import about_platform
from sim.scenario import ScenarioContext
from sim.servers.protocols.monitoring_protocol import MetricsServer
from sim.services.alert_sink.restarts import METRIC as RESTARTS
from sim.support.waiting import poll

from .coverage import untested

_QUIET_S = 120.0
"""Alerts about a server that was not yet up when the stack started resolve within this time."""
_POLL_S = 1.0
"""Alerts change only when Prometheus evaluates its rules, and each look takes four requests."""
_LOOK_BACK_S = 1200.0
"""A fault can keep an alert active this long: the longest time range of a rule is 15 minutes."""


def record_alerts(context: ScenarioContext) -> None:
    """Record which alerts each Prometheus evaluates on what it scraped, and which of them are pending or fire.

    With the parameter ``minutes`` the stack is first left alone for that long; alerts that fired meanwhile count, too.
    """
    watched_s = round(60 * context.parameters.get("minutes", 0.0))
    untriggered = [rule.name for rule in untested(context.topology)]

    def read(prometheus: MetricsServer) -> Mapping[str, Any]:
        evaluated = [name for name, rule in prometheus.rules().items() if rule["health"] == "ok"]
        active = about_platform(context.topology, prometheus.active_alerts())
        return {
            "unseen": sum(target.health == "unknown" for target in prometheus.targets()),
            "evaluated": evaluated,
            "active": sorted({(labels["alertname"], labels["alertstate"]) for labels in active}),
            "disturbed": _is_disturbed(context, prometheus),
            "untested": untriggered,
        }

    def is_calm(seen: Mapping[str, Any]) -> bool:
        evaluated = len(seen["evaluated"]) == len(context.topology.monitoring.prometheus.rules)
        return evaluated and not seen["active"] and not seen["unseen"]

    def settled(prometheus: MetricsServer) -> Mapping[str, Any]:
        return poll(partial(read, prometheus), context.clock, deadline_s=_QUIET_S, satisfied=is_calm, poll_s=_POLL_S)

    def watched(prometheus: MetricsServer, since_s: float) -> Mapping[str, Any]:
        seen = settled(prometheus)
        range_s = round(context.clock.now_s() - since_s)
        samples = prometheus.query(f'max_over_time(ALERTS{{alertstate="{FIRING}"}}[{range_s}s])')
        fired = about_platform(context.topology, (labels for labels, _ in samples))
        active = {*seen["active"], *((labels["alertname"], FIRING) for labels in fired)}
        return {**seen, "active": sorted(active), "watched_s": watched_s}

    prometheuses = [context.servers.prometheus(spec.name) for spec in context.plan.of_kind("prometheus")]
    question: Callable[[MetricsServer], Mapping[str, Any]] = settled
    if watched_s:
        for prometheus in prometheuses:
            settled(prometheus)
        question = partial(watched, since_s=context.clock.now_s())
        context.clock.sleep_s(watched_s)
    for prometheus in prometheuses:
        ask(context, ops.ACTIVE_ALERTS, prometheus.name, partial(question, prometheus))


def _is_disturbed(context: ScenarioContext, prometheus: MetricsServer) -> bool:
    """Whether this run injected a fault recently, or any container has restarted."""
    since_s = context.clock.now_s() - context.origin_s - _LOOK_BACK_S
    broken = any(o.op == ops.FAULT and o.t_s >= since_s for o in context.history)
    return broken or bool(prometheus.query(f"{RESTARTS} > 0"))
