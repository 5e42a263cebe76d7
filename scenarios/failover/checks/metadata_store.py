"""Checks that depend on where RabbitMQ keeps its metadata: Mnesia, which needs auto-heal, or Khepri.

From 4.3 on Khepri is the only one.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.outages import outages
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.verdict import Status, Verdict

from .partitions import KHEPRI, MNESIA, check_membership, stores


def of_mnesia(judge: Callable[[Evidence], Verdict]) -> Callable[[Evidence], Verdict]:
    """For a claim about auto-heal. With Khepri auto-heal has nothing to do, so the claim can FAIL but never PASS."""

    def judged(evidence: Evidence) -> Verdict:
        verdict = judge(evidence)
        if verdict.status is not Status.PASS or stores(evidence.observations) != {KHEPRI}:
            return verdict
        why = "nothing was lost, but this broker keeps its metadata in Khepri, where autoheal does not apply (C9)"
        return replace(verdict, status=Status.UNKNOWN, reason=why, beyond_fidelity=True)

    return judged


def judge_minority_declare(evidence: Evidence) -> Verdict:
    """Checks that a minority cannot declare a queue, as Khepri guarantees; UNKNOWN with Mnesia."""
    seen, findings = evidence.observations, Findings.of(evidence)
    kept_in = stores(seen)
    declared = only(seen, ops.DECLARED)
    if kept_in == {MNESIA}:
        return Verdict(
            Status.UNKNOWN,
            "this broker keeps its metadata in Mnesia, where the document's autoheal applies (C9)",
            beyond_fidelity=True,
        )
    found = outages(seen, findings, wanted=1)
    if not declared:
        findings.inconclusive.append("no queue declaration was tried on the minority's side")
    elif found and not all(o.effect_s <= d.t_s <= o.to_s for o in found for d in declared):
        findings.inconclusive.append("the queue declaration was not tried while the node was cut off")
    if not only(seen, ops.NET_TICK):
        findings.inconclusive.append("the net tick time was not recorded")
    if not only(seen, ops.RECONCILED) or not only(seen, ops.MEMBERSHIP):
        findings.inconclusive.append("the nodes' state after the partition was not observed")
    if kept_in != {KHEPRI}:
        findings.inconclusive.append("where the broker keeps its metadata was not observed")
    findings.failures += [
        f"{o.target} declared a queue while it was isolated" for o in declared if o.outcome is Outcome.OK
    ]
    check_membership(seen, findings)
    acted = [o.target for o in only(seen, ops.RECONCILED) if o.detail.get("acted")]
    findings.failures += [f"autoheal acted on {node} although Khepri needs none" for node in acted]
    return findings.verdict(lambda _: "the minority declared nothing, and autoheal had nothing to do (C9)")
