"""Checks certificates from ACME: their names, validity and renewal, and whether a request failed meanwhile."""

from __future__ import annotations

from collections.abc import Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.outages import outages
from sim.checks.recovery import lasted
from sim.documented.servers.traefik.acme import certified_host
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

from .outages import AFTER, BEFORE, DURING
from .routing import KNOWN, OUTSIDER, phases

EXPIRED = "CertificateExpired"
"""The alert."""
OVERDUE_S = 75.0
"""Traefik renews these certificates every minute: one of that age should have been replaced."""
_FIRST_LIFETIME_S = 150.0
"""The certificates' lifetime in runs that did not record it yet."""
_REAL_LIFETIME_DAYS = 90
"""That of a certificate from Let's Encrypt, to which an outage is scaled."""


def handshakes(seen: Sequence[Observation], phase: str) -> list[Observation]:
    """The handshakes that succeeded or were refused."""
    return [o for o in only(seen, ops.TLS) if o.detail["phase"] == phase and o.outcome is not Outcome.INDETERMINATE]


def judge_issued(evidence: Evidence) -> Verdict:
    seen, findings = phases(evidence, ops.TLS, KNOWN, OUTSIDER)
    host = certified_host(evidence.topology.environments[evidence.environment])
    if KNOWN in seen:
        shown = seen[KNOWN].detail
        if shown["refused_by"]:
            findings.failures.append(f"{host}: refused by the {shown['refused_by']}: {shown['reason']}")
        elif host not in shown["names"]:
            findings.failures.append(f"the certificate is for {', '.join(shown['names'])}, not for {host}")
        findings.numbers["valid_for_ms"] = shown["valid_for_s"] * 1000.0
    if OUTSIDER in seen and not seen[OUTSIDER].detail["refused_by"]:
        findings.inconclusive.append("a client that trusts no CA accepted the certificate, too: it checks nothing")
    return findings.verdict(lambda n: f"{host} has a certificate by ACME, valid for {lasted(n['valid_for_ms'])} more")


def judge_renewed(evidence: Evidence) -> Verdict:
    findings = Findings.of(evidence)
    if _check_requests(evidence, findings, DURING):
        _check_renewal(evidence, findings, BEFORE, DURING)
    return findings.verdict(
        lambda n: (
            f"renewed when the old certificate had {lasted(n['left_ms'])} left; none of {n['requests']:.0f} requests"
            " over old and new connections failed"
        )
    )


def judge_authority_away(evidence: Evidence) -> Verdict:
    findings = Findings.of(evidence)
    found = outages(evidence.observations, findings)
    if _check_requests(evidence, findings, DURING, AFTER):
        new = _check_renewal(evidence, findings, DURING, AFTER)
        lifetime_s = only(evidence.observations, ops.INGRESS_LOAD)[-1].detail.get("lifetime_s", _FIRST_LIFETIME_S)
        left_s = min((o.detail["valid_for_s"] for o in handshakes(evidence.observations, DURING)), default=lifetime_s)
        if lifetime_s - left_s < OVERDUE_S:
            findings.inconclusive.append("the ACME server was back before a renewal was due")
        if new is not None and found:
            findings.numbers["caught_up_ms"] = round((new.t_s - found[0].to_s) * 1000, 1)
            away_s = min(found[0].to_s, new.t_s) - found[0].effect_s
            findings.numbers["away_scaled_days"] = round(_REAL_LIFETIME_DAYS * away_s / lifetime_s, 1)
    return findings.verdict(
        lambda n: (
            f"none of {n['requests']:.0f} requests failed, and the overdue renewal came {lasted(n['caught_up_ms'])}"
            f" after the ACME server was back from an outage like {n['away_scaled_days']:.0f} days"
            f" for a certificate of {_REAL_LIFETIME_DAYS}"
        )
    )


def _check_requests(evidence: Evidence, findings: Findings, *wanted: str) -> bool:
    """False if a phase's requests were not counted, which makes the result inconclusive."""
    loads = {o.detail["phase"]: o for o in only(evidence.observations, ops.INGRESS_LOAD) if o.outcome is Outcome.OK}
    missing = [phase for phase in wanted if phase not in loads or not loads[phase].detail["sent"]]
    findings.inconclusive += [f"the requests {phase} the renewal were not counted" for phase in missing]
    for load in (loads[phase].detail for phase in wanted if phase not in missing):
        findings.numbers["requests"] = findings.numbers.get("requests", 0.0) + load["sent"]
        if load["failed"]:
            failed = f"{load['failed']} of {load['sent']} requests failed"
            findings.failures.append(f"{failed}, the first: {'; '.join(load['first'])}")
    return not missing


def _check_renewal(evidence: Evidence, findings: Findings, before: str, phase: str) -> Observation | None:
    """The first handshake with another certificate than the last one of ``before``."""
    old = [o for o in handshakes(evidence.observations, before) if o.detail["serial"]]
    later = handshakes(evidence.observations, phase)
    if not old or not later:
        findings.inconclusive.append(f"no certificate was seen {phase if old else before} the renewal")
        return None
    serial = old[-1].detail["serial"]
    new = next((o for o in later if o.detail["serial"] not in {"", serial}), None)
    left_s = min(o.detail["valid_for_s"] for o in (*old, *later) if o.detail["serial"] == serial)
    findings.numbers["left_ms"] = left_s * 1000.0
    refused = next((o for o in later if o.detail["refused_by"]), None)
    if refused is not None:
        findings.failures.append(f"the {refused.detail['refused_by']} refused: {refused.detail['reason']}")
    elif new is None:
        findings.late(f"not renewed: {left_s:.0f} s before it expires, the old certificate is still presented")
    return new


def check_expiry(seen: Sequence[Observation], findings: Findings) -> None:
    """Checks that clients refused the certificate while the fault lasted, and accepted one again afterwards."""
    refused = [o for o in handshakes(seen, DURING) if "expired" in o.detail["reason"]]
    after = handshakes(seen, AFTER)
    if not refused:
        findings.inconclusive.append("the certificate did not expire")
    if not after:
        findings.inconclusive.append("no handshake was tried after the fault")
    elif not after[-1].detail["serial"]:
        findings.failures.append(f"the certificate was not renewed: {after[-1].detail['reason']}")
