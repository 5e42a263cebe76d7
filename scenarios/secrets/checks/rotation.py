"""Checks a rotation: what the servers answer to old and new credentials, what pods have, and what customers see."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.checks.intents import is_required
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.servers.credentials import ACCEPTED
from sim.topology.plan.model import ServerKind
from sim.verdict import Verdict

from .purchases import AFTER, BEFORE, BOTH, IMAGE, by_phase, check_purchases

RESTORED = "restored"
SHARED_SERVERS: tuple[ServerKind, ...] = ("rabbitmq", "redis", "object-store")
ALL_SERVERS: tuple[ServerKind, ...] = ("mysql", *SHARED_SERVERS)


class _Server(NamedTuple):
    """``dependency`` is its name in a health report, ``denied`` its error code for a wrong credential."""

    dependency: str
    denied: str


_SERVERS: Mapping[str, _Server] = {
    "mysql": _Server("database", "1045"),
    "rabbitmq": _Server("broker", "403"),
    "redis": _Server("cache", "WRONGPASS"),
    "object-store": _Server("bucket", "403"),
}
_LOGIN_REFUSED = re.compile(r"access.?(denied|refused)|invalid.?(username|access.?key)|wrongpass", re.IGNORECASE)
"""How the drivers report a refused login, as opposed to a server that they did not reach."""
_ADDED = (ops.POD_CREDENTIALS, ops.PASSWORDS_LOGGED)
_UPLOADS = 3
"""One in each phase."""
_SERVER_ERROR = 500


def expected_codes(kind: str, phase: str) -> tuple[str, str]:
    """What the server must answer to the old credential and to the new one."""
    denied = _SERVERS[kind].denied
    return {BEFORE: (ACCEPTED, denied), BOTH: (ACCEPTED, ACCEPTED), AFTER: (denied, ACCEPTED)}[phase]


def refused_kinds(down: Mapping[str, str]) -> set[str]:
    """The kinds of servers that refused a pod's login, by the reasons in its health report."""
    return {kind for kind, server in _SERVERS.items() if _LOGIN_REFUSED.search(down.get(server.dependency, ""))}


def judge_database(evidence: Evidence) -> Verdict:
    return _rotation(evidence, ("mysql",), _ADDED).verdict(
        lambda n: f"all {n['meanwhile']:.0f} orders during the rotation were accepted; now the old password is refused"
    )


def judge_shared(evidence: Evidence) -> Verdict:
    findings = _rotation(evidence, SHARED_SERVERS, ())
    if sum(o.target == IMAGE for o in only(evidence.observations, ops.SHOP_REQUEST)) < _UPLOADS:
        findings.inconclusive.append("no image was uploaded in some phase, so the bucket was not in use")
    return findings.verdict(
        lambda n: (
            f"all {n['meanwhile']:.0f} orders during the rotation were accepted, and every upload; "
            "now RabbitMQ, Redis and the object store refuse the old credentials"
        )
    )


def judge_without_grace(evidence: Evidence) -> Verdict:
    """Shows that the grace period is what keeps the other rotations from failing."""
    findings, requests = Findings.of(evidence), by_phase(only(evidence.observations, ops.SHOP_REQUEST))
    _check_logins(evidence, ALL_SERVERS, (BEFORE, AFTER), findings)
    pods = only(evidence.observations, ops.POD_CREDENTIALS)
    if not pods:
        findings.inconclusive.append("no pod was started with the old credentials")
    for pod in pods:
        if others := set(ALL_SERVERS) - refused_kinds(pod.detail["down"]):
            findings.inconclusive.append(f"{pod.target} reports no refused login to {', '.join(sorted(others))}")
    status = {phase: int(o.detail["status"]) for phase, o in requests.items()}
    if set(status) != {BEFORE, AFTER, RESTORED} or requests[BEFORE].outcome is not Outcome.OK:
        findings.inconclusive.append("the catalogue was not requested in each phase, or failed from the start")
    elif requests[AFTER].outcome is Outcome.OK:
        findings.failures.append("the catalogue answers although its service has only revoked credentials")
    elif requests[RESTORED].outcome is not Outcome.OK:
        findings.failures.append(f"with the old credentials restored, the catalogue still answers {status[RESTORED]}")
    elif status[AFTER] < _SERVER_ERROR:
        findings.inconclusive.append(f"the catalogue failed for another reason ({status[AFTER] or 'no answer'})")
    return findings.verdict(
        lambda _: f"all {len(ALL_SERVERS)} servers refused the pods' logins, and customers got {status[AFTER]}"
    )


def _rotation(evidence: Evidence, kinds: Sequence[str], added: Sequence[str]) -> Findings:
    """``added``: the observations that the scenario's first version did not record."""
    findings, observations = Findings.of(evidence), evidence.observations
    _check_logins(evidence, kinds, (BEFORE, BOTH, AFTER), findings)
    if not only(observations, ops.ROLLED):
        findings.inconclusive.append("no pod got the new password")
    if is_required(ops.POD_CREDENTIALS, added, observations):
        _check_pods(only(observations, ops.POD_CREDENTIALS), kinds, findings)
    if is_required(ops.PASSWORDS_LOGGED, added, observations):
        _check_logs(only(observations, ops.PASSWORDS_LOGGED), findings)
    check_purchases(evidence, by_phase(only(observations, ops.PASSWORDS)), findings)
    return findings


def _check_logins(evidence: Evidence, kinds: Sequence[str], phases: Sequence[str], findings: Findings) -> None:
    """Before the rotation the new credential must be refused: that shows that the server checks credentials at all."""
    logins = only(evidence.observations, ops.PASSWORDS)
    for kind in kinds:
        seen = by_phase(o for o in logins if o.detail.get("kind", "mysql") == kind)
        for phase in phases:
            if phase not in seen:
                findings.inconclusive.append(f"{phase}: no password was tried on {kind}")
                continue
            for which, code in zip(("old", "new"), expected_codes(kind, phase), strict=True):
                if (found := str(seen[phase].detail[which])) != code:
                    answer = f"opens the {_SERVERS[kind].dependency}" if found == ACCEPTED else f"got {found}"
                    line = f"{phase}: the {which} password {answer} ({seen[phase].target})"
                    (findings.inconclusive if phase == BEFORE else findings.failures).append(line)


def _check_pods(pods: Sequence[Observation], kinds: Sequence[str], findings: Findings) -> None:
    """Orders alone do not show it: a service works without its cache, and open connections outlive a password."""
    if not pods:
        findings.inconclusive.append("no pod was inspected after the rotation")
    for pod in pods:
        refused = refused_kinds(pod.detail["down"])
        for kind in kinds:
            if kind in pod.detail["old"] or kind not in pod.detail["new"]:
                findings.failures.append(f"{pod.target} did not get the new password for {kind}")
            elif kind in refused:
                findings.failures.append(f"{pod.target} reports that {kind} refuses its login")


def _check_logs(searches: Sequence[Observation], findings: Findings) -> None:
    if not any(o.detail["characters"] for o in searches):
        findings.inconclusive.append("no log was searched for the new passwords")
    findings.failures += [
        f"the log of {server} contains the new password for {kind}"
        for o in searches
        for server, kind in o.detail["found"]
    ]
