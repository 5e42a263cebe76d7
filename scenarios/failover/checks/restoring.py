"""Checks the state after a drill: all servers run, the cluster is complete, the rig left nothing, queues are empty.

Operation ``rest``, one for each thing inspected (``servers``, ``cluster``, ``queues``), with the time it ``took_s``.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.verdict import Status, Verdict

SERVERS, CLUSTER, QUEUES = "servers", "cluster", "queues"


def check_restored(judge: Callable[[Evidence], Verdict]) -> Callable[[Evidence], Verdict]:
    """Runs ``judge``, then makes a PASS a FAIL if the platform did not settle, or UNKNOWN if that was not observed."""

    def judged(evidence: Evidence) -> Verdict:
        verdict = judge(evidence)
        seen = {o.target: o for o in only(evidence.observations, ops.REST)}
        took_s = sum(float(o.detail.get("took_s", 0.0)) for o in seen.values())
        verdict = replace(verdict, numbers={**verdict.numbers, "rest_ms": round(took_s * 1000, 1)})
        findings = Findings.of(evidence)
        for what, rest in seen.items():
            if rest.outcome is Outcome.FAILED:
                line = f"{what} did not settle after the drill: {rest.detail.get('message', '')}"
                findings.persists(line, rest.t_s - rest.detail.get("took_s", 0.0), rest.t_s)
        findings.inconclusive += [
            f"whether the {what} settled after the drill was not observed"
            for what in (SERVERS, CLUSTER, QUEUES)
            if what not in seen or seen[what].outcome is Outcome.INDETERMINATE
        ]
        lines = (*findings.failures, *findings.inconclusive, *verdict.evidence)
        # Neither a contradiction nor another version of a server says anything about what came afterwards.
        lets_the_run_pass = verdict.status is Status.PASS or verdict.contradiction or verdict.beyond_fidelity
        if lets_the_run_pass and (findings.failures or findings.inconclusive):
            status = Status.FAIL if findings.failures else Status.UNKNOWN
            return Verdict(status, lines[0], lines, verdict.numbers)
        return replace(verdict, evidence=lines)

    return judged
