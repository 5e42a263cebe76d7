"""Checks the ingress under faults and load: who answered each request, and for how long nobody did."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.outages import last_heal_s, outages
from sim.checks.recovery import lasted
from sim.documented.servers.traefik.answers import BREAKER, GATEWAY, NOBODY, RATE_LIMIT, UNREACHED
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.topology.cluster import RateLimit
from sim.verdict import Verdict

BEFORE, DURING, AFTER = "before", "during", "after"
NEIGHBOUR = "neighbour"

CLOSED_S = 5.0
"""A circuit breaker that closes lets more and more requests through, for no longer than this."""
_MUST_CLOSE_S = 20.0
_STALL_SHARE = 0.1
"""Of the most that may be admitted: the excess that a stall may explain without contention."""
_ENOUGH_ERRORS = 20
"""Refused connections, after which a circuit breaker must have opened."""


def _of(evidence: Evidence, phase: str) -> tuple[Observation, ...]:
    return tuple(o for o in only(evidence.observations, ops.INGRESS_REQUEST) if o.detail["phase"] == phase)


def _check_control(visits: Sequence[Observation], findings: Findings) -> None:
    """Before the fault the gateway must have answered, or the rest proves nothing."""
    if not visits or visits[0].detail["by"] != GATEWAY:
        findings.inconclusive.append("the gateway did not answer through the ingress before the fault")


def judge_unhealthy_gateway(evidence: Evidence) -> Verdict:
    """A request that hung was sent to the frozen pod: every other pod and Traefik itself answer at once."""
    findings = Findings.of(evidence)
    outages(evidence.observations, findings)
    _check_control(_of(evidence, BEFORE), findings)
    during, after = _of(evidence, DURING), _of(evidence, AFTER)
    hung = [o for o in during if o.detail["by"] == NOBODY]
    found = {bool(o.detail["wanted"]): o for o in only(evidence.observations, ops.BACKENDS)}
    if not during:
        findings.inconclusive.append("no request was sent while the pod failed its health check")
    if hung:
        findings.late(
            f"{len(hung)} of {len(during)} requests went to the pod that fails its health check",
            hung[0].t_s,
            hung[-1].t_s + hung[-1].detail["took_s"],
        )
    if False in found:
        findings.numbers["noticed_after_ms"] = found[False].detail["after_s"] * 1000
    else:
        findings.inconclusive.append("the ingress was not asked which pods it uses")
    if True in found and not found[True].detail["up"]:
        line = f"{found[True].target} is healthy again and gets no requests"
        findings.persists(line, last_heal_s(evidence.observations), found[True].t_s)
    elif after and after[-1].detail["by"] != GATEWAY:
        line = f"once the pod is healthy again, {after[-1].detail['by']} answers"
        findings.persists(line, last_heal_s(evidence.observations), after[-1].t_s)
    elif not after:
        findings.inconclusive.append("no request was sent once the pod was healthy again")
    return findings.verdict(
        lambda n: f"no request went to the pod from {lasted(n['noticed_after_ms'])} after it froze until it was healthy"
    )


def judge_circuit_breaker(evidence: Evidence) -> Verdict:
    findings = Findings.of(evidence)
    outages(evidence.observations, findings)
    _check_control(_of(evidence, BEFORE), findings)
    during, after = _of(evidence, DURING), _of(evidence, AFTER)
    failed = sum(o.detail["by"] == UNREACHED for o in during)
    opened = [o.t_s for o in (*during, *after) if o.detail["by"] == BREAKER]
    # The gateway may have been killed several times: it is back for good after the last.
    after = tuple(o for o in after if not during or o.t_s > during[-1].t_s)
    if not opened and failed >= _ENOUGH_ERRORS:
        findings.failures.append(f"{failed} requests found no gateway, and the circuit breaker stayed closed")
    elif not opened:
        findings.inconclusive.append(f"only {failed} requests found a dead gateway, too few to open a circuit breaker")
    if not after:
        findings.inconclusive.append("no request was sent once the gateway was back")
        return findings.verdict(lambda _: "")
    refused_s = max((o.t_s for o in after if o.detail["by"] != GATEWAY), default=after[0].t_s)
    waited_s = refused_s - after[0].t_s
    if waited_s > _MUST_CLOSE_S:
        findings.late(
            f"{waited_s:.0f} s after the gateway is back, requests are still refused", after[0].t_s, refused_s
        )
    elif after[-1].t_s - refused_s < 0.9 * CLOSED_S:
        findings.inconclusive.append("the watch ended before the gateway had answered alone for long enough")
    elif opened:
        findings.numbers["closed_after_ms"] = round(waited_s * 1000, 1)
        findings.numbers["failed_requests"] = float(
            sum(o.detail["by"] == UNREACHED and o.t_s < min(opened) for o in during)
        )
    return findings.verdict(
        lambda n: (
            f"it opened after {n['failed_requests']:.0f} failed requests, and refused nothing any more"
            f" {lasted(n['closed_after_ms'])} after the gateway was back"
        )
    )


def _admitted(flood: Mapping[str, Any]) -> int:
    return int(flood["sent"] - flood["refused"] - flood["silent"])


def _most_admitted(flood: Mapping[str, Any], limit: RateLimit) -> float:
    """A token bucket admits its burst, the tokens added meanwhile, and one request in flight."""
    return float(limit.burst + limit.requests_per_s * flood["lasted_s"] + 1)


def is_doubtful(flood: Mapping[str, Any], limit: RateLimit) -> bool:
    """Whether a short stall explains the flood's excess, as one may happen on any machine."""
    return _stall_explains(flood, limit) and _admitted(flood) <= (1 + _STALL_SHARE) * _most_admitted(flood, limit)


