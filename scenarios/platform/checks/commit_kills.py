"""Checks that each accepted checkout was processed exactly once although a service was killed around its commits."""

from __future__ import annotations

from collections.abc import Callable

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.checks.sales import check_sales, verdict_of
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict


def judge_commit_kills(points: int) -> Callable[[Evidence], Verdict]:
    """At least ``points`` kills must have hit between a commit and its publication, or the verdict is UNKNOWN."""

    def judge(evidence: Evidence) -> Verdict:
        kills = [o for o in only(evidence.observations, ops.KILL) if o.outcome is Outcome.OK]
        left = [int(o.detail["left"]) for o in kills]
        between = sum(count > 0 for count in left)
        # A checkout retried after a restart may find its basket empty; its reservation then expires.
        findings = Findings.of(evidence)
        found = check_sales(evidence.observations, findings)
        if found is None:
            return verdict_of(findings.failures, findings.inconclusive, "", {"kills": float(len(kills))})
        numbers = {
            "kills": float(len(kills)),
            "kills_between_commit_and_publish": float(between),
            "events_left_behind": float(sum(left)),
            **found.numbers(),
        }
        doubts = []
        if between < points:
            doubts.append(
                f"only {between} of {len(kills)} kills fell between a commit and its publication, {points} are needed"
            )
        if not found.accepted:
            doubts.append("nothing was accepted")
        holds = (
            f"{len(found.accepted)} checkouts accepted around {len(kills)} kills, {between} of them between commit and "
            "publication: each has one delivery and one stock movement"
        )
        return verdict_of(findings.failures, doubts, holds, numbers)

    return judge
