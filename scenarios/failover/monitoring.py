"""Kills one Prometheus and one Alertmanager: no alert may be missed."""

from __future__ import annotations

from functools import partial

from sim.checks import operations as ops
from sim.errors import SimError
from sim.faults.kill import Kill
from sim.faults.together import Together
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext

from .broker.broker_drills import wait
from .checks.monitoring import BEFORE, DURING, SEVERITY, judge_missed_alerts
from .serving import serves

_DELIVERY_S = 30.0
_EVALUATED_S = 90.0


def _run(context: ScenarioContext) -> None:
    prometheuses = [spec.name for spec in context.plan.of_kind("prometheus")]
    alertmanagers = [spec.name for spec in context.plan.of_kind("alertmanager")]
    victims = (context.rng.choice(prometheuses), context.rng.choice(alertmanagers))
    survivors = (
        next(name for name in prometheuses if name != victims[0]),
        next(name for name in alertmanagers if name != victims[1]),
    )
    _watch(context, survivors[0], BEFORE)
    _alert(context, survivors[1], BEFORE)
    kills = Together(tuple(Kill(victim, partial(serves, context, victim)) for victim in victims))
    with kills.inject(context) as effective:
        if effective:
            _alert(context, survivors[1], DURING)
            _watch(context, survivors[0], DURING)


def _watch(context: ScenarioContext, prometheus: str, phase: str) -> None:
    server = context.servers.prometheus(prometheus)

    def healthy() -> list[str]:
        return [name for name, rule in server.rules().items() if rule["health"] == "ok"]

    # A rule has no health status before its first evaluation.
    wait(context, lambda: len(healthy()) == len(server.rules()) > 0, _EVALUATED_S)
    try:
        context.record(
            ops.WATCH,
            prometheus,
            Outcome.OK,
            phase=phase,
            rules=len(healthy()),
            alertmanagers=list(server.alertmanagers()),
        )
    except SimError as error:
        context.record(ops.WATCH, prometheus, Outcome.INDETERMINATE, phase=phase, message=str(error))


def _alert(context: ScenarioContext, alertmanager: str, phase: str) -> None:
    """Fire an alert at the remaining Alertmanager, as Prometheus would; it is resolved afterwards."""
    server, sink = context.servers.alertmanager(alertmanager), context.servers.alert_sink()
    routes = context.topology.monitoring.alertmanager.routes
    documented = {channel for route in routes if route.severity == SEVERITY for channel in route.channels}
    name = f"SimDrill{phase.capitalize()}{context.rng.getrandbits(32):08x}"
    began_s = context.clock.now_s()

    def channels() -> set[str]:
        return {delivery.channel for delivery in sink.deliveries(name) if delivery.status == "firing"}

    try:
        server.fire(name, SEVERITY, {"origin": "sim"})
        arrived = wait(context, lambda: channels() >= documented, _DELIVERY_S)
        context.record_at(
            began_s,
            ops.ALERT,
            alertmanager,
            Outcome.OK if arrived else Outcome.FAILED,
            phase=phase,
            channels=sorted(channels()),
            took_s=round(context.clock.now_s() - began_s, 3),
        )
        server.resolve(name, SEVERITY, {"origin": "sim"})
    except SimError as error:
        context.record_at(began_s, ops.ALERT, alertmanager, Outcome.INDETERMINATE, phase=phase, message=str(error))


SCENARIOS: tuple[Scenario, ...] = (
    Scenario(
        name="failover/monitoring-replicas",
        claim="With one Prometheus and one Alertmanager down, every alert still reaches its documented channels.",
        section="9",
        needs=("prometheus", "alertmanager", "alert-sink"),
        run=_run,
        judge=judge_missed_alerts,
        essential=False,
        source="Prometheus documentation, Alertmanager (high availability)",
    ),
)
