"""Checks that a panel had no red series before a fault, and turned red while it lasted.

Operation ``panel``, once for each ``phase`` (``before``, ``during``): the names of its ``series``, those shown in
``red``, and how long it took until it looked so (``after_s``).
"""

from __future__ import annotations

from collections.abc import Mapping

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.outages import outages
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

BEFORE, DURING = "before", "during"


def judge_board(evidence: Evidence) -> Verdict:
    """FAIL when no series turned red; UNKNOWN when one was red before, or the fault had no effect."""
    findings = Findings.of(evidence)
    faults = outages(evidence.observations, findings)
    seen = {str(o.detail["phase"]): o for o in only(evidence.observations, ops.PANEL)}
    for phase in (BEFORE, DURING):
        if phase not in seen or seen[phase].outcome is not Outcome.OK or not seen[phase].detail["series"]:
            findings.inconclusive.append(f"the panel was not seen with data {phase} the fault{_why(seen.get(phase))}")
    if not findings.inconclusive:
        _compare(seen[BEFORE], seen[DURING], findings)

    def holds(numbers: Mapping[str, float]) -> str:
        red = ", ".join(seen[DURING].detail["red"])
        return f"{red} turned red {numbers['shown_after_ms'] / 1000:.0f} s after {faults[0].name} of {faults[0].target}"

    return findings.verdict(holds)


def _why(asked: Observation | None) -> str:
    return f": {asked.detail['message']}" if asked is not None and "message" in asked.detail else ""


def _compare(before: Observation, during: Observation, findings: Findings) -> None:
    if before.detail["red"]:
        named = ", ".join(before.detail["red"])
        findings.inconclusive.append(f"{before.target}: {named} was red before the fault")
    elif not during.detail["red"]:
        waited_s = float(during.detail["after_s"])
        findings.late_at(f"{during.target}: nothing turned red within {waited_s:.0f} s of the fault", during, waited_s)
    else:
        findings.numbers["shown_after_ms"] = 1000 * float(during.detail["after_s"])
