"""Checks which clients Fail2Ban bans, how soon and for how long, and that no other client is refused."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from itertools import pairwise

from sim.checks import operations as ops
from sim.checks.attempts import over_attempts
from sim.checks.findings import Findings
from sim.checks.outages import outages
from sim.checks.recovery import lasted
from sim.documented.checks.facts import Judge, shown
from sim.documented.checks.intents import is_required
from sim.documented.servers.traefik.answers import GATEWAY, NOBODY
from sim.history import Observation, only
from sim.scenario import Evidence
from sim.topology.cluster import Ban
from sim.topology.model import Topology
from sim.verdict import Verdict, failed

from .outages import check_flood

WITHIN, FAILING, WATCHED, OTHERS = "within the limit", "failing", "watched", "others"
SERVED_AGAIN, AFTER_RESTART, LIFTED = "served again", "after the restart", "lifted"

BANNED_WITHIN_S = 1.0
ENDS_WITHIN_S = 2.0
_FIRST_BOUND_S = 2.0
"""The bound on a ban's delay in runs that did not set out to show a shorter one."""
WITHIN_A_SECOND = "machine-load"
"""That intent, by the name that released histories have."""
_WHOLE_SECONDS_S = 1.0
"""Fail2Ban counts a ban in whole seconds from the last failure."""


def ban_for(topology: Topology, status: int) -> Ban:
    """The ban that counts requests with that status. Raises LookupError where the topology has none."""
    for ban in topology.ingress.bans if topology.ingress else ():
        if ban.status == status:
            return ban
    raise LookupError(f"no ban counts requests with status {status}")


def _of(evidence: Evidence, phase: str) -> tuple[Observation, ...]:
    return tuple(o for o in only(evidence.observations, ops.INGRESS_REQUEST) if o.detail["phase"] == phase)


def _answered_s(o: Observation) -> float:
    return o.t_s + float(o.detail["took_s"])


def _in_a_running_jail(judge: Judge) -> Judge:
    """A history of release 0.4 may have several attempts, each of which begins with an intent."""

    def judge_attempts(evidence: Evidence) -> Verdict:
        seen = evidence.observations
        for o in only(seen, ops.JAIL):
            return failed(f"Fail2Ban's jail {o.target} is not running", f"running: {shown(o.detail['running'])}")
        starts = [0, *[n for n, o in enumerate(seen) if o.op == ops.INTENT][1:], len(seen)]
        return over_attempts([judge(replace(evidence, observations=seen[a:b])) for a, b in pairwise(starts)])

    return judge_attempts


def _ban_limit_s(evidence: Evidence) -> float:
    is_strict = is_required(WITHIN_A_SECOND, {WITHIN_A_SECOND}, evidence.observations)
    return BANNED_WITHIN_S if is_strict else _FIRST_BOUND_S


def _check_refused(
    watched: Sequence[Observation], since_s: float | None, findings: Findings, after: str
) -> Observation | None:
    """The first request that the packet filter rejected; ``after`` says what it should have followed."""
    refused = next((o for o in watched if o.detail["by"] == NOBODY), None)
    if not watched or since_s is None:
        findings.inconclusive.append(f"no request was sent {after}")
    elif refused is None:
        findings.late(
            f"{_answered_s(watched[-1]) - since_s:.1f} s {after}, the client is still served",
            since_s,
            _answered_s(watched[-1]),
        )
    return refused


def _last_failure(evidence: Evidence, ban: Ban, findings: Findings) -> Observation | None:
    """The failure that reaches the limit; None where it was never reached."""
    asked = _of(evidence, FAILING)
    failures = [o for o in asked if o.detail["status"] == ban.status]
    refused = [o for o in asked if o.detail["by"] == NOBODY]
    if failures and refused and len(failures) < ban.max_retry:
        findings.failures.append(f"refused after {len(failures)} failures, {ban.max_retry} are the limit")
    elif len(failures) < ban.max_retry:
        findings.inconclusive.append(f"only {len(failures)} of {ban.max_retry} requests were answered {ban.status}")
    return failures[-1] if len(failures) >= ban.max_retry else None


def _check_others(evidence: Evidence, findings: Findings, who: str) -> None:
    """A client at another address must be served as before."""
    before, after = _of(evidence, WITHIN), _of(evidence, OTHERS)
    served_before = not before or any(o.detail["by"] == GATEWAY for o in before)
    if not after or not served_before:
        findings.inconclusive.append(f"{who} was not served before the ban, or sent nothing after it")
    elif any(o.detail["by"] != GATEWAY for o in after):
        findings.failures.append(f"{who} is refused, too")


def _check_banned(evidence: Evidence, findings: Findings) -> None:
    """Fail2Ban itself must list the client; otherwise something else refused it."""
    found = only(evidence.observations, ops.BANNED)
    if not found:
        findings.inconclusive.append("Fail2Ban's list of bans was not read")
    elif found[-1].detail["culprit"] not in found[-1].detail["addresses"]:
        findings.inconclusive.append(f"the client is not among those that the jail {found[-1].target} bans")


