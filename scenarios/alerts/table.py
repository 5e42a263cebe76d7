"""The documented alerts: each is triggered, delivered and resolved, by itself or while others fire.

These take minutes, because the alerts' own waiting times do. Independent faults are therefore injected at the
same time (``alerts/at-once``). ``failover/database-alert`` tries the alert for a dead database by itself.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from sim.documented.checks.alerted import Shown, judge_alerted, slow_answers
from sim.scenario import Capability, Scenario, ScenarioContext
from sim.topology.plan.model import ServerKind

from ..alerting import AlertCause, see_alerts
from ..declaring import needing
from ..failover.alerted import DEAD_DATABASE
from ..failover.restoring import with_restore
from . import causes
from .calm import record_alerts
from .checks.at_once import judge_each, short_of_memory
from .checks.calm import judge_calm
from .checks.incidents import judge_incidents
from .incidents import record_incidents

_MONITORING: tuple[ServerKind, ...] = ("prometheus", "alertmanager", "alert-sink")
_RULES = "Prometheus documentation, Alerting rules"
_FAULT_TARGETS: tuple[ServerKind, ...] = ("gateway", "service", "mysql", "mysql-exporter", "rabbitmq")
_AT_ONCE = (causes.MEMORY, causes.BACKLOG, DEAD_DATABASE)
"""These resolve soon. The alert for a crash loop would go on for a quarter of an hour, into the next scenario."""


def _see_known(wanted: Sequence[AlertCause], context: ScenarioContext) -> None:
    known = {rule.name for rule in context.topology.monitoring.prometheus.rules}
    see_alerts(context, *(cause for cause in wanted if cause.alert in known))


def _scenario(
    name: str,
    claim: str,
    cause: AlertCause,
    *needs: ServerKind,
    source: str,
    expected_duration_s: float,
    shown: Shown | None = None,
) -> Scenario:
    return with_restore(
        Scenario(
            name=f"alerts/{name}",
            claim=claim,
            section="9",
            needs=(*needs, *_MONITORING),
            run=lambda context: see_alerts(context, cause),
            judge=judge_alerted(cause.alert, clears=cause.clears_s is not None, shown=shown),
            essential=False,
            source=source,
            parameters={"fires_within_s": cause.fires_s, "clears_within_s": cause.clears_s or 0.0},
            expected_duration_s=expected_duration_s,
            tolerates_load=True,
            self_contained=True,
        )
    )


_CLAIMS = (
    Scenario(
        name="alerts/calm",
        claim="No alert fires on a healthy platform; alert rules that no scenario triggers are listed.",
        section="9",
        needs=(*_FAULT_TARGETS, "node-exporter", "prometheus", "alert-sink"),
        run=record_alerts,
        judge=judge_calm,
        essential=False,
        source=_RULES,
        parameters={"minutes": 0.0},
        runs_first=True,  # after a fault, an alert that fires is excused
    ),
    with_restore(
        Scenario(
            name="alerts/at-once",
            claim="When a pod is low on memory, a queue has a backlog and a database is down, each alert fires, "
            "reaches its own receiver once, and resolves.",
            section="9",
            needs=(*_FAULT_TARGETS, *_MONITORING),
            run=partial(_see_known, _AT_ONCE),
            judge=judge_each(
                {
                    cause.alert: judge_alerted(
                        cause.alert,
                        shown=short_of_memory if cause is causes.MEMORY else None,
                    )
                    for cause in _AT_ONCE
                }
            ),
            essential=False,
            source=f"{_RULES}; Alertmanager documentation, Grouping and High availability",
            parameters={"fires_within_s": causes.MEMORY.fires_s, "clears_within_s": causes.MEMORY.clears_s or 0.0},
            expected_duration_s=420.0,
            tolerates_load=True,
            self_contained=True,
        )
    ),
    Scenario(
        name="alerts/incidents",
        claim="For each incident of an exercise, Prometheus evaluates an alert that pages a person.",
        section="9",
        needs=("prometheus",),
        run=record_incidents,
        judge=judge_incidents,
        essential=False,
        source=_RULES,
        tolerates_load=True,
    ),
    with_restore(
        Scenario(
            name="alerts/outages",
            claim="When services and the cache are down, a message is rejected and the broker blocks publishers, each "
            "alert fires, reaches its own receiver, and resolves.",
            section="9",
            needs=("gateway", "service", "mysql", "rabbitmq", "redis", *_MONITORING),
            run=partial(_see_known, causes.OUTAGES),
            judge=judge_each({cause.alert: judge_alerted(cause.alert) for cause in causes.OUTAGES}),
            essential=False,
            source=_RULES,
            expected_duration_s=330.0,
            tolerates_load=True,
            self_contained=True,
        )
    ),
    _scenario(
        "crash-loop",
        "When a pod is in a crash loop, its alert fires on every Prometheus replica and reaches its receivers.",
        causes.CRASH_LOOP,
        "service",
        "mysql",
        "rabbitmq",
        source=f"{_RULES}; Kubernetes, Pod Lifecycle, on the back-off of restarts",
        expected_duration_s=120.0,
    ),
    _scenario(
        "broker-backlog",
        "When a queue has a backlog, the documented alert fires, reaches its channel, and resolves.",
        causes.BACKLOG,
        "rabbitmq",
        source=_RULES,
        expected_duration_s=420.0,
    ),
    _scenario(
        "slow-answers",
        "When API latency exceeds one second, its alert fires, reaches its channel, and resolves.",
        causes.SLOW_ANSWERS,
        "gateway",
        "service",
        "mysql",
        "rabbitmq",
        source=_RULES,
        expected_duration_s=500.0,
        shown=slow_answers,
    ),
)
SCENARIOS: tuple[Scenario, ...] = needing(
    _CLAIMS, Capability.PLANNED_SERVERS, Capability.FAULTS, Capability.PACKET_FAULTS
)
