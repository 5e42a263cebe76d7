"""Judges how cert-manager has issued and renewed the rendered Certificate.

``solver-request``: the challenge, asked for through Traefik once the solver listens. ``ingress_status`` is Traefik's
answer for another path, and ``isolated`` says that a pod of another namespace cannot reach the solver directly.
``certificate-issuance`` and ``certificate-renewal`` end a wait, with cert-manager's ``message`` and the
``validations`` that Pebble has made. ``https-request``: ``status`` or ``error``, and the ``serial`` that was presented.
"""

from __future__ import annotations

from collections.abc import Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence

from .controls import with_controls

NO_SOLVER_POLICY = "a namespace without the solver's NetworkPolicy"
BLOCKED_S = 15.0
"""Far longer than a new route or policy needs to take effect."""
_FEWEST_REQUESTS = 10
"""With each of the two certificates."""


def _check(evidence: Evidence, findings: Findings) -> None:
    issuances = only(evidence.observations, ops.CERTIFICATE_ISSUANCE)
    probes = only(evidence.observations, ops.SOLVER_REQUEST)
    if not issuances:
        findings.inconclusive.append("no Certificate was requested")
    elif issuances[0].outcome is not Outcome.OK:
        _explain(issuances[0], probes, findings)
    else:
        findings.numbers["issued_s"] = round(issuances[0].detail["waited_s"], 1)
        if not issuances[0].detail["validations"]:
            findings.inconclusive.append("Pebble has validated no challenge")
        if not any(probe.detail["isolated"] for probe in probes):
            findings.inconclusive.append("no NetworkPolicy was seen to isolate the solver")
        _check_renewal(evidence, findings)


def _explain(issuance: Observation, probes: Sequence[Observation], findings: Findings) -> None:
    line, said = f"the Certificate {issuance.target} is not issued", f"cert-manager: {issuance.detail['message']}"
    # Where Traefik itself gave no answer, nothing is known of the way behind it.
    telling = [probe for probe in probes if probe.detail["ingress_status"]]
    tried_s = telling[-1].t_s - telling[0].t_s if telling else 0.0
    if issuance.outcome is Outcome.FAILED:
        findings.failures.append(f"{line}; {said}")
    elif tried_s >= BLOCKED_S and all(probe.outcome is not Outcome.OK for probe in probes):
        findings.late_at(
            f"{line}: its solver listens at {telling[-1].target}, but Traefik did not reach it in {len(telling)} "
            f"requests over {tried_s:.0f} s ({_answer(telling[-1])})",
            telling[-1],
            tried_s,
        )
        findings.notes.append(said)
    else:
        findings.inconclusive.append(f"{line} after {issuance.detail['waited_s']:.0f} s, for no known cause; {said}")


def _check_renewal(evidence: Evidence, findings: Findings) -> None:
    requests = only(evidence.observations, ops.HTTPS_REQUEST)
    renewals = only(evidence.observations, ops.CERTIFICATE_RENEWAL)
    if failed := [request for request in requests if request.outcome is not Outcome.OK]:
        findings.requests_failed(
            f"{len(failed)} of {len(requests)} HTTPS requests failed: {_answer(failed[0])}", failed
        )
    serials = [request.detail["serial"] for request in requests if request.detail["serial"]]
    if not renewals or not serials:
        findings.inconclusive.append("no renewal was watched")
        return
    renewal, old, new = renewals[0], serials[0], serials[-1]
    findings.numbers |= {"requests": len(requests), "validations": renewal.detail["validations"]}
    if old == new:
        waited_s, message = renewal.detail["waited_s"], renewal.detail["message"] or "no renewal is under way"
        line = f"the client still gets the serial {old} after {waited_s:.0f} s; cert-manager: {message}"
        findings.late_at(line, renewal, waited_s)
    elif min(serials.count(old), serials.count(new)) < _FEWEST_REQUESTS:
        findings.inconclusive.append(f"fewer than {_FEWEST_REQUESTS} requests were sent before or after the renewal")
    else:
        findings.notes.append(f"the client got the serial {old}, then {new}, and verified both against Pebble's root")


def _answer(request: Observation) -> str:
    return str(request.detail["error"] or f"status {request.detail['status']}")


judge_certificates = with_controls(
    _check,
    (NO_SOLVER_POLICY,),
    lambda n: (
        f"issued by HTTP-01 in {n['issued_s']:.0f} s, and renewed while all {n['requests']:.0f} requests succeeded"
    ),
)