def judge_banned_in_time(status: int) -> Callable[[Evidence], Verdict]:
    def judge(evidence: Evidence) -> Verdict:
        findings, ban = Findings.of(evidence), ban_for(evidence.topology, status)
        last = _last_failure(evidence, ban, findings)
        since_s = None if last is None else _answered_s(last)
        refused = _check_refused(_of(evidence, WATCHED), since_s, findings, "after its last failure")
        if refused is not None and since_s is not None:
            banned_after_s = max(0.0, refused.t_s - since_s)
            findings.numbers["banned_after_ms"] = round(banned_after_s * 1000, 1)
            if banned_after_s > _ban_limit_s(evidence):
                findings.late_at(f"the ban came {banned_after_s:.2f} s after the last failure", refused, banned_after_s)
            _check_banned(evidence, findings)
        within = [o for o in _of(evidence, WITHIN) if o.detail["status"] == status]
        if len(within) != ban.max_retry - 1:
            findings.inconclusive.append(f"the other client failed {len(within)} times, not {ban.max_retry - 1}")
        _check_others(evidence, findings, f"a client with {len(within)} failures")
        return findings.verdict(
            lambda n: f"banned {lasted(n['banned_after_ms'])} after {ban.max_retry} failures, and not after one fewer"
        )

    return _in_a_running_jail(judge)


@_in_a_running_jail
def judge_ban_ends(evidence: Evidence) -> Verdict:
    findings, times = Findings.of(evidence), only(evidence.observations, ops.BAN_TIME)
    if not times:
        findings.inconclusive.append("the ban time was not recorded")
        return findings.verdict(lambda _: "")
    ban = next(ban for ban in _bans(evidence) if ban.name == times[-1].target)
    configured_s, wanted_s = float(times[-1].detail["configured_s"]), float(times[-1].detail["shortened_s"])
    if configured_s != ban.ban_time_s:
        findings.failures.append(f"a ban lasts {configured_s:.0f} s, documented are {ban.ban_time_s:.0f} s")
    last = _last_failure(evidence, ban, findings)
    since_s = None if last is None else _answered_s(last)
    _check_refused(_of(evidence, WATCHED), since_s, findings, "after its last failure")
    again = _of(evidence, SERVED_AGAIN)
    served = next((o for o in again if o.detail["by"] == GATEWAY), None)
    if not again or last is None:
        findings.inconclusive.append("no request was sent once the ban was over")
    elif served is None:
        findings.late(
            f"{again[-1].t_s - last.t_s:.1f} s after its last failure the client is still banned",
            last.t_s,
            again[-1].t_s,
        )
    else:
        lasted_s = served.t_s - _answered_s(last)
        findings.numbers |= {"wanted_s": wanted_s, "lasted_ms": round(lasted_s * 1000, 1)}
        ended = f"a ban of {wanted_s:.0f} s ended after {lasted_s:.1f} s"
        if _answered_s(served) - last.t_s < wanted_s - _WHOLE_SECONDS_S:
            findings.failures.append(ended)
        elif lasted_s > wanted_s + ENDS_WITHIN_S:
            findings.late_at(ended, served, lasted_s)
    return findings.verdict(lambda n: f"a ban of {n['wanted_s']:.0f} s ended after {lasted(n['lasted_ms'])}")


def _bans(evidence: Evidence) -> tuple[Ban, ...]:
    return evidence.topology.ingress.bans if evidence.topology.ingress else ()


@_in_a_running_jail
def judge_ban_outlives_restart(evidence: Evidence) -> Verdict:
    findings = Findings.of(evidence)
    found = outages(evidence.observations, findings)
    if not any(o.detail["by"] == NOBODY for o in _of(evidence, WATCHED)):
        findings.inconclusive.append("the client was not banned before the restart")
    else:
        back_s = found[0].to_s if found else None
        _check_refused(_of(evidence, AFTER_RESTART), back_s, findings, "after Fail2Ban was started again")
    _check_banned(evidence, findings)
    _check_others(evidence, findings, "a client that did nothing")
    if not any(o.detail["by"] == GATEWAY for o in _of(evidence, LIFTED)):
        findings.inconclusive.append("the client was not served without the ban either")
    return findings.verdict(lambda _: "the client stays banned, until the ban is lifted")


@_in_a_running_jail
def judge_flood(evidence: Evidence) -> Verdict:
    findings = Findings.of(evidence)
    check_flood(evidence, findings)
    ban, floods = ban_for(evidence.topology, 429), only(evidence.observations, ops.FLOOD)
    enough = bool(floods) and floods[-1].detail["refused"] >= ban.max_retry
    if floods and not enough:
        findings.inconclusive.append(f"only {floods[-1].detail['refused']} requests were refused, too few for a ban")
    elif floods:
        since_s = floods[-1].t_s
        watched = [o for o in _of(evidence, WATCHED) if o.t_s >= since_s]
        if _check_refused(watched, since_s, findings, "after the flood") is not None:
            _check_banned(evidence, findings)
    _check_others(evidence, findings, "another client")
    return findings.verdict(
        lambda n: (
            f"{n['admitted']:.0f} requests of one client's flood were admitted and {n['refused']:.0f} refused; then it "
            "was banned, and another client is served"
        )
    )
