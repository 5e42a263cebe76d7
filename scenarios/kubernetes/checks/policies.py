"""Checks that the API server's NetworkPolicies are enforced, and that changes of them are followed.

Operation ``pod-connections``, one per ``phase``: for each of its ``edges`` whether the policies have it ``allowed``,
and the ``answer`` to a connection.
"""

from __future__ import annotations

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.history import only
from sim.scenario import Evidence
from sim.verdict import Verdict

from .controls import controlled, of_control

AT_START, PUT_BACK = "at the pods' start", "with the policies deleted and created again"
NO_POLICIES = "the policies deleted"
OPEN = "open"


def _check(evidence: Evidence, findings: Findings) -> None:
    looks = only(evidence.observations, ops.POD_CONNECTIONS)
    phases = {o.detail.get("phase") for o in looks}
    findings.inconclusive += [f"nothing was tried {phase}" for phase in (AT_START, PUT_BACK) if phase not in phases]
    for o in looks:
        edges, when = o.detail["edges"], o.detail.get("phase", "without policies")
        findings.failures += [
            f"{each['edge']} is {'allowed' if each['allowed'] else 'denied'}, yet {when}: {each['answer']}"
            for each in edges
            if each["allowed"] != (each["answer"] == OPEN)
        ]
        allowed = sum(each["allowed"] for each in edges)
        findings.numbers |= {"allowed": allowed, "denied": len(edges) - allowed}


def judge_policies(evidence: Evidence) -> Verdict:
    findings = controlled(_check, (NO_POLICIES,), evidence)
    findings.inconclusive += [
        f"{each['edge']} is closed without any policy, too: {each['answer']}"
        for o in only(of_control(evidence.observations, NO_POLICIES), ops.POD_CONNECTIONS)
        for each in o.detail["edges"]
        if each["answer"] != OPEN
    ]
    return findings.verdict(
        lambda numbers: (
            f"{numbers['allowed']:.0f} allowed connections open and {numbers['denied']:.0f} others closed, "
            f"{AT_START} and {PUT_BACK}"
        )
    )
