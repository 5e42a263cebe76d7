"""Checks who could read what in the secrets store, by the policies that follow from the topology."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from typing import Any

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.servers.vault.entries import entries
from sim.history import only
from sim.scenario import Evidence
from sim.topology.names import deployment_names
from sim.verdict import Verdict

OPERATOR = "operator"
_NAMED = 3
_FOREIGN = "reads what is not its own"


def judge_own_secrets(evidence: Evidence) -> Verdict:
    """Every service and every entry; the operator's reads show that the refused entries exist."""
    findings, everything = Findings.of(evidence), {entry.path for entry in entries(evidence.topology)}
    answered = {o.actor: o.detail for o in only(evidence.observations, ops.SECRETS_READ)}
    there = set(answered[OPERATOR]["read"]) if OPERATOR in answered else set()
    if everything - there:
        findings.inconclusive.append(f"not even the operator reads {_named(everything - there)}")
    for service in deployment_names(evidence.topology):
        if service not in answered:
            findings.inconclusive.append(f"nothing was read as {service}")
            continue
        _check_reads(evidence, service, answered[service], findings)
    findings.numbers = {"services": float(len(answered) - 1), "entries": float(len(everything | there))}
    return findings.verdict(
        lambda n: f"each of {n['services']:.0f} services reads its own of {n['entries']:.0f} entries and no other"
    )


def judge_wide_policy(evidence: Evidence) -> Verdict:
    """The check of :func:`judge_own_secrets` must fail with the wildcard, and pass after it is removed."""
    findings, widened = Findings.of(evidence), only(evidence.observations, ops.POLICY_WIDENED)
    reads = only(evidence.observations, ops.SECRETS_READ)
    if not widened or len(reads) != 2:
        findings.inconclusive.append("the entries were not tried both with a widened policy and without")
        return findings.verdict(lambda _: "")
    service, with_wildcard = widened[-1].actor, Findings.of(evidence)
    _check_reads(evidence, service, reads[0].detail, with_wildcard)
    _check_reads(evidence, service, reads[1].detail, findings)
    caught = [line for line in with_wildcard.failures if _FOREIGN in line]
    if not caught:
        findings.failures.append(f"{service} was allowed {widened[-1].detail['path']}, and the check did not notice")
    return findings.verdict(lambda _: f"caught: {caught[0]}")


def _check_reads(evidence: Evidence, service: str, detail: Mapping[str, Any], findings: Findings) -> None:
    stored = entries(evidence.topology)
    read, refused, own = set(detail["read"]), set(detail["refused"]), {e.path for e in stored if service in e.readers}
    problems = {
        _FOREIGN: read - own,
        "is refused its own": own & refused,
        "gets another value than the server accepts": set(detail["stale"]) & own,
        "may also": set(detail["beyond"]),
    }
    findings.failures += [f"{service} {what}: {_named(found)}" for what, found in problems.items() if found]
    if untried := {entry.path for entry in stored} - read - refused:
        findings.inconclusive.append(f"{service} did not try {_named(untried)}")


def judge_audit(evidence: Evidence) -> Verdict:
    findings, seen = Findings.of(evidence), only(evidence.observations, ops.AUDIT)
    if not seen or not seen[-1].detail["asked"]:
        findings.inconclusive.append("nothing was read, so nothing can be in the audit log")
        return findings.verdict(lambda _: "")
    detail = seen[-1].detail
    asked, logged = (Counter(tuple(request) for request in detail[which]) for which in ("asked", "logged"))
    for who, path, allowed in (asked - logged).elements():
        findings.failures.append(f"not in the audit log: {who} {'read' if allowed else 'was refused'} {path}")
    if detail["exposed"]:
        findings.failures.append(f"in clear in the log: {_named(detail['exposed'])}")
    refused = sum(count for (_, _, allowed), count in asked.items() if not allowed)
    if refused in {0, asked.total()}:
        findings.inconclusive.append(f"{refused} of {asked.total()} requests were refused: both kinds were to be tried")
    findings.numbers = {"requests": float(asked.total()), "refused": float(refused)}
    return findings.verdict(
        lambda n: f"all {n['requests']:.0f} requests are logged, {n['refused']:.0f} refused ones among them, no secret"
    )


def judge_exposed(evidence: Evidence) -> Verdict:
    """A service's credential may be only in its readers' environments; any other secret only in those of one app."""
    findings, seen = Findings.of(evidence), only(evidence.observations, ops.EXPOSED)
    readers: dict[str, set[str]] = defaultdict(set)
    for entry in entries(evidence.topology):
        for secret in entry.secrets:
            readers[secret] |= set(entry.readers)
    apps: dict[str, set[str]] = defaultdict(set)
    for o in seen:
        for secret in o.detail["secrets"]:
            apps[secret].add(str(o.detail["app"]))
    for secret, found in sorted(apps.items()):
        foreign = found - readers[secret] if secret in readers else found if len(found) > 1 else set()
        if foreign:
            findings.failures.append(f"{secret} is in the environment of {_named(foreign)}")
    if missing := set(deployment_names(evidence.topology)) - {app for found in apps.values() for app in found}:
        findings.inconclusive.append(f"no credential at all was found in the environment of {_named(missing)}")
    findings.numbers = {"secrets": float(len(apps)), "pods": float(len(seen))}
    return findings.verdict(
        lambda n: f"{n['secrets']:.0f} credentials in the environment of {n['pods']:.0f} pods, each where it belongs"
    )


def _named(found: Iterable[str]) -> str:
    names = sorted(found)
    return ", ".join(names[:_NAMED]) + (f" and {len(names) - _NAMED} more" if len(names) > _NAMED else "")
