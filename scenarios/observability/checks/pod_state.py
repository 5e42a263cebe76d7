"""Checks that kube-state-metrics reports what the container engine does, and that an alert fires by its series.

Operation ``pod-state``, once for each ``phase``: series → value according to the ``engine``, as ``reported`` by
kube-state-metrics, and how long the scenario waited for them to agree (``after_s``).

Operation ``pod-alert``, for each Prometheus and ``phase``: ``value`` lists the scrape targets by whose series ``alert``
fires for ``pod``; ``source`` is the host of kube-state-metrics.
"""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.outages import outages
from sim.documented.checks.alerted import BEFORE, DURING, prometheus_names
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict


def judge_pod_state(evidence: Evidence) -> Verdict:
    """FAIL when a value differs. UNKNOWN when the engine's values never changed: constants would pass, too."""
    findings = Findings.of(evidence)
    outages(evidence.observations, findings, wanted=0)
    seen = {str(o.detail["phase"]): o for o in only(evidence.observations, ops.POD_STATE)}
    findings.inconclusive += [
        f"nothing was compared {phase} the change" for phase in (BEFORE, DURING) if phase not in seen
    ]
    for phase, compared in seen.items():
        _compare(phase, compared, findings)
    changes = []
    if not findings.inconclusive:
        before, during = seen[BEFORE].detail["engine"], seen[DURING].detail["engine"]
        changes = [
            f"{series} from {before.get(series, 0):g} to {value:g}"
            for series, value in during.items()
            if value != before.get(series, 0)
        ]
        if not changes:
            findings.inconclusive.append("the engine saw no change, so constant metrics would have passed")
        findings.numbers = {"series": float(len(during)), "reported_after_ms": 1000 * seen[DURING].detail["after_s"]}
    return findings.verdict(lambda n: f"{n['series']:.0f} values agree with the engine, also {' and '.join(changes)}")


def _compare(phase: str, compared: Observation, findings: Findings) -> None:
    if compared.outcome is not Outcome.OK:
        findings.inconclusive.append(
            f"{compared.target} did not answer {phase} the change: {compared.detail['message']}"
        )
        return
    engine, reported = compared.detail["engine"], compared.detail["reported"]
    if not reported:
        findings.inconclusive.append(f"{compared.target} knows no pods; are the host's cgroups visible?")
        return
    findings.failures += [
        f"{series} {phase} the change: reported {reported.get(series, 'nothing')}, "
        f"the engine has {engine.get(series, 'nothing')}"
        for series in sorted(engine.keys() | reported.keys())
        if engine.get(series) != reported.get(series)
    ]


def judge_pod_alert(evidence: Evidence) -> Verdict:
    """FAIL when the alert does not fire for the pod by kube-state-metrics' series; UNKNOWN when it did so before."""
    findings = Findings.of(evidence)
    outages(evidence.observations, findings)
    seen = {(o.target, o.detail["phase"]): o for o in only(evidence.observations, ops.POD_ALERT)}
    holds = ""
    for name in prometheus_names(evidence.topology, evidence.observations):
        before, during = seen.get((name, BEFORE)), seen.get((name, DURING))
        if before is None or during is None or {before.outcome, during.outcome} != {Outcome.OK}:
            findings.inconclusive.append(f"{name}: the alert was not seen before and during the fault")
            continue
        alert, pod, source = (during.detail[key] for key in ("alert", "pod", "source"))
        if before.detail["value"]:
            findings.inconclusive.append(f"{name}: {alert} fired for {pod} before the fault")
        elif source not in during.detail["value"]:
            others = ", ".join(during.detail["value"]) or "no other target's"
            findings.failures.append(f"{name}: {alert} does not fire for {pod} by the series of {source} ({others})")
        holds = f"{alert} fired for {pod} on every Prometheus, by the series of {source}"
    return findings.verdict(lambda _: holds)
