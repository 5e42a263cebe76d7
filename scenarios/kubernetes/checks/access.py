"""Checks roles, service accounts and tokens against section 10.

``access-review``, one per role, ``environment`` and ``namespace`` (empty: the whole cluster): ``allowed`` is resource →
verb → the server's answer. ``rules-review``, one per account: ``allowed`` is resource → verbs. ``token-mount``, one per
pod: whether a token was ``mounted``, and where that was ``seen``.
"""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.topology.security import Role
from sim.verdict import Verdict

from .controls import controlled, of_control, require_environments, with_controls

WIDE_BINDING = "a binding that the table does not have"
MISSING_BINDING = "a role without its binding"
BOUND_ACCOUNT = "an account with a role"
AUTOMOUNT = "a pod that asks for its token"
ADMITTED, RUNNING = "as admitted", "running"
_READING = frozenset({"get", "list", "watch"})
_NOT_FOR_READERS = frozenset({"secrets", "rolebindings.rbac.authorization.k8s.io"})
_EVERYBODYS = {
    "selfsubjectaccessreviews": {"create"},
    "selfsubjectrulesreviews": {"create"},
    "selfsubjectreviews": {"create"},
    "clustertrustbundles": _READING,
}
"""Kubernetes lets every account ask who it is and what it may do, and read the cluster's public certificates."""


def _documented(role: Role | None, review: Observation, resource: str, verb: str) -> bool:
    if role is None or review.detail["environment"] not in role.environments or not review.detail["namespace"]:
        return False
    if role.access == "read":
        return verb in _READING and resource not in _NOT_FOR_READERS
    return verb in _READING or resource != "resourcequotas"


def _check_roles(evidence: Evidence, findings: Findings) -> None:
    access = evidence.topology.security.access_control
    roles = {role.name: role for role in (access.roles if access else ())}
    reviews = only(evidence.observations, ops.ACCESS_REVIEW)
    asked = {(o.target, o.detail["environment"], o.detail["namespace"]) for o in reviews if o.detail["allowed"]}
    findings.inconclusive += [
        f"{role} was not reviewed in {name}"
        for role in roles
        for name, environment in evidence.topology.environments.items()
        if (role, name, environment.namespace) not in asked
    ]
    for o in reviews:
        where = f"{o.detail['namespace'] or 'the whole cluster'} ({o.detail['environment']})"
        for resource, verbs in o.detail["allowed"].items():
            wrong = [verb for verb in verbs if verbs[verb] != _documented(roles.get(o.target), o, resource, verb)]
            for may, answer in (("may", True), ("may not", False)):
                if named := ", ".join(verb for verb in wrong if verbs[verb] is answer):
                    findings.failures.append(f"{o.target} {may} {named} {resource} in {where}")
    answers = [answer for o in reviews for verbs in o.detail["allowed"].values() for answer in verbs.values()]
    findings.numbers |= {"reviews": len(answers), "allowed": sum(answers)}
    findings.notes.append(
        "read access is taken to exclude Secrets and role bindings; full access to exclude changes of quotas, and "
        "everything outside the environment's namespaces"
    )


judge_roles = with_controls(
    _check_roles,
    (WIDE_BINDING, MISSING_BINDING),
    lambda numbers: f"{numbers['reviews']:.0f} access reviews agree with the table; {numbers['allowed']:.0f} allow",
)


def _check_accounts(evidence: Evidence, findings: Findings) -> None:
    reviews = only(evidence.observations, ops.RULES_REVIEW)
    require_environments(evidence, reviews, findings)
    for o in reviews:
        who = f"{o.target} ({o.detail['environment']})"
        if o.outcome is not Outcome.OK:
            findings.inconclusive.append(f"the server could not list all rules of {who}")
        findings.failures += [
            f"{who} may {', '.join(verbs)} {resource}"
            for resource, verbs in o.detail["allowed"].items()
            if not set(verbs) <= _EVERYBODYS.get(resource, set())
        ]
    findings.numbers["accounts"] = len(reviews)


judge_accounts = with_controls(
    _check_accounts,
    (BOUND_ACCOUNT,),
    lambda numbers: f"{numbers['accounts']:.0f} accounts may do only what Kubernetes lets every account do",
)


def _check_tokens(evidence: Evidence, findings: Findings) -> None:
    looks = only(evidence.observations, ops.TOKEN_MOUNT)
    findings.failures += [f"{o.target}, {o.detail['seen']}, has a token" for o in looks if o.detail["mounted"]]
    for seen, number in ((ADMITTED, "pods_admitted"), (RUNNING, "pods_running")):
        findings.numbers[number] = sum(o.detail["seen"] == seen for o in looks)
        if not findings.numbers[number]:
            findings.inconclusive.append(f"no pod was seen {seen}")


def judge_tokens(evidence: Evidence) -> Verdict:
    findings = controlled(_check_tokens, (AUTOMOUNT,), evidence)
    looks = only(of_control(evidence.observations, AUTOMOUNT), ops.TOKEN_MOUNT)
    found = {o.detail["seen"] for o in looks if o.detail["mounted"]}
    findings.inconclusive += [f"the control had no token {seen}" for seen in (ADMITTED, RUNNING) if seen not in found]
    return findings.verdict(
        lambda numbers: (
            f"no token in {numbers['pods_admitted']:.0f} pods as admitted, "
            f"nor in the files of {numbers['pods_running']:.0f} that ran"
        )
    )
