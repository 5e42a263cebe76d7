"""Judges a trial beside its controls: the same check must find nothing in the first, and a failure in each control.

An observation belongs to the control that its detail ``control`` names, and without one to the trial.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from sim.checks.findings import Findings, first_and_count
from sim.history import Observation
from sim.scenario import Evidence
from sim.verdict import Verdict

Check = Callable[[Evidence, Findings], None]
Judge = Callable[[Evidence], Verdict]


def of_control(observations: Sequence[Observation], control: str) -> tuple[Observation, ...]:
    """With an empty name, the trial's."""
    return tuple(o for o in observations if o.detail.get("control", "") == control)


def controlled(check: Check, controls: Sequence[str], evidence: Evidence) -> Findings:
    """The trial's findings; inconclusive where a control did not fail, since the check might then pass anything."""

    def findings_of(control: str) -> Findings:
        found = Findings.of(evidence)
        check(replace(evidence, observations=of_control(evidence.observations, control)), found)
        return found

    findings = findings_of("")
    for control in controls:
        note_control(findings, control, findings_of(control).failures)
    return findings


def note_control(findings: Findings, control: str, failures: Sequence[str]) -> None:
    if failures:
        findings.notes.append(f"control, {control}: fails, as it must: {first_and_count(failures)}")
    else:
        findings.inconclusive.append(f"the control did not fail: {control}")


def with_controls(check: Check, controls: Sequence[str], holds: Callable[[Mapping[str, float]], str]) -> Judge:
    """``holds`` builds the sentence for a PASS from the trial's numbers."""
    return lambda evidence: controlled(check, controls, evidence).verdict(holds)


def require_environments(evidence: Evidence, seen: Sequence[Observation], findings: Findings) -> None:
    tried = {o.detail["environment"] for o in seen}
    findings.inconclusive += [f"{name} was not tried" for name in evidence.topology.environments if name not in tried]
