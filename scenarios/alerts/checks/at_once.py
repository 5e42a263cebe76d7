"""Checks alerts whose faults lasted at the same time: each by itself, as if its fault had been the only one."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Status, Verdict, worst

MOST_PERCENT = 80.0
"""The threshold of the document's memory alert (section 9)."""


def judge_each(judges: Mapping[str, Callable[[Evidence], Verdict]]) -> Callable[[Evidence], Verdict]:
    """``judges``: alert → its check, if the topology has it. The worst status decides; each number is the maximum."""

    def judge(evidence: Evidence) -> Verdict:
        known = {rule.name for rule in evidence.topology.monitoring.prometheus.rules}
        verdicts = {alert: one(evidence) for alert, one in judges.items() if alert in known}
        status = worst(verdict.status for verdict in verdicts.values())
        numbers: dict[str, float] = {}
        for verdict in verdicts.values():
            numbers |= {name: max(value, numbers.get(name, value)) for name, value in verdict.numbers.items()}
        lines = tuple(dict.fromkeys(line for verdict in verdicts.values() for line in verdict.evidence))
        if status is not Status.PASS:
            return Verdict(status, next(v.reason for v in verdicts.values() if v.status is status), lines, numbers)
        fired = (f"{alert} after {v.numbers['fired_after_ms'] / 1000:.0f} s" for alert, v in verdicts.items())
        return Verdict(status, f"each alert fired and was notified once: {', '.join(fired)}", lines, numbers)

    return judge


def short_of_memory(seen: Sequence[Observation], findings: Findings) -> None:
    """Checks that a server really used more than the threshold of its limit until the fault was healed."""
    measured = [o for o in only(seen, ops.MEMORY) if o.outcome is Outcome.OK]
    if not measured:
        findings.inconclusive.append("the memory usage of the memory-limited server was not measured")
        return
    used = measured[-1]
    percent = 100 * float(used.detail["used_bytes"]) / float(used.detail["limit_bytes"])
    findings.numbers["memory_percent"] = round(percent, 1)
    if percent <= MOST_PERCENT:
        findings.inconclusive.append(f"{used.target} used only {percent:.0f} % of its memory limit")
