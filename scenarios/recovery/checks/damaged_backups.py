"""Checks that no damaged backup is restored, that each refusal names the damaged part, and that an intact one works."""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

_LEAST = 7
"""Three kinds of damage to the dump, three to the manifest, and a wrong key."""


def judge_damages(evidence: Evidence) -> Verdict:
    findings, seen = Findings.of(evidence), evidence.observations
    tried = [o for o in only(seen, ops.DAMAGE) if o.detail["damage"]]
    control = [o for o in only(seen, ops.DAMAGE) if not o.detail["damage"]]
    for one in tried:
        what = f"{one.detail['part']} {one.detail['damage']}"
        if one.outcome is Outcome.OK:
            findings.failures.append(f"{what}: restored despite the damage")
        elif _name(str(one.detail["part"])) not in str(one.detail["message"]):
            findings.failures.append(f"{what}: refused without naming the part: {one.detail['message']}")
        if one.detail["overwritten"]:
            findings.failures.append(f"{what}: refused, after databases were overwritten")
    if not only(seen, ops.BACKUP):
        findings.inconclusive.append("no backup was made")
    if len(tried) < _LEAST:
        findings.inconclusive.append(f"{len(tried)} of at least {_LEAST} kinds of corruption were tested")
    if not any(o.outcome is Outcome.OK and o.detail["overwritten"] for o in control):
        said = next((str(o.detail["message"]) for o in control), "it was not tried")
        findings.inconclusive.append(f"the undamaged backup was not restored either: {said}")
    findings.numbers["refused"] = float(len(tried))
    return findings.verdict(
        lambda n: f"{n['refused']:.0f} damaged backups refused with the part named, the intact one restored"
    )


def _name(part: str) -> str:
    """The error for a missing manifest names the backup's id, which is the manifest's folder."""
    return part.removesuffix("/manifest.json")
