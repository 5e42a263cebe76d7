"""Checks that a part of the document does damage as it is written, and none with its correction.

Operation ``trial``, one for each symptom (its target) and ``form``: ``outcomes`` maps each thing that was tried to what
became of it, and ``said`` quotes the server.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.ledger import named
from sim.documented.checks.known_contradiction import as_known_contradiction
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict


class DocumentForm(StrEnum):
    AS_WRITTEN = "as written"
    CORRECTED = "with the correction"


@dataclass(frozen=True, slots=True)
class Symptom:
    """``damage`` completes "3 of 20 …". An outcome that is neither ``healthy`` nor ``damaged`` has another cause."""

    name: str
    damage: str
    healthy: str
    damaged: str


@dataclass(frozen=True, slots=True)
class Demonstration:
    """A FAIL is the known ``contradiction`` only if the same trial was healthy with the correction."""

    contradiction: str
    symptoms: tuple[Symptom, ...]

    def __call__(self, evidence: Evidence) -> Verdict:
        findings = Findings()
        damage: list[str] = []
        for symptom in self.symptoms:
            damage += _damage(evidence, symptom, DocumentForm.AS_WRITTEN, findings)
            findings.failures += _damage(evidence, symptom, DocumentForm.CORRECTED, findings)
        is_explained = not findings.failures and not findings.inconclusive
        if is_explained and damage:
            findings.failures.append("; ".join(damage))
        else:
            findings.notes += damage
        verdict = findings.verdict(lambda _: "no damage was seen as written, and none with the correction")
        return as_known_contradiction(verdict, evidence.topology, self.contradiction) if is_explained else verdict


def _damage(evidence: Evidence, symptom: Symptom, form: DocumentForm, findings: Findings) -> list[str]:
    """Describes the damage of one trial, if there was any, and adds whatever else it shows to ``findings``."""
    trials = [
        trial.detail
        for trial in only(evidence.observations, ops.TRIAL)
        if trial.target == symptom.name and trial.detail["form"] == form and trial.outcome is Outcome.OK
    ]
    if not trials or not trials[-1]["outcomes"]:
        findings.inconclusive.append(f"{form}, it was not tried whether {symptom.damage}")
        return []
    outcomes = trials[-1]["outcomes"]
    said = trials[-1]["said"]
    for tried, outcome in outcomes.items():
        if outcome not in {symptom.healthy, symptom.damaged}:
            findings.inconclusive.append(f"{form}, {tried} had an unexpected outcome: {outcome}. {said}".strip())
    damaged = [tried for tried, outcome in outcomes.items() if outcome == symptom.damaged]
    line = f"{form}, {len(damaged)} of {len(outcomes)} {symptom.damage}"
    findings.numbers[f"{symptom.name}_{form.name.lower()}"] = len(damaged)
    if not damaged:
        findings.notes.append(line)
        return []
    return [f"{line}: {said or named(tuple(damaged))}"]
