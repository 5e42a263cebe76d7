"""Checks that the API server accepts every object without a warning.

Operation ``dry-run``, one per object: ``environment``, its API ``group``, the server's refusal or warnings as
``message``, after file and line.
"""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.history import Outcome, only
from sim.scenario import Evidence

from .controls import require_environments, with_controls

MISSPELT = "a misspelt field"
SHADOWED = "a variable that is defined twice"


def _check(evidence: Evidence, findings: Findings) -> None:
    sent = only(evidence.observations, ops.DRY_RUN)
    require_environments(evidence, sent, findings)
    for o in sent:
        if o.outcome is not Outcome.OK or o.detail["message"]:
            how = "accepted with a warning" if o.outcome is Outcome.OK else "refused"
            findings.failures.append(f"{how} in {o.detail['environment']}: {o.detail['message']}")
    custom = [o for o in sent if "." in o.detail["group"] and not o.detail["group"].endswith(".k8s.io")]
    findings.numbers |= {"objects": len(sent), "custom_resources": len(custom)}
    if custom:
        groups = ", ".join(sorted({o.detail["group"] for o in custom}))
        findings.notes.append(f"custom resources met the schemas of stand-ins, not those of their operators: {groups}")


judge_manifests = with_controls(
    _check,
    (MISSPELT, SHADOWED),
    lambda numbers: (
        f"{numbers['objects']:.0f} objects accepted without a warning, "
        f"{numbers['custom_resources']:.0f} of them custom resources under stand-in schemas"
    ),
)
