"""Checks that alerts are still delivered while one Prometheus and one Alertmanager are down.

Operations: ``alert`` (fired at a ``phase``; the ``channels`` that received it), ``watch`` (a surviving Prometheus at a
``phase``: its healthy ``rules`` and the ``alertmanagers`` it sends to), ``fault``.
"""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.outages import outages
from sim.checks.recovery import lasted
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

BEFORE, DURING = "before", "during"
SEVERITY = "critical"


def judge_missed_alerts(evidence: Evidence) -> Verdict:
    seen, findings = evidence.observations, Findings.of(evidence)
    found = outages(seen, findings, wanted=2)
    routes = evidence.topology.monitoring.alertmanager.routes
    documented = sorted(channel for route in routes if route.severity == SEVERITY for channel in route.channels)
    alerts = {str(o.detail.get("phase")): o for o in only(seen, ops.ALERT)}
    before, during = alerts.get(BEFORE), alerts.get(DURING)
    if before is None or sorted(before.detail.get("channels", ())) != documented:
        findings.inconclusive.append(
            "the control alert, fired before the fault, did not arrive, so one during the fault proves nothing"
        )
    if during is None:
        findings.inconclusive.append("no alert was fired while the replicas were down")
    elif not all(o.effect_s <= during.t_s <= o.to_s for o in found):
        findings.inconclusive.append("the alert was not fired while both replicas were down")
    elif during.outcome is Outcome.INDETERMINATE:
        findings.inconclusive.append(f"the sink could not be asked: {during.detail.get('message', '')}")
    else:
        missed = [channel for channel in documented if channel not in during.detail.get("channels", ())]
        for channel in missed:
            findings.late(f"missed: the alert did not arrive by {channel}")
        findings.numbers["arrived_after_ms"] = round(float(during.detail.get("took_s", 0.0)) * 1000, 1)
    watched = {str(o.detail.get("phase")): o for o in only(seen, ops.WATCH) if o.outcome is Outcome.OK}
    if BEFORE not in watched or DURING not in watched:
        findings.inconclusive.append("the surviving Prometheus was not asked before and during the fault")
    else:
        rules = [int(watched[phase].detail["rules"]) for phase in (BEFORE, DURING)]
        findings.numbers["rules_watched"] = float(rules[1])
        if not rules[0]:
            findings.inconclusive.append("no rule was healthy before the fault")
        elif rules[1] < rules[0]:
            findings.failures.append(f"the surviving Prometheus evaluates {rules[1]} rules, {rules[0]} before")
        if not watched[DURING].detail.get("alertmanagers"):
            findings.failures.append("the surviving Prometheus has no Alertmanager to send alerts to")
    return findings.verdict(
        lambda n: (
            f"the alert arrived by {' and '.join(documented)} after {lasted(n['arrived_after_ms'])}, with one "
            f"Prometheus and one Alertmanager down; {n['rules_watched']:.0f} rules were still evaluated"
        )
    )
