"""Checks whether the topology's alerts can fire: whether scrape targets provide the series in their expressions."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.checks.facts import Judge, ask, until
from sim.documented.checks.tables import prometheuses
from sim.history import Outcome, only
from sim.scenario import Evidence, ScenarioContext
from sim.servers.protocols.monitoring_protocol import MetricsServer
from sim.topology.metrics import nobody_gives, spelled, target_of
from sim.topology.model import AlertRule, Topology
from sim.topology.plan.model import ServerSpec
from sim.topology.promql import Series, Way, alternatives
from sim.verdict import Status, Verdict, worst

_FIRST_SCRAPE_S = 45.0
_FAMILY_SUFFIXES = ("_bucket", "_sum", "_count", "_total")
# Prometheus generates these itself, some of them only while an alert is active.
_BUILT_IN = re.compile("up|ALERTS|ALERTS_FOR_STATE|scrape_.*")
# These targets are usually stand-ins, and the real ones may provide metrics that these lack.
_STAND_IN_TARGETS = frozenset({"object-store", "kube-state-metrics", "kubelet", "microservices"})


def observe_series(context: ScenarioContext, spec: ServerSpec, prometheus: MetricsServer) -> None:
    """Record the metrics once every target was scraped, or at the latest after the time a first scrape takes."""
    wanted = sorted({series.metric for _, alternative in _alternatives(context.topology) for series in alternative})

    def found() -> dict[str, Any]:
        stored, targets = prometheus.metrics(), prometheus.targets()
        return {
            "given": [metric for metric in wanted if _is_exported(metric, stored)],
            "jobs": sorted({target.job for target in targets if target.health == "up"}),
            "unseen": sum(target.health == "unknown" for target in targets),
        }

    def settled(seen: Mapping[str, Any]) -> bool:
        return len(seen["given"]) == len(wanted) or not seen["unseen"]

    ask(context, ops.ALERT_SERIES, spec.name, lambda: until(context, found, settled, _FIRST_SCRAPE_S))


def and_can_fire(judge: Judge) -> Judge:
    """The verdict of ``judge``, or a worse one if an alert lacks its series.

    Histories recorded before this check existed have no such observation, and their verdict stays the same.
    """

    def both(evidence: Evidence) -> Verdict:
        verdict = judge(evidence)
        asked = only(evidence.observations, ops.ALERT_SERIES)
        if not asked:
            return verdict
        seen = {o.target: o.detail["value"] for o in asked if o.outcome is Outcome.OK and "value" in o.detail}
        findings = Findings.of(evidence)
        findings.inconclusive += [
            f"{server}: the series of its targets were not observed"
            for server in prometheuses(evidence)
            if server not in seen
        ]
        for name, state, sentence in _alerts_without_series(evidence.topology, seen.values()):
            (findings.failures if state is Status.FAIL else findings.inconclusive).append(
                f"{name} can never fire: {sentence}"
            )
        own = findings.verdict(lambda _: "")
        if own.status is Status.PASS or worst((verdict.status, own.status)) is not own.status:
            return verdict
        return Verdict(own.status, own.reason, (*own.evidence, *verdict.evidence), verdict.numbers)

    return both


def _alerts_without_series(topology: Topology, seen: Iterable[Mapping[str, Any]]) -> Iterator[tuple[str, Status, str]]:
    """Each alert that no available series can trigger, and whether this is certainly the platform's fault."""
    views = list(seen)
    given = {metric for view in views for metric in view["given"]}
    targets = {job.name: job.target for job in topology.monitoring.prometheus.scrape_jobs}
    running = {targets[job] for view in views for job in view["jobs"] if job in targets}
    missing_by_alert: dict[str, list[list[Series]]] = {}
    for rule, alternative in _alternatives(topology):
        lacking = [s for s in alternative if s.metric not in given or nobody_gives(topology, s)]
        missing_by_alert.setdefault(rule.name, []).append(lacking)
    for name, found in missing_by_alert.items():
        if not all(found):
            continue
        series = min(found, key=len)
        why, target = nobody_gives(topology, series[0]), target_of(series[0].metric) or "microservices"
        if why or target in running - _STAND_IN_TARGETS:
            yield name, Status.FAIL, spelled(series, why)
        elif target in running:  # nothing is known about targets that do not run
            yield name, Status.UNKNOWN, spelled(series, "the real target may export it, the stand-in does not")


def _alternatives(topology: Topology) -> Iterator[tuple[AlertRule, Way]]:
    for rule in topology.monitoring.prometheus.rules:
        yield from ((rule, alternative) for alternative in alternatives(rule.expr))


def _is_exported(metric: str, stored: frozenset[str]) -> bool:
    families = {metric.removesuffix(suffix) for suffix in _FAMILY_SUFFIXES}
    return _BUILT_IN.fullmatch(metric) is not None or bool(stored & {metric, *families})
