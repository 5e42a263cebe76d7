"""Checks that running services do not depend on the secrets store, and that new pods wait for it."""

from __future__ import annotations

from collections.abc import Mapping

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.checks.intents import is_required
from sim.documented.servers.vault.sync import SYNC_ERROR
from sim.history import only
from sim.scenario import Evidence
from sim.verdict import Verdict

from .purchases import AFTER, BEFORE, by_phase, check_purchases

SEALED, AWAY = "sealed", "away"
UNANSWERED = "no answer"
_ANSWERS: Mapping[str, str] = {BEFORE: "", SEALED: "503", AWAY: UNANSWERED, AFTER: ""}


def judge_outage(evidence: Evidence) -> Verdict:
    findings, seen = Findings.of(evidence), by_phase(only(evidence.observations, ops.STORE_ANSWER))
    for phase, wanted in _ANSWERS.items():
        if phase not in seen:
            findings.inconclusive.append(f"{phase}: the store was not asked")
        elif (found := str(seen[phase].detail["code"])) != wanted:
            line = f"{phase}: a service got {found or 'its secret'}, expected {wanted or 'its secret'}"
            (findings.failures if phase == AFTER else findings.inconclusive).append(line)
    if is_required(ops.SECRET_CONSUMERS, (ops.SECRET_CONSUMERS,), evidence.observations):
        _check_consumers(evidence, findings)
    check_purchases(evidence, seen, findings)
    return findings.verdict(lambda n: f"all {n['meanwhile']:.0f} orders were accepted while nobody could read a secret")


def _check_consumers(evidence: Evidence, findings: Findings) -> None:
    seen = by_phase(only(evidence.observations, ops.SECRET_CONSUMERS))
    for phase in (SEALED, AWAY, AFTER):
        if phase not in seen:
            findings.inconclusive.append(f"{phase}: no new pod was tried")
            continue
        detail = seen[phase].detail
        if not detail["kept"]:
            findings.failures.append(f"{phase}: the existing Secret was lost or changed")
        if phase == AFTER:
            if not detail["ready"]:
                findings.late(f"{phase}: the new pod is not ready ({detail['waiting'] or 'it was started'})")
        elif not detail["waiting"]:
            findings.failures.append(f"{phase}: the new pod was started without the store")
        elif detail["reason"] != SYNC_ERROR or not detail["message"]:
            findings.failures.append(f"{phase}: the new pod waits, but its ExternalSecret does not say why")
        else:
            findings.notes.append(
                f"{phase}: the new pod waits ({detail['waiting']}); {SYNC_ERROR}: {detail['message']}"
            )
