"""Checks that every panel of the boards shows numbers, in the unit of its metrics.

Operation ``panel``: ``target`` is the board's and the panel's title, ``value`` the first selection without data,
``unit`` and ``expressions`` what the panel has. The panel ``CONTROL`` asks for a metric that nobody exports: if it does
not come out as empty, the run cannot see empty panels.
"""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.boards.asking import filled
from sim.documented.boards.units import units_of
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict, unknown

CONTROL = "a misspelt metric"


def judge_boards(evidence: Evidence) -> Verdict:
    """FAIL for an empty panel, a query that Prometheus refuses, or a wrong unit."""
    seen = {o.target: o for o in only(evidence.observations, ops.PANEL)}
    tried = [name for o in only(evidence.observations, ops.INTENT) for name in o.detail["tries"]]
    panels = [name for name in dict.fromkeys((*tried, *seen)) if name != CONTROL]
    if not panels:
        return unknown("no panel was asked")
    findings = Findings.of(evidence)
    for name in panels:
        _check(name, seen.get(name), findings)
    control = seen.get(CONTROL)
    if control is None or control.outcome is not Outcome.OK or not control.detail["value"]:
        findings.inconclusive.append(f"{CONTROL} was not noticed, so empty panels would not be either")
        findings.measurement_invalid = True
    findings.numbers["panels"] = float(len(panels))
    return findings.verdict(lambda _: f"{len(panels)} panels show data, and a misspelt one is noticed")


def _check(name: str, asked: Observation | None, findings: Findings) -> None:
    if asked is None:
        findings.inconclusive.append(f"{name}: not asked")
    elif asked.outcome is Outcome.INDETERMINATE:
        findings.inconclusive.append(f"{name}: no answer: {asked.detail['message']}")
    elif asked.outcome is Outcome.FAILED:
        findings.failures.append(f"{name}: Prometheus rejects its query: {asked.detail['message']}")
    elif asked.detail["value"]:
        findings.failures.append(f"{name}: no data for {asked.detail['value']}")
    else:
        unit = asked.detail["unit"]
        for fitting in (units_of(filled(expression)) for expression in asked.detail["expressions"]):
            if fitting and unit not in fitting:
                findings.failures.append(f"{name}: shown in {unit}, but its metrics are in {fitting[0]}")
