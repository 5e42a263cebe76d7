"""Judges the Secrets that the External Secrets Operator has made of the rendered ExternalSecrets."""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.history import only
from sim.scenario import Evidence

from .controls import with_controls

CREATED, ROTATED = "when it was created", "after a value in the store had changed"
BAD_TEMPLATE = "a template that cannot be rendered"


def _check(evidence: Evidence, findings: Findings) -> None:
    seen = only(evidence.observations, ops.EXTERNAL_SECRET)
    for phase, number in ((CREATED, "synced"), (ROTATED, "rotated")):
        findings.numbers[number] = sum(each.detail["phase"] == phase for each in seen)
        if not findings.numbers[number]:
            findings.inconclusive.append(f"no Secret was looked at {phase}")
    for each in seen:
        if not each.detail["made"]:
            findings.failures.append(f"{each.target} has no Secret {each.detail['phase']}: {each.detail['message']}")
        elif wrong := each.detail["wrong_keys"]:
            findings.failures.append(f"{each.target} has other values for {', '.join(wrong)} {each.detail['phase']}")


judge_external_secrets = with_controls(
    _check,
    (BAD_TEMPLATE,),
    lambda n: f"{n['synced']:.0f} Secrets match their templates, and {n['rotated']:.0f} followed a rotation",
)
