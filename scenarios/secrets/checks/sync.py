"""Checks that the store holds every credential, and that the services' Secrets follow it."""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.servers.vault.sync import SYNCED
from sim.history import Observation, only
from sim.scenario import Evidence
from sim.topology.names import deployment_names
from sim.verdict import Verdict


def judge_sync(evidence: Evidence) -> Verdict:
    findings, stored = Findings.of(evidence), only(evidence.observations, ops.SECRETS_STORED)
    if not stored or not stored[-1].detail["secrets"]:
        findings.inconclusive.append("the store was not searched for the stack's credentials")
    else:
        findings.failures += [f"the store lacks the value of {name}" for name in stored[-1].detail["missing"]]
        findings.numbers["secrets"] = float(stored[-1].detail["secrets"])
    synced = {o.actor: o for o in only(evidence.observations, ops.SECRET_SYNCED)}
    for service in deployment_names(evidence.topology):
        if service in synced:
            _check_secret(synced[service], findings)
        else:
            findings.inconclusive.append(f"no Secret was synced for {service}")
    _check_refresh(evidence, findings)
    findings.numbers["services"] = float(len(synced))
    return findings.verdict(
        lambda n: (
            f"the store holds all {n['secrets']:.0f} credentials; {n['services']:.0f} Secrets match their pods, "
            "and a change arrives with the next refresh"
        )
    )


def _check_secret(synced: Observation, findings: Findings) -> None:
    name, detail = synced.target, synced.detail
    if detail["reason"] != SYNCED:
        findings.failures.append(f"{name} is not synced: {detail['message']}")
        return
    owners = [(owner["kind"], owner["name"]) for owner in detail["secret"]["metadata"].get("ownerReferences", ())]
    if owners != [("ExternalSecret", name)]:
        findings.failures.append(f"{name} is not owned by its ExternalSecret")
    if detail["differing"]:
        findings.failures.append(f"{name} has other values than the pod for {', '.join(detail['differing'])}")
    if detail["not_synced"]:
        findings.failures.append(f"{name} lacks what the pod has: {', '.join(detail['not_synced'])}")


def _check_refresh(evidence: Evidence, findings: Findings) -> None:
    documented = evidence.topology.security.external_secrets
    refresh_s = documented.refresh_s if documented else 0.0
    seen = only(evidence.observations, ops.SECRET_REFRESH)
    if {o.detail["after_s"] >= refresh_s for o in seen} != {False, True}:
        findings.inconclusive.append("a changed entry was not looked for both before and after the refresh interval")
    findings.failures += [
        f"{o.target} {'has' if o.detail['arrived'] else 'lacks'} the changed value after {o.detail['after_s']:g} s, "
        f"and its refresh interval is {refresh_s:g} s"
        for o in seen
        if o.detail["arrived"] != (o.detail["after_s"] >= refresh_s)
    ]
