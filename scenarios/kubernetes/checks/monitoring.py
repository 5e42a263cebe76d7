"""Judges what the Prometheus Operator made of the rendered monitoring objects.

Operation ``dry-run``: see :mod:`.manifests`. ``scraped-target``, for each ``prometheus`` and expected target: its
``monitor``, ``health`` and ``error``. ``routed-alert``, for a database that is ``running`` and one that is not: the
alert's ``states`` by Prometheus and its ``receivers`` by Alertmanager. Both say how long sim had ``waited_s``.
"""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.topology.plan.monitored import monitor_name
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.topology.model import AlertRule, Topology
from sim.verdict import Verdict

from .controls import note_control, of_control, require_environments, with_controls

MISSPELT = "a misspelt field in a ServiceMonitor"
BAD_EXPRESSION = "a PrometheusRule with invalid PromQL"
CLOSED_PORT = "a port that no NetworkPolicy opens to Prometheus"
ALERT = "DatabaseConnectionFailure"
MISSING = "missing"
_BUILD = "sim images ensure prometheus-operator prometheus-config-reloader"
_NO_WEBHOOK = "failed calling webhook"
_NOT_IN_THE_OVERLAY = ("ingress", "kube-state-metrics", "certificates")


def rule_of(topology: Topology) -> AlertRule:
    return next(rule for rule in topology.monitoring.prometheus.rules if rule.name == ALERT)


def _accepted(evidence: Evidence, findings: Findings) -> None:
    sent = only(evidence.observations, ops.DRY_RUN)
    findings.numbers["objects"] = len(sent)
    if not sent:
        findings.inconclusive.append(f"the Prometheus Operator did not run; it is built on request: {_BUILD}")
    for o in sent:
        if _NO_WEBHOOK in o.detail["message"]:
            findings.inconclusive.append(f"the webhook did not answer: {o.detail['message']}")
        elif o.outcome is not Outcome.OK or o.detail["message"]:
            how = "accepted with a warning" if o.outcome is Outcome.OK else "rejected"
            findings.failures.append(f"{how} in {o.detail['environment']}: {o.detail['message']}")


def _accepted_everywhere(evidence: Evidence, findings: Findings) -> None:
    _accepted(evidence, findings)
    require_environments(evidence, only(evidence.observations, ops.DRY_RUN), findings)


judge_objects = with_controls(
    _accepted_everywhere, (MISSPELT, BAD_EXPRESSION), lambda n: f"{n['objects']:.0f} objects accepted without a warning"
)


def judge_monitoring(evidence: Evidence) -> Verdict:
    findings = Findings.of(evidence)
    _accepted(evidence, findings)
    if not findings.failures and not findings.inconclusive:
        _scraped(evidence, findings)
        _alerted(evidence, findings)
    return findings.verdict(
        lambda n: (
            f"{n['targets']:.0f} targets of {n['monitors']:.0f} ServiceMonitors and Probes are up, "
            f"and {ALERT} reached every Alertmanager"
        )
    )


def _health(o: Observation) -> str:
    line = f"target {o.target} of {o.detail['monitor']} is {o.detail['health']} in {o.detail['prometheus']}"
    return f"{line}: {o.detail['error']}" if o.detail["error"] else line


def _scraped(evidence: Evidence, findings: Findings) -> None:
    seen = only(evidence.observations, ops.SCRAPED_TARGET)
    trial = of_control(seen, "")
    monitors = {o.detail["monitor"] for o in trial}
    findings.numbers |= {"monitors": len(monitors), "targets": len({(o.detail["monitor"], o.target) for o in trial})}
    for o in trial:
        if o.detail["health"] != "up":
            findings.late_at(_health(o), o, o.detail["waited_s"])
    for job in evidence.topology.monitoring.prometheus.scrape_jobs:
        if job.target in _NOT_IN_THE_OVERLAY:
            findings.notes.append(f"not checked: the job {job.name}, whose server is not in the overlay")
        elif monitor_name(evidence.topology, job) not in monitors:
            findings.inconclusive.append(f"no target of the job {job.name} was looked for")
    blocked = [_health(o) for o in of_control(seen, CLOSED_PORT) if o.detail["health"] == "down"]
    note_control(findings, CLOSED_PORT, blocked)


def _alerted(evidence: Evidence, findings: Findings) -> None:
    seen = [o for o in only(evidence.observations, ops.ROUTED_ALERT) if o.detail["states"] and o.detail["receivers"]]
    if {o.detail["running"] for o in seen} != {True, False}:
        findings.inconclusive.append(f"{ALERT} was not looked at for both a running and an absent database")
    for o in seen:
        if not o.detail["running"]:
            _delivered(o, evidence.topology, findings)
        elif any(o.detail["states"].values()):
            findings.late_at(f"{ALERT} is active for {o.target}, which is Ready", o, o.detail["waited_s"])


def _delivered(o: Observation, topology: Topology, findings: Findings) -> None:
    severity, waited_s = rule_of(topology).severity, o.detail["waited_s"]
    wanted = next(route.receiver for route in topology.monitoring.alertmanager.routes if route.severity == severity)
    for pod, state in o.detail["states"].items():
        if state != "firing":
            findings.late_at(f"{ALERT} did not fire in {pod} within {waited_s:.0f} s", o, waited_s)
    for pod, receiver in o.detail["receivers"].items():
        if not receiver:
            findings.late_at(f"{ALERT} did not reach {pod} within {waited_s:.0f} s", o, waited_s)
        elif receiver != wanted:
            findings.failures.append(f"{pod} routes {ALERT} to {receiver}, not to {wanted}")
