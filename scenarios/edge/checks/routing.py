"""Checks routing at the ingress: certificate, redirect, routes, client addresses, access log, and network policies."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.servers.traefik.answers import GATEWAY, REDIRECT
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.stacks.probing.model import Reach
from sim.verdict import Verdict

KNOWN, OUTSIDER = "known", "outsider"
PLAIN, SECURE = "plain", "secure"
BY_HOST, BY_PATH = "another host", "another path"
HONEST, FORGED = "honest", "forged"
NUMBERED = "numbered"
UNDER_POLICIES, AFTER_LIFTING = "under policies", "after lifting them"

_DAY_S = 86400.0


def phases(evidence: Evidence, op: str, *wanted: str) -> tuple[dict[str, Observation], Findings]:
    """The last observation of each phase that was answered; those missing are inconclusive."""
    found = {
        str(o.detail.get("phase")): o for o in only(evidence.observations, op) if o.outcome is not Outcome.INDETERMINATE
    }
    silent = {str(o.detail.get("phase")): o.detail.get("message", "") for o in only(evidence.observations, op)}
    missing = [phase for phase in wanted if phase not in found]
    return found, Findings(inconclusive=[f"{phase}: no answer {silent.get(phase, '')}".rstrip() for phase in missing])


def host_of(evidence: Evidence) -> str:
    return next(e.ingress_host for name, e in evidence.topology.environments.items() if name == evidence.environment)


def judge_certificate(evidence: Evidence) -> Verdict:
    seen, findings = phases(evidence, ops.TLS, KNOWN, OUTSIDER)
    host = host_of(evidence)
    if KNOWN in seen:
        shown = seen[KNOWN].detail
        if shown["refused_by"]:
            findings.failures.append(f"{host}: refused by the {shown['refused_by']}: {shown['reason']}")
        elif host not in shown["names"] or shown["valid_for_s"] <= 0:
            findings.failures.append(f"the certificate is for {', '.join(shown['names'])}, {shown['valid_for_s']} s on")
        findings.numbers["valid_for_days"] = round(shown["valid_for_s"] / _DAY_S, 1)
    if OUTSIDER in seen and not seen[OUTSIDER].detail["refused_by"]:
        findings.inconclusive.append("a client that trusts no CA accepted the certificate, too: it checks nothing")
    return findings.verdict(
        lambda n: f"{host} presents its own certificate, valid for {n['valid_for_days']:.0f} days more"
    )


def judge_redirect(evidence: Evidence) -> Verdict:
    seen, findings = phases(evidence, ops.INGRESS_REQUEST, PLAIN, SECURE)
    if PLAIN in seen:
        o, wanted = seen[PLAIN], f"https://{host_of(evidence)}{seen[PLAIN].target}"
        if o.detail["by"] != REDIRECT:
            findings.failures.append(f"without TLS {o.detail['by']} answered {o.detail['status']}, no redirect")
        elif o.detail.get("location") != wanted:
            findings.failures.append(f"redirected to {o.detail.get('location')}, not to {wanted}")
    if SECURE in seen and seen[SECURE].detail["by"] != GATEWAY:
        findings.inconclusive.append(f"with TLS {seen[SECURE].detail['by']} answered, too")
    return findings.verdict(lambda _: "a request without TLS is redirected to the same URL with HTTPS")


def judge_unknown_host(evidence: Evidence) -> Verdict:
    """Whatever Traefik answered, the gateway must not have seen it."""
    ingress = evidence.topology.ingress
    wanted = (BY_HOST, *((BY_PATH,) if ingress and ingress.paths else ()), KNOWN)
    seen, findings = phases(evidence, ops.INGRESS_REQUEST, *wanted)
    shaken, unanswered = phases(evidence, ops.TLS, BY_HOST)
    findings.inconclusive += unanswered.inconclusive
    if BY_HOST in shaken and not shaken[BY_HOST].detail["refused_by"]:
        findings.failures.append(f"there is a certificate for {shaken[BY_HOST].target}")
    logged = _logged_clients(evidence)
    for phase, o in seen.items():
        reached = o.detail["trace_id"] in logged or o.detail["by"] == GATEWAY
        if phase != KNOWN and reached:
            findings.failures.append(f"a request for {phase} reached the gateway: {o.target}")
    if KNOWN in seen and seen[KNOWN].detail["trace_id"] not in logged:
        findings.inconclusive.append("the gateway's log does not show a request that it got")
    return findings.verdict(
        lambda _: f"{len(wanted) - 1} requests for {' and for '.join(wanted[:-1])} were refused by Traefik"
    )


def _logged_clients(evidence: Evidence) -> Mapping[str, Sequence[str]]:
    logs = only(evidence.observations, ops.GATEWAY_LOG)
    return logs[-1].detail["clients"] if logs else {}


def judge_client_address(evidence: Evidence) -> Verdict:
    seen, findings = phases(evidence, ops.INGRESS_REQUEST, HONEST, FORGED)
    logged = _logged_clients(evidence)
    for phase, o in seen.items():
        client, taken = o.detail["client"], set(logged.get(o.detail["trace_id"], ()))
        if not taken - {""}:
            findings.inconclusive.append(f"{phase}: the gateway's log names no client for this request")
        elif taken != {client}:
            findings.failures.append(f"{phase}: the gateway took {client} for {', '.join(sorted(taken))}")
    return findings.verdict(lambda _: "the gateway saw the real address of both clients, one of which forged another")


def judge_access_log(evidence: Evidence) -> Verdict:
    """Each answered request is logged once, with its status and client."""
    sent = only(evidence.observations, ops.INGRESS_REQUEST)
    logs = only(evidence.observations, ops.ACCESS_LOG)
    findings = Findings.of(evidence)
    if not sent or not logs:
        findings.inconclusive.append("no requests were sent" if not sent else "the access log was not read")
    lines = Counter(_line(*line) for o in logs for line in o.detail["lines"])
    answered = [o for o in sent if o.outcome is Outcome.OK]
    expected = Counter(_line(o.target, o.detail["status"], o.detail["client"]) for o in answered)
    if logs:
        findings.failures += [f"not in the log: {_shown(line)}" for line in (expected - lines).elements()]
        # Requests without an answer may be logged, too.
        silent = {o.target for o in sent} - {o.target for o in answered}
        more = [line for line in (lines - expected).elements() if line[0] not in silent]
        findings.failures += [f"in the log, but never sent: {_shown(line)}" for line in more]
    if sent and len(answered) < len(sent) / 2:
        findings.inconclusive.append(f"only {len(answered)} of {len(sent)} requests were answered")
    findings.numbers["requests"] = float(len(answered))
    return findings.verdict(lambda n: f"all {n['requests']:.0f} requests were logged once, with status and client")


def _line(path: Any, status: Any, client: Any) -> tuple[str, int, str]:
    return str(path), int(status), str(client)


def _shown(line: tuple[str, int, str]) -> str:
    path, status, client = line
    return f"{path} of {client}, answered {status}"


def judge_no_other_way(evidence: Evidence) -> Verdict:
    """The real ingress controller connects, all others only once the policies are lifted."""
    tried, findings = only(evidence.observations, ops.GATEWAY_CONNECTION), Findings.of(evidence)
    ingress = evidence.topology.ingress
    own = f"{ingress.namespace}/" if ingress else "/"
    for o in tried:
        reach, is_ingress = o.detail["reach"], o.actor.startswith(own)
        entered = reach == Reach.CONNECTED
        if reach not in {Reach.CONNECTED, Reach.DROPPED}:
            findings.inconclusive.append(f"{o.actor} → {o.target}, {o.detail['phase']}: {reach}")
        elif o.detail["phase"] == AFTER_LIFTING:
            if not entered:
                findings.inconclusive.append(f"{o.actor} does not reach {o.target} without policies either")
        elif entered is not is_ingress:
            findings.failures.append(f"{o.actor} {'reaches' if entered else 'does not reach'} {o.target}")
    under = {o.actor for o in tried if o.detail["phase"] == UNDER_POLICIES}
    others = {actor for actor in under if not actor.startswith(own)}
    if under == others or not others:
        findings.inconclusive.append("no connection of the ingress controller and of others was tried under policies")
    if not any(o.detail["phase"] == AFTER_LIFTING for o in tried):
        findings.inconclusive.append("nothing was tried without policies")
    if not any(o.detail["by"] == GATEWAY for o in only(evidence.observations, ops.INGRESS_REQUEST)):
        findings.inconclusive.append("no request came through the ingress controller")
    findings.numbers["others"] = float(len(others))
    return findings.verdict(
        lambda n: f"the ingress controller reaches the gateway; pods of {n['others']:.0f} other namespaces do not"
    )
