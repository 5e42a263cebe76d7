"""Checks what the cluster has after each step of a GitOps trial, against the topology's sync policies.

Operation ``gitops``, one per environment (the target) and ``step``: the Application's ``sync`` status and ``message``,
whether it is ``at_head``, whether the ``namespace`` exists, the ``release`` and ``replicas`` that are deployed, and
whether the objects ``extra`` (from Git) and ``by_hand`` exist.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.checks.known_contradiction import as_known_contradiction
from sim.history import only
from sim.scenario import Evidence
from sim.topology.cluster import Sync
from sim.topology.model import Topology
from sim.verdict import Verdict

from .controls import Judge, controlled, of_control, with_controls

FILE = "objects.yaml"
FIRST, SECOND, EDITED = "first", "second", "edited"
"""Releases."""
SCALED_TO = 2

CREATED, COMMITTED, SYNCED = "the Application is created", "a commit", "a sync by hand"
REMOVED, DRIFTED, SCALED = "a commit that removes an object", "an edit by hand", "scaling"
REVERTED, REFUSED, REFUSED_REVERTED = "its revert", "a commit that the API server refuses", "the revert of that"
DRIFTED_COMMITTED = "another edit by hand, then a commit about something else"

OTHER_POLICY = "the opposite sync policy"
OTHER_BRANCH = "a revert on another branch"
WITHOUT_SELF_HEAL = "the same Application without selfHeal"
_CONTRADICTION = "C24"

Expected = Mapping[str, Mapping[str, object]]
"""Step → detail → its value, or a pattern for it."""
_IN_SYNC: Mapping[str, object] = {"sync": "Synced", "at_head": True}
_OUT_OF_SYNC: Mapping[str, object] = {"sync": "OutOfSync", "at_head": True}


def _syncing(policy: Sync, _topology: Topology) -> Expected:
    synced = {**_IN_SYNC, "namespace": True, "release": SECOND}
    if policy.automated:
        return {CREATED: {**synced, "release": FIRST}, COMMITTED: synced, SYNCED: synced}
    untouched = {**_OUT_OF_SYNC, "namespace": False, "release": ""}
    return {CREATED: untouched, COMMITTED: untouched, SYNCED: synced}


def _pruning(policy: Sync, _topology: Topology) -> Expected:
    prunes = policy.automated and policy.prune
    after = {**(_IN_SYNC if prunes else _OUT_OF_SYNC), "release": SECOND, "extra": not prunes, "by_hand": True}
    return {SYNCED: {**_IN_SYNC, "extra": True, "by_hand": True}, REMOVED: after}


def _healing(policy: Sync, topology: Topology) -> Expected:
    heals = policy.automated and policy.self_heal
    autoscaled = topology.environments[policy.environment].autoscaling
    return {
        SYNCED: {**_IN_SYNC, "release": FIRST, "replicas": 1},
        DRIFTED: {**_IN_SYNC, "release": FIRST} if heals else {**_OUT_OF_SYNC, "release": EDITED},
        SCALED: {"replicas": 1 if heals and not autoscaled else SCALED_TO},
    }


def _rolling_back(_policy: Sync, _topology: Topology) -> Expected:
    first = {**_IN_SYNC, "release": FIRST}
    line = re.compile(rf"{re.escape(FILE)}:\d+: .*spec\.minReadySeconds: Invalid value")
    return {
        COMMITTED: {**_IN_SYNC, "release": SECOND},
        REVERTED: first,
        REFUSED: {**_OUT_OF_SYNC, "release": FIRST, "message": line},
        REFUSED_REVERTED: {**first, "message": ""},
    }


def _approving(_policy: Sync, _topology: Topology) -> Expected:
    return {DRIFTED: {**_OUT_OF_SYNC, "release": EDITED}, SYNCED: {**_IN_SYNC, "release": FIRST}}


def every_policy(topology: Topology) -> Sequence[Sync]:
    return topology.gitops


def automated_policies(topology: Topology) -> Sequence[Sync]:
    return [policy for policy in topology.gitops if policy.automated]


def policies_with_approval(topology: Topology) -> Sequence[Sync]:
    return [policy for policy in automated_policies(topology) if policy.self_heal and policy.approval]


def _check(
    policies: Callable[[Topology], Sequence[Sync]],
    expect: Callable[[Sync, Topology], Expected],
    evidence: Evidence,
    findings: Findings,
) -> None:
    seen = {(o.target, o.detail["step"]): o.detail for o in only(evidence.observations, ops.GITOPS)}
    findings.numbers["environments"] = len(policies(evidence.topology))
    if not seen:
        findings.inconclusive.append("no Application was observed")
    for policy in policies(evidence.topology):
        for step, wanted in expect(policy, evidence.topology).items():
            where, detail = f"{policy.environment}, after {step}", seen.get((policy.environment, step))
            if detail is None:
                findings.inconclusive.append(f"{where}: not observed")
            elif wrong := [key for key, value in wanted.items() if not _is(detail[key], value)]:
                differences_text = ", ".join(f"{key} is {detail[key]!r}, not {wanted[key]!r}" for key in wrong)
                findings.failures.append(f"{where}: {differences_text}")


def _is(seen: object, wanted: object) -> bool:
    return bool(wanted.search(str(seen))) if isinstance(wanted, re.Pattern) else seen == wanted


def _judge(
    policies: Callable[[Topology], Sequence[Sync]],
    expect: Callable[[Sync, Topology], Expected],
    control: str,
    holds: str,
) -> Judge:
    return with_controls(
        partial(_check, policies, expect), (control,), lambda n: f"{holds} in {n['environments']:.0f} environments"
    )


judge_sync = _judge(every_policy, _syncing, OTHER_POLICY, "commits are deployed as documented")
judge_prune = _judge(every_policy, _pruning, OTHER_POLICY, "removed objects are deleted or kept as documented")
judge_self_heal = _judge(every_policy, _healing, OTHER_POLICY, "manual edits are reverted or kept as documented")
judge_rollback = _judge(automated_policies, _rolling_back, OTHER_BRANCH, "a revert restores the release")


def judge_approval(evidence: Evidence) -> Verdict:
    """Here the control must pass: it shows that waiting for an approval would be seen, and what it takes."""
    findings = controlled(partial(_check, policies_with_approval, _approving), (), evidence)
    variant = of_control(evidence.observations, WITHOUT_SELF_HEAL)
    other = Findings.of(evidence)
    _check(policies_with_approval, _approving, replace(evidence, observations=variant), other)
    if other.failures or other.inconclusive:
        findings.inconclusive.append(f"{WITHOUT_SELF_HEAL}: {(*other.failures, *other.inconclusive)[0]}")
        findings.measurement_invalid = True
    else:
        findings.notes.append(f"{WITHOUT_SELF_HEAL} shows the edit, and keeps it until somebody syncs")
    if any(o.detail["step"] == DRIFTED_COMMITTED and o.detail["release"] != EDITED for o in variant):
        findings.notes.append("but any later commit reverts it without an approval; only a manual policy always waits")
    verdict = findings.verdict(lambda _: "a manual edit stays until somebody syncs")
    only_unapproved = not findings.inconclusive and all(f"after {DRIFTED}:" in failure for failure in findings.failures)
    return as_known_contradiction(verdict, evidence.topology, _CONTRADICTION) if only_unapproved else verdict
