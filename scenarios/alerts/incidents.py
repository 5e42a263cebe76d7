"""Records which alerts the incidents of the exercises rely on, and which of them each Prometheus evaluates."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial

from sim.checks import operations as ops
from sim.documented.checks.facts import ask, until
from sim.documented.servers.kinds import KINDS
from sim.exercises.incident import known_incidents
from sim.history import Outcome
from sim.scenario import ScenarioContext

_FIRST_EVALUATION_S = 45.0


def record_incidents(context: ScenarioContext) -> None:
    for name, incident in known_incidents().items():
        if not KINDS.keys().isdisjoint(incident.server):  # any other is for a stack of manifests
            context.record(ops.INCIDENT, name, Outcome.OK, alerts=list(incident.alerts))
    for prometheus in context.plan.of_kind("prometheus"):
        ask(context, ops.EVALUATED_ALERTS, prometheus.name, partial(_evaluated, context, prometheus.name))


def _evaluated(context: ScenarioContext, prometheus: str) -> Mapping[str, str]:
    rules = until(
        context,
        context.servers.prometheus(prometheus).rules,
        lambda found: all(rule["health"] != "unknown" for rule in found.values()),
        _FIRST_EVALUATION_S,
    )
    return {name: rule["severity"] if rule["health"] == "ok" else "" for name, rule in rules.items()}
