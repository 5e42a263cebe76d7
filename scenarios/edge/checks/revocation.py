"""Checks the alert about a revoked certificate: silent for a valid one, firing for a revoked one, then resolved."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.recovery import lasted
from sim.documented.checks.alerted import judge_alerted
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Status, Verdict

from .certificates import handshakes
from .outages import AFTER, BEFORE, DURING

REVOKED = "CertificateRevoked"
"""The alert."""
VALID_STATUS, REVOKED_STATUS = "Valid", "Revoked"


def judge_revoked(evidence: Evidence) -> Verdict:
    verdict = judge_alerted(REVOKED, shown=check_revocation)(evidence)
    if verdict.status is not Status.PASS:
        return verdict
    fired, cleared = (lasted(verdict.numbers[key]) for key in ("fired_after_ms", "cleared_after_ms"))
    return replace(
        verdict,
        reason=f"{REVOKED} fired {fired} after the revocation, was delivered, and resolved {cleared} later with a new"
        " certificate",
    )


def check_revocation(seen: Sequence[Observation], findings: Findings) -> None:
    """The alert is due only if Traefik presented a certificate that the authority itself reports as revoked."""
    statuses = {o.detail["phase"]: o.detail for o in only(seen, ops.CERTIFICATE_STATUS) if o.outcome is Outcome.OK}
    before, during = statuses.get(BEFORE), statuses.get(DURING)
    if before is None or before["status"] != VALID_STATUS or not before["monitored"]:
        findings.inconclusive.append("no valid certificate was monitored before the revocation")
    if during is None or during["status"] != REVOKED_STATUS:
        findings.inconclusive.append("the ACME server reports no certificate as revoked")
        return
    if {o.detail["serial"] for o in handshakes(seen, DURING)} - {""} != {during["serial"]}:
        findings.inconclusive.append("Traefik did not keep presenting the revoked certificate")
    after = handshakes(seen, AFTER)
    if not after:
        findings.inconclusive.append("no handshake was tried after the revocation")
    elif after[-1].detail["serial"] in {"", during["serial"]}:
        findings.failures.append("the revoked certificate was not replaced")
