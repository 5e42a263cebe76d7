"""Checks that each incident has an alert that is evaluated, and whose route leads to a person.

Operations: ``incident`` for each, and ``evaluated-alerts`` for each Prometheus.
"""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

_READ_BY_PEOPLE = frozenset({"email", "slack"})


def judge_incidents(evidence: Evidence) -> Verdict:
    findings = Findings.of(evidence)
    routes = evidence.topology.monitoring.alertmanager.routes
    paging = {route.severity for route in routes if _READ_BY_PEOPLE.intersection(route.channels)}
    incidents = only(evidence.observations, ops.INCIDENT)
    answers = only(evidence.observations, ops.EVALUATED_ALERTS)
    if not incidents or not answers:
        findings.inconclusive.append("the incidents and the alert rules were not both seen")
    for answer in answers:
        if answer.outcome is not Outcome.OK or "gave_up_after_s" in answer.detail:
            findings.inconclusive.append(f"{answer.target}: which alerts it evaluates was not seen")
            continue
        severities = answer.detail["value"]
        for incident in incidents:
            alerts = incident.detail["alerts"]
            if not any(severities.get(alert) in paging for alert in alerts):
                why = f"{answer.target} has no rule {' or '.join(alerts)} that does" if alerts else "it names no alert"
                findings.failures.append(f"the incident {incident.target} would page nobody: {why}")
    findings.numbers["incidents"] = float(len(incidents))
    return findings.verdict(lambda _: f"each of {len(incidents)} incidents has an alert that pages a person")
