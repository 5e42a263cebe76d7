"""Section 9: the Alertmanager replicas, and the channel on which alerts of each severity arrive."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks import tables
from sim.documented.checks.facts import Fact, ask, equals, every, observe_state, running, until
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.servers.protocols.monitoring_protocol import AlertServer, Delivery
from sim.topology.plan.model import ServerKind, ServerSpec

_SECTION = "9"
_PEERING_S = 20.0
_DELIVERY_S = 30.0
# Notifications to other receivers would be sent at the same time, so after this long no more can be expected.
_LATE_DELIVERIES_S = 2.0


def _scenario(
    name: str,
    claim: str,
    needs: tuple[ServerKind, ...],
    run: Callable[[ScenarioContext], None],
    judge: Callable[..., Any],
) -> Scenario:
    return Scenario(f"conformance/alertmanager-{name}", claim, _SECTION, needs, run, judge)


def _each(observe: Callable[[ScenarioContext, ServerSpec, AlertServer], None]) -> Callable[[ScenarioContext], None]:
    def run(context: ScenarioContext) -> None:
        for spec in context.plan.of_kind("alertmanager"):
            observe(context, spec, context.servers.alertmanager(spec.name))

    return run


def _on_each(value: Callable[[Evidence], Any]) -> Callable[[Evidence], Mapping[str, Any]]:
    return lambda evidence: dict.fromkeys(tables.alertmanagers(evidence), value(evidence))


def _peers(context: ScenarioContext, spec: ServerSpec, server: AlertServer) -> None:
    observe_state(context, spec.name)
    expected = context.topology.monitoring.alertmanager.replicas
    ask(
        context, ops.PEERS, spec.name, lambda: until(context, server.peers, lambda count: count == expected, _PEERING_S)
    )


def _retention(context: ScenarioContext, spec: ServerSpec, server: AlertServer) -> None:
    ask(context, ops.RETENTION, spec.name, server.retention_s)


def _routes(context: ScenarioContext, spec: ServerSpec, server: AlertServer) -> None:
    ask(context, ops.ROUTES, spec.name, server.routes)


def _routes_problem(observed: Any, documented: Any) -> str:
    wrong = [equals(f"receiver of {severity}")(observed.get(severity), name) for severity, name in documented.items()]
    return "; ".join(problem for problem in wrong if problem)


def _delivery(severity: str, claim: str) -> Scenario:
    """Fire one alert and check which channels deliver it. The alert is resolved afterwards in any case."""

    def run(context: ScenarioContext) -> None:
        documented = next(r for r in context.topology.monitoring.alertmanager.routes if r.severity == severity)
        sink = context.servers.alert_sink()
        # To every replica, as Prometheus does: the second of a cluster waits 15 s for the first to send it.
        replicas = [context.servers.alertmanager(spec.name) for spec in context.plan.of_kind("alertmanager")]
        name = f"SimProbe{severity.capitalize()}{context.rng.getrandbits(32):08x}"

        def firing() -> list[Delivery]:
            return [delivery for delivery in sink.deliveries(name) if delivery.status == "firing"]

        def resolve() -> None:
            for replica in replicas:
                replica.resolve(name, severity, {"origin": "sim"})

        def arrived() -> list[dict[str, str]]:
            with context.undoing(f"the alert {name} is resolved", resolve):
                for replica in replicas:
                    replica.fire(name, severity, {"origin": "sim"})
                until(context, firing, lambda seen: _channels(seen) >= set(documented.channels), _DELIVERY_S)
                until(context, firing, lambda seen: len(seen) > len(documented.channels), _LATE_DELIVERIES_S)
                return [{"channel": d.channel, "receiver": d.receiver} for d in firing()]

        ask(context, ops.alert_delivery(severity), context.topology.monitoring.alertmanager.name, arrived)

    def expected(evidence: Evidence) -> Mapping[str, Any]:
        alertmanager = evidence.topology.monitoring.alertmanager
        return {alertmanager.name: sorted(c for r in alertmanager.routes if r.severity == severity for c in r.channels)}

    fact = Fact(
        ops.alert_delivery(severity),
        _SECTION,
        expected,
        _delivery_problem,
        f"{severity}: the alert was delivered to the documented channels",
    )
    return _scenario(f"delivers-{severity}", claim, ("alertmanager", "alert-sink"), run, fact)


def _channels(deliveries: list[Delivery]) -> set[str]:
    return {delivery.channel for delivery in deliveries}


def _delivery_problem(observed: Any, documented: Any) -> str:
    return equals("channels the alert arrived on")(sorted({d["channel"] for d in observed}), documented)


SCENARIOS = (
    _scenario(
        "peers",
        "The documented Alertmanager replicas run and form one cluster, so that each notification is sent once.",
        ("alertmanager",),
        _each(_peers),
        every(
            running(_SECTION, _on_each(lambda _: "running")),
            Fact(
                ops.PEERS,
                _SECTION,
                _on_each(lambda e: e.topology.monitoring.alertmanager.replicas),
                equals("cluster size"),
                "every replica has all others as peers",
            ),
        ),
    ),
    _scenario(
        "retention",
        "Alertmanager keeps its state for the documented time.",
        ("alertmanager",),
        _each(_retention),
        Fact(
            ops.RETENTION,
            _SECTION,
            _on_each(lambda e: e.topology.monitoring.alertmanager.retention_s),
            equals("retention in seconds"),
            "the documented retention",
        ),
    ),
    _scenario(
        "routes",
        "Each severity is routed to its documented receiver.",
        ("alertmanager",),
        _each(_routes),
        Fact(
            ops.ROUTES,
            _SECTION,
            _on_each(lambda e: {r.severity: r.receiver for r in e.topology.monitoring.alertmanager.routes}),
            _routes_problem,
            "every severity has its documented receiver",
        ),
    ),
    _delivery("critical", "A critical alert is delivered by e-mail and to Slack, and to no other channel."),
    _delivery("warning", "A warning is delivered by e-mail, and to no other channel."),
    _delivery("info", "An info alert is delivered to the webhook, and to no other channel."),
)
