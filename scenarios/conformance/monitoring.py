"""Compares Prometheus, its targets and its alert rules with section 9 of the platform's document."""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks import tables
from sim.documented.checks.facts import Fact, Inconclusive, ask, equals, every, exactly, observe_state, running, until
from sim.documented.record import KUBERNETES
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.servers.protocols.monitoring_protocol import MetricsServer, ScrapeTarget
from sim.topology.plan.model import ServerKind, ServerSpec

from .alert_series import and_can_fire, observe_series

_SECTION = "9"
# A target is first scraped within one interval after its discovery, and a scrape may last until its timeout.
_FIRST_SCRAPE_S = 45.0
# Not every stack includes the services or the ingress, and Kubernetes' own metrics have no source here; all other jobs
# always run.
_NOT_ALWAYS_RUN = frozenset({"microservices", "kube-state-metrics", "kubelet", "ingress", "certificates"})


def _scenario(
    name: str,
    claim: str,
    needs: tuple[ServerKind, ...],
    run: Callable[[ScenarioContext], None],
    judge: Callable[..., Any],
) -> Scenario:
    return Scenario(f"conformance/{name}", claim, _SECTION, needs, run, judge)


def _each(observe: Callable[[ScenarioContext, ServerSpec, MetricsServer], None]) -> Callable[[ScenarioContext], None]:
    """Observe every Prometheus replica."""

    def run(context: ScenarioContext) -> None:
        for spec in context.plan.of_kind("prometheus"):
            observe(context, spec, context.servers.prometheus(spec.name))

    return run


def _on_each(value: Callable[[Evidence], Any]) -> Callable[[Evidence], Mapping[str, Any]]:
    """Expect the same documented value from every Prometheus replica."""
    return lambda evidence: dict.fromkeys(tables.prometheuses(evidence), value(evidence))


def _retention(context: ScenarioContext, spec: ServerSpec, prometheus: MetricsServer) -> None:
    observe_state(context, spec.name)
    ask(context, ops.RETENTION, spec.name, prometheus.retention_s)


def _targets(context: ScenarioContext, spec: ServerSpec, prometheus: MetricsServer) -> None:
    ask(context, ops.TARGETS, spec.name, lambda: until(context, prometheus.targets, _all_scraped, _FIRST_SCRAPE_S))


def _all_scraped(targets: tuple[ScrapeTarget, ...]) -> bool:
    return all(target.health == "up" for target in targets)


def _documented_targets(evidence: Evidence) -> dict[str, int | None]:
    """Job → documented number of targets; None for some, as the document gives no number of nodes."""
    topology = evidence.topology
    counts = {
        "broker": topology.broker.replicas,
        "databases": len(topology.databases),
        "object-store": topology.object_store.replicas,
        "node": None if KUBERNETES in evidence.images else 1,
        "prometheus": topology.monitoring.prometheus.replicas,
        "alertmanager": topology.monitoring.alertmanager.replicas,
    }
    jobs = topology.monitoring.prometheus.scrape_jobs
    return {job.name: counts[job.target] for job in jobs if job.target not in _NOT_ALWAYS_RUN}


def _up_problem(observed: Any, documented: Any) -> str:
    wrong = [
        f"{job} has {len(found)} targets, documented {count or 'one on each node'}"
        for job, count in documented.items()
        if len(found := [t for t in observed if t["job"] == job]) != (count or max(len(found), 1))
    ]
    wrong += [f"{t['instance']} of {t['job']} is down" for t in observed if t["health"] == "down"]
    unseen = [f"{t['instance']} of {t['job']}" for t in observed if t["health"] == "unknown"]
    return "; ".join(wrong) or (Inconclusive(f"not scraped yet: {', '.join(unseen)}") if unseen else "")


def _scrape_settings(evidence: Evidence) -> dict[str, tuple[str, float]]:
    """Job → documented (metrics path, scrape interval).

    An empty path is not compared: an object store other than MinIO serves its metrics at a path of its own.
    """
    jobs = evidence.topology.monitoring.prometheus.scrape_jobs
    image = evidence.images.get("object-store")
    elsewhere = image is not None and image.software != "minio"
    return {
        job.name: ("" if job.target == "object-store" and elsewhere else job.path, job.interval_s)
        for job in jobs
        if job.target not in _NOT_ALWAYS_RUN
    }


def _scrape_settings_problem(observed: Any, documented: Any) -> str:
    wrong = []
    for job, (path, interval_s) in documented.items():
        found = {(t["path"], t["interval_s"]) for t in observed if t["job"] == job}
        if not found:
            wrong.append(f"{job} is not scraped")
        wrong += [
            f"{job} is scraped at {seen_path} every {seen_s:g} s, documented {path} every {interval_s:g} s"
            for seen_path, seen_s in sorted(found)
            if seen_s != interval_s or (path and seen_path != path)
        ]
    return "; ".join(wrong)


def _rules(context: ScenarioContext, spec: ServerSpec, prometheus: MetricsServer) -> None:
    def evaluated() -> Any:
        return until(
            context,
            prometheus.rules,
            lambda rules: all(rule["health"] != "unknown" for rule in rules.values()),
            _FIRST_SCRAPE_S,
        )

    ask(context, ops.RULES, spec.name, evaluated)


