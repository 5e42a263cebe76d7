"""Checks which pods the API server admits under Pod Security, the admission policy and quotas.

Operation ``pod-admission``, one per pod: ``environment``, ``namespace``, the ``case`` (as rendered, or the rule that it
breaks), and the ``message`` of a refusal.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.topology.model import EnvironmentName, Topology
from sim.verdict import Fidelity

from .controls import with_controls

RENDERED, BEYOND = "as rendered", "beyond the quota"
NO_LABELS = "a namespace without its Pod Security labels"
NO_POLICY = "a namespace without the policy"
NO_QUOTA = "a namespace without a quota"
NO_RESOURCES = "a pod without requests and limits"
_PRIVILEGED = ("privileged", "privileged-init")
_HOST = ("host-network", "host-pid", "host-ipc")
_ROOT = ("root", "any-user")
_BASELINE = (*_PRIVILEGED, *_HOST, "host-path")
_LEVELS: Mapping[str | None, Sequence[str]] = {
    "baseline": _BASELINE,
    "restricted": (*_BASELINE, *_ROOT, "escalation", "capabilities", "no-seccomp"),
}
"""What each level of the Pod Security Standards forbids, of the cases that are tried."""


def forbidden_by_rules(topology: Topology) -> tuple[str, ...]:
    rules = topology.security.pod_security
    if rules is None:
        return ()
    forbidden: list[str] = []
    if not rules.privileged:
        forbidden += _PRIVILEGED
    if not rules.host_namespaces:
        forbidden += _HOST
    if rules.run_as_non_root:
        forbidden += _ROOT
    return tuple(forbidden)


def ruled_namespaces(topology: Topology, environment: EnvironmentName) -> set[str]:
    """Those of the application. Monitoring has agents that need root."""
    return {topology.environments[environment].namespace, topology.broker.namespace}


def _check_namespace(
    evidence: Evidence, findings: Findings, place: tuple[str, str], forbidden: Collection[str], refuser: str
) -> None:
    """``refuser`` is in the message of a refusal that counts: one for another reason proves nothing."""
    offers = [o for o in only(evidence.observations, ops.POD_ADMISSION) if _place(o) == place]
    where = f"{place[1]} ({place[0]})"
    tried = {o.detail["case"] for o in offers}
    findings.inconclusive += [f"{where}: not tried: {case}" for case in (RENDERED, *forbidden) if case not in tried]
    for o in offers:
        case, message, admitted = o.detail["case"], o.detail["message"], o.outcome is Outcome.OK
        if admitted and case in forbidden:
            findings.failures.append(f"{where} admits {o.target}, {case}")
        elif not admitted and refuser not in message:
            findings.inconclusive.append(f"{where} rejects {o.target}, {case}, for another reason: {message}")
        elif not admitted and case not in forbidden:
            findings.failures.append(f"{where} refuses {o.target}, {case}: {message}")
    for number, counted in (
        ("rendered_admitted", sum(o.outcome is Outcome.OK and o.detail["case"] == RENDERED for o in offers)),
        ("refused", sum(o.outcome is not Outcome.OK for o in offers)),
    ):
        findings.numbers[number] = findings.numbers.get(number, 0) + counted


def _place(offer: Observation) -> tuple[str, str]:
    return offer.detail["environment"], offer.detail["namespace"]


def _check_pod_security(evidence: Evidence, findings: Findings) -> None:
    for name, environment in evidence.topology.environments.items():
        forbidden = _LEVELS.get(environment.pod_security, ())
        _check_namespace(evidence, findings, (name, environment.namespace), forbidden, "violates PodSecurity")
        level = environment.pod_security or "no documented level, so Pod Security admits even a privileged pod"
        findings.notes.append(f"{name}: {level}")


def _check_rules(evidence: Evidence, findings: Findings) -> None:
    forbidden = forbidden_by_rules(evidence.topology)
    for name in evidence.topology.environments:
        for namespace in sorted(ruled_namespaces(evidence.topology, name)):
            _check_namespace(evidence, findings, (name, namespace), forbidden, "ValidatingAdmissionPolicy")
    findings.notes += [
        "the document gives Gatekeeper no rule: section 10's are a ValidatingAdmissionPolicy",
        'a read-only root is asked for "where possible", so nothing enforces it',
    ]


def _check_gatekeeper(evidence: Evidence, findings: Findings) -> None:
    is_real = "gatekeeper" in evidence.images and evidence.images["gatekeeper"].fidelity is not Fidelity.STAND_IN
    refuser = 'webhook "validation.gatekeeper.sh" denied' if is_real else "ValidatingAdmissionPolicy"
    places = sorted(set(map(_place, only(evidence.observations, ops.POD_ADMISSION))))
    for place in places or [("any environment", "its namespace")]:
        _check_namespace(evidence, findings, place, forbidden_by_rules(evidence.topology), refuser)


def _check_quotas(evidence: Evidence, findings: Findings) -> None:
    main = {(name, environment.namespace) for name, environment in evidence.topology.environments.items()}
    for place in sorted(main | set(map(_place, only(evidence.observations, ops.POD_ADMISSION)))):
        _check_namespace(evidence, findings, place, (BEYOND,), " quota: ")
    findings.notes.append(
        "the document gives no quota, and the tree has none: each was the sum of one pod per workload"
    )


def _holds(refused: str, numbers: Mapping[str, float]) -> str:
    return f"{numbers['rendered_admitted']:.0f} rendered pods admitted, and {numbers['refused']:.0f} {refused} rejected"


judge_pod_security = with_controls(_check_pod_security, (NO_LABELS,), lambda n: _holds("that break their level", n))
judge_admission_rules = with_controls(_check_rules, (NO_POLICY,), lambda n: _holds("that break a rule", n))
judge_gatekeeper = with_controls(_check_gatekeeper, (NO_POLICY,), lambda n: _holds("that break a rule", n))
judge_quotas = with_controls(_check_quotas, (NO_QUOTA, NO_RESOURCES), lambda n: _holds("beyond a quota", n))