def _stall_explains(flood: Mapping[str, Any], limit: RateLimit) -> bool:
    """The limiter refused requests and admitted too many, but no more than one stalled request explains.

    Traefik uses Go's rate limiter, which reads the time before it takes its lock. A request that stalls in between sets
    the bucket's clock back, and the tokens of that time are given out twice.
    """
    excess = _admitted(flood) - _most_admitted(flood, limit)
    return bool(flood["refused"] and 0 < excess <= limit.requests_per_s * flood.get("slowest_s", 0.0))


def check_flood(evidence: Evidence, findings: Findings) -> None:
    """Every flood is judged. A doubtful one decides nothing, and is repeated."""
    floods = [o.detail for o in only(evidence.observations, ops.FLOOD)]
    ingress = evidence.topology.ingress
    limit = ingress.rate_limit if ingress else None
    if not floods or limit is None:
        findings.inconclusive.append("no flood was sent" if limit else "the topology has no rate limit here")
        return
    for flood in floods:
        admitted, most, lasted_s = _admitted(flood), _most_admitted(flood, limit), flood["lasted_s"]
        over = f"{admitted} requests of one client were admitted within {lasted_s:.1f} s, at most {most:.0f} may"
        open_ = findings.inconclusive if flood is floods[-1] else findings.notes
        if is_doubtful(flood, limit):
            open_.append(f"{over}; a request that stalled in Traefik's rate limiter could explain that")
        elif _stall_explains(flood, limit):
            findings.late(over)
        elif admitted > most:
            findings.failures.append(over)
        elif not flood["refused"]:
            open_.append(f"{flood['sent']} requests in {lasted_s:.1f} s are not more than the limit")
        findings.numbers |= {"admitted": float(admitted), "refused": float(flood["refused"])}


def judge_rate_limit(evidence: Evidence) -> Verdict:
    findings, neighbours = Findings.of(evidence), _of(evidence, NEIGHBOUR)
    check_flood(evidence, findings)
    hit = [o for o in neighbours if o.detail["by"] == RATE_LIMIT]
    if hit:
        findings.failures.append(f"{len(hit)} of {len(neighbours)} requests of another client were refused, too")
    if not any(o.detail["by"] == GATEWAY for o in neighbours):
        findings.inconclusive.append("the other client was never answered")
    return findings.verdict(
        lambda n: (
            f"{n['admitted']:.0f} requests of one client's flood were admitted and {n['refused']:.0f} refused; another "
            "client was not affected"
        )
    )


def judge_killed(evidence: Evidence) -> Verdict:
    """The outage lasts from the last answer before the kill took effect to the first one after it."""
    findings = Findings.of(evidence)
    found = outages(evidence.observations, findings)
    visits = only(evidence.observations, ops.INGRESS_REQUEST)
    _check_control(_of(evidence, BEFORE), findings)
    if any(o.outcome is Outcome.OK for o in _of(evidence, DURING)):
        findings.inconclusive.append("a request was answered while the ingress controller was dead")
    served = [o for o in visits if o.detail["by"] == GATEWAY]
    back = [o.t_s + o.detail["took_s"] for o in served if found and o.t_s >= found[0].effect_s]
    if not _of(evidence, AFTER):
        findings.inconclusive.append("no request was sent once the ingress controller ran again")
    elif found and visits[-1].detail["by"] != GATEWAY:
        line = f"the ingress controller runs again, and {visits[-1].detail['by']} answers"
        findings.persists(line, last_heal_s(evidence.observations), visits[-1].t_s)
    elif found and back:
        findings.numbers["closed_ms"] = round((min(back) - found[0].from_s) * 1000, 1)
    return findings.verdict(lambda n: f"the platform could not be reached for {lasted(n['closed_ms'])}")