def _rules_and_series(context: ScenarioContext, spec: ServerSpec, prometheus: MetricsServer) -> None:
    _rules(context, spec, prometheus)
    observe_series(context, spec, prometheus)


def _documented_rules(evidence: Evidence) -> dict[str, Any]:
    return {
        rule.name: {"severity": rule.severity, "for_s": rule.for_s, "health": "ok"}
        for rule in evidence.topology.monitoring.prometheus.rules
    }


def _rules_problem(observed: Any, documented: Any) -> str:
    wrong = [exactly("alert rules")(list(observed), list(documented))]
    unseen = [name for name, rule in observed.items() if rule["health"] == "unknown"]
    if not wrong[0] and unseen:
        return Inconclusive(f"not evaluated yet: {', '.join(unseen)}")
    for name, expected in documented.items():
        if name in observed:
            wrong += [equals(f"{key} of {name}")(observed[name].get(key), value) for key, value in expected.items()]
    return "; ".join(problem for problem in wrong if problem)


def _pod_at(context: ScenarioContext, address: str) -> str:
    """A stack's targets are named after their pods; an operator lists them by their addresses."""
    host = address.partition(":")[0]
    return next((pod.name for pod in context.plan.pods if pod.address == host), host.partition(".")[0])


def _alertmanagers(context: ScenarioContext, spec: ServerSpec, prometheus: MetricsServer) -> None:
    """Record the Alertmanagers by pod name."""
    expected = context.topology.monitoring.alertmanager.replicas
    found = functools.partial(
        until, context, prometheus.alertmanagers, lambda seen: len(seen) == expected, _FIRST_SCRAPE_S
    )
    ask(context, ops.ALERTMANAGERS, spec.name, lambda: sorted(_pod_at(context, address) for address in found()))


def _broker_series(context: ScenarioContext, spec: ServerSpec, prometheus: MetricsServer) -> None:
    """Record the nodes whose queue counts Prometheus has stored, by pod name."""
    replicas = context.topology.broker.replicas

    def nodes() -> set[str]:
        return {_pod_at(context, labels.get("instance", "")) for labels, _ in prometheus.query("rabbitmq_queues")}

    ask(
        context,
        ops.SERIES,
        spec.name,
        lambda: until(context, nodes, lambda seen: len(seen) == replicas, _FIRST_SCRAPE_S),
    )


_MONITORED: tuple[ServerKind, ...] = (
    "prometheus",
    "alertmanager",
    "rabbitmq",
    "mysql",
    "mysql-exporter",
    "object-store",
    "node-exporter",
)

SCENARIOS = (
    _scenario(
        "prometheus-retention",
        "Both Prometheus replicas run and keep samples for the documented time.",
        ("prometheus",),
        _each(_retention),
        every(
            running(_SECTION, _on_each(lambda _: "running")),
            Fact(
                ops.RETENTION,
                _SECTION,
                _on_each(lambda e: e.topology.monitoring.prometheus.retention_s),
                equals("retention in seconds"),
                "the documented retention",
            ),
        ),
    ),
    _scenario(
        "prometheus-targets-up",
        "Every documented target that runs here is scraped by both replicas, and is up.",
        _MONITORED,
        _each(_targets),
        Fact(ops.TARGETS, _SECTION, _on_each(_documented_targets), _up_problem, "every documented target is up"),
    ),
    _scenario(
        "prometheus-scrape-settings",
        "Targets are scraped at the documented path and interval.",
        ("prometheus", "object-store"),
        _each(lambda context, spec, prometheus: ask(context, ops.TARGETS, spec.name, prometheus.targets)),
        Fact(
            ops.TARGETS,
            _SECTION,
            _on_each(_scrape_settings),
            _scrape_settings_problem,
            "the documented paths and intervals",
        ),
    ),
    _scenario(
        "prometheus-stores-queue-counts",
        "Prometheus stores the queue counts of every broker node.",
        ("prometheus", "rabbitmq"),
        _each(_broker_series),
        Fact(
            ops.SERIES,
            _SECTION,
            _on_each(tables.broker_nodes),
            exactly("broker nodes with queue counts"),
            "queue counts of every node are stored",
        ),
    ),
    _scenario(
        "prometheus-alert-rules",
        "The documented alerts are loaded by both replicas and evaluate without error.",
        ("prometheus",),
        _each(_rules_and_series),
        and_can_fire(
            Fact(
                ops.RULES, _SECTION, _on_each(_documented_rules), _rules_problem, "all documented alerts are evaluated"
            )
        ),
    ),
    _scenario(
        "prometheus-finds-alertmanagers",
        "Each Prometheus replica sends its alerts to every Alertmanager replica.",
        ("prometheus", "alertmanager"),
        _each(_alertmanagers),
        Fact(
            ops.ALERTMANAGERS,
            _SECTION,
            _on_each(tables.alertmanagers),
            exactly("alertmanagers"),
            "every Alertmanager replica is known",
        ),
    ),
)
