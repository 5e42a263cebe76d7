"""Triggers documented alerts and checks each: inactive before, firing during its fault, delivered, then resolved."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.documented.checks.alerted import AFTER, BEFORE, DURING, FIRING, INACTIVE, RESOLVED
from sim.documented.servers.prometheus.alerts import about_platform
from sim.errors import SimError
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.protocols.monitoring_protocol import MetricsServer
from sim.support.waiting import poll

_NOTIFICATION_DEADLINE_S = 30.0
_POLL_S = 1.0


def nothing(_context: ScenarioContext, _phase: str) -> None:
    """Do nothing while waiting, which is enough for most alerts."""


@dataclass(frozen=True, slots=True)
class AlertCause:
    """``trouble`` triggers ``alert`` while its block runs, and yields whether the fault took effect.

    ``meanwhile`` is called about once a second with the phase while the test waits for a state of the alert.
    ``clears_s`` is None for an alert whose time range is too long to wait until it is resolved. Only a rule that looks
    at ``metric`` can see the fault. Before the fault, the drill waits up to ``inactive_s`` for the alert to end.
    """

    alert: str
    trouble: Callable[[ScenarioContext], AbstractContextManager[bool]]
    fires_s: float
    clears_s: float | None
    meanwhile: Callable[[ScenarioContext, str], None] = nothing
    metric: str = ""
    inactive_s: float = 120.0


def see_alerts(context: ScenarioContext, *causes: AlertCause) -> None:
    """Record each alert's state before, during and after the faults, and which channels were notified.

    The faults begin in this order, last until every alert fires, and are healed in reverse.
    """
    context.record(ops.INTENT, "", Outcome.OK, tries=[ops.NOTIFIED])
    # Alerts may still be active because servers were down when the stack started, or in an earlier drill.
    _record_states(context, BEFORE, INACTIVE, {cause: cause.inactive_s for cause in causes})
    # Earlier drills may have caused notifications, too.
    heard = {cause.alert: len(context.servers.alert_sink().deliveries(cause.alert)) for cause in causes}
    with ExitStack() as faults:
        effective = [cause for cause in causes if faults.enter_context(cause.trouble(context))]
        _record_states(context, DURING, FIRING, {cause: cause.fires_s for cause in effective})
        for cause in effective:
            _record_channels(context, cause, FIRING, heard[cause.alert])
        for cause in effective:
            _record_notifications(context, cause, heard[cause.alert])
    clearing = {cause: cause.clears_s for cause in causes if cause.clears_s is not None}
    _record_states(context, AFTER, INACTIVE, clearing)
    for cause in clearing:
        _record_channels(context, cause, RESOLVED, heard[cause.alert])


def is_unevaluated(prometheus: MetricsServer, alert: str) -> bool:
    """After a start, Prometheus lists no alert of a rule until it has evaluated that rule."""
    return prometheus.rules().get(alert, {}).get("health") == "unknown"


def _record_states(context: ScenarioContext, phase: str, wanted: str, deadlines_s: Mapping[AlertCause, float]) -> None:
    """Record each alert's state on every Prometheus, as soon as it is the expected one or at its deadline."""
    began_s = context.clock.now_s()
    waiting = {(cause, spec.name): "" for cause in deadlines_s for spec in context.plan.of_kind("prometheus")}
    while waiting:
        for cause in dict.fromkeys(cause for cause, _ in waiting):
            cause.meanwhile(context, phase)
        for (cause, prometheus), before in tuple(waiting.items()):
            state, message = _state(context, cause, prometheus, before)
            waiting[cause, prometheus] = state
            after_s = context.clock.now_s() - began_s
            if state == wanted or after_s >= deadlines_s[cause]:
                del waiting[cause, prometheus]
                context.record(
                    ops.ALERT,
                    prometheus,
                    Outcome.OK if state else Outcome.INDETERMINATE,
                    alert=cause.alert,
                    phase=phase,
                    state=state,
                    after_s=round(after_s, 3),
                    message=message,
                )
        if waiting:
            context.clock.sleep_s(_POLL_S)


def _state(context: ScenarioContext, cause: AlertCause, prometheus: str, before: str) -> tuple[str, str]:
    """The alert's state, and an empty message; without an answer the state ``before``, and the error."""
    try:
        server = context.servers.prometheus(prometheus)
        if is_unevaluated(server, cause.alert):
            return before, "the rule has not been evaluated since Prometheus started"
        active = about_platform(context.topology, server.active_alerts())
    except SimError as error:
        return before, error.what
    states = {labels["alertstate"] for labels in active if labels["alertname"] == cause.alert}
    return (FIRING if FIRING in states else next(iter(states), INACTIVE)), ""


def _record_channels(context: ScenarioContext, cause: AlertCause, status: str, before: int) -> None:
    """Record the channels notified since then, once all documented ones were notified or at the deadline."""
    sink = context.servers.alert_sink()
    severity = next(r.severity for r in context.topology.monitoring.prometheus.rules if r.name == cause.alert)
    routes = context.topology.monitoring.alertmanager.routes
    wanted = {channel for route in routes if route.severity == severity for channel in route.channels}

    def channels() -> set[str] | SimError:
        try:
            return {d.channel for d in sink.deliveries(cause.alert)[before:] if d.status == status}
        except SimError as error:
            return error

    found = poll(
        channels,
        context.clock,
        deadline_s=_NOTIFICATION_DEADLINE_S,
        satisfied=lambda heard: not isinstance(heard, SimError) and wanted <= heard,
        poll_s=_POLL_S,
    )
    detail = {"alert": cause.alert, "status": status}
    if isinstance(found, SimError):
        context.record(ops.NOTIFICATION, sink.name, Outcome.INDETERMINATE, channels=[], message=found.what, **detail)
    else:
        context.record(ops.NOTIFICATION, sink.name, Outcome.OK, channels=sorted(found), message="", **detail)


def _record_notifications(context: ScenarioContext, cause: AlertCause, before: int) -> None:
    """Record every notification so far that the alert fires."""
    sink = context.servers.alert_sink()
    try:
        sent = [[d.channel, d.receiver, d.title] for d in sink.deliveries(cause.alert)[before:] if d.status == FIRING]
    except SimError as error:
        context.record(ops.NOTIFIED, sink.name, Outcome.INDETERMINATE, alert=cause.alert, message=error.what)
    else:
        context.record(ops.NOTIFIED, sink.name, Outcome.OK, alert=cause.alert, sent=sent)
