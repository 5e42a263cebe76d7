"""Checks that no alert fires without a cause, and names those that no scenario triggers.

Operation ``active-alerts``, one for each Prometheus: the alerts that it evaluates (``evaluated``), how many targets it
has not scraped yet (``unseen``), the alerts that are pending or fire (``active``) and those that no scenario triggers
(``untested``); ``disturbed``: whether something was broken shortly before. With ``watched_s``, ``active`` also has
the alerts that fired within that time.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.checks.alerted import FIRING, prometheus_names
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict


def judge_calm(evidence: Evidence) -> Verdict:
    """FAIL when an alert fires though nothing was broken. After a recent fault a firing alert is only noted."""
    findings = Findings.of(evidence)
    asked = only(evidence.observations, ops.ACTIVE_ALERTS)
    seen = {o.target: o.detail["value"] for o in asked if o.outcome is Outcome.OK}
    rules = [rule.name for rule in evidence.topology.monitoring.prometheus.rules]
    silent: set[str] = set()
    for name in prometheus_names(evidence.topology, evidence.observations):
        if name not in seen:
            findings.inconclusive.append(f"{name}: which alerts fire was not seen")
            continue
        _check(name, seen[name], rules, findings)
        silent |= set(rules) - {alert for alert, _ in seen[name]["active"]}
    untested = dict.fromkeys(alert for value in seen.values() for alert in value["untested"])
    findings.notes += [f"no scenario triggers {alert}" for alert in untested]
    if not silent:
        findings.inconclusive.append("no alert was observed on the idle platform")
    findings.numbers["silent"] = float(len(silent))
    watched_s = min((value.get("watched_s", 0) for value in seen.values()), default=0)
    period = f", nor did they in {watched_s / 60:g} minutes" if watched_s else ""
    return findings.verdict(lambda _: f"{len(silent)} of {len(rules)} alerts are evaluated and do not fire{period}")


def _check(name: str, value: Mapping[str, Any], rules: Sequence[str], findings: Findings) -> None:
    if value["unseen"]:
        findings.inconclusive.append(f"{name} had not scraped {value['unseen']} targets")
    findings.inconclusive += [f"{name} did not evaluate {rule}" for rule in rules if rule not in value["evaluated"]]
    for alert, state in value["active"]:
        if value["disturbed"]:
            findings.notes.append(f"{name}: {alert} is {state} after a fault was injected")
        else:
            found = findings.failures if state == FIRING else findings.inconclusive
            found.append(f"{name}: {alert} is {state} though no fault was injected")
