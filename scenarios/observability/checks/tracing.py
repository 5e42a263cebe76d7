"""Checks traces: every service has a span, the spans form one tree, they arrive in time and slow no request."""

from __future__ import annotations

import random
import statistics
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.statistics.ratios import paired_ratio
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict, unknown

from .delay import check_delay

_FIRST_LIMIT_S: Final = 5.0
"""The limit of runs whose history records none."""
ANSWERING, SILENT = "answering", "silent"
MOST_SLOWER: Final = 1.25
"""The largest allowed ratio of median latencies, with a frozen collector to a working one.

A smaller difference cannot be told from noise on a machine that also runs the whole stack.
"""
_FEWEST_PAIRS: Final = 4
_FAILED: Final = 500


@dataclass(frozen=True, slots=True)
class WholeTrace:
    """``services`` (keys) and the gateway must all have a span, and every parent must be there."""

    services: tuple[str, ...]

    def __call__(self, evidence: Evidence) -> Verdict:
        findings = Findings.of(evidence)
        orders = only(evidence.observations, ops.CHECKOUT)
        if not any(order.outcome is Outcome.OK for order in orders):
            return unknown("no order was placed")
        trace = _trace(evidence, findings)
        if trace is None:
            return findings.verdict(lambda _: "")
        spans = trace.detail["spans"]
        topology = evidence.topology
        expected = (topology.gateway.name, *(topology.services[key].name for key in self.services))
        there = {span["service"] for span in spans}
        # The spans of one service arrive together, and maybe after the wait for them has ended.
        for name in expected:
            if name not in there:
                findings.late(f"{name}: no span of it is in the order's trace")
        for span in _orphans(spans, trace.detail["caller"]):
            findings.late(f"{span['service']}: {span['operation']} has a parent span that is not in the trace")
        findings.numbers = {"spans": float(len(spans)), "services": float(len(there))}
        return findings.verdict(lambda n: f"{n['spans']:.0f} spans of {n['services']:.0f} services in one tree")


def judge_broken_context(evidence: Evidence) -> Verdict:
    """The span whose parent was lost must be an orphan, and no other."""
    findings = Findings.of(evidence)
    trace = _trace(evidence, findings)
    if trace is None:
        return findings.verdict(lambda _: "")
    spans, lost = trace.detail["spans"], trace.detail["lost"]
    apart = _orphans(spans, trace.detail["caller"])
    if not any(span["parent_id"] == lost for span in apart):
        findings.failures.append("the request whose context was lost is no orphan in its trace")
    findings.failures += [
        f"{span['service']}: {span['operation']} is an orphan, although its context was passed on"
        for span in apart
        if span["parent_id"] != lost
    ]
    return findings.verdict(lambda _: "the span with the lost context is an orphan, and no other is")


def judge_failure(evidence: Evidence) -> Verdict:
    """Each of the ``expected`` services must have a failed span, and log lines with the trace's id."""
    findings = Findings.of(evidence)
    asked = only(evidence.observations, ops.CALL)
    if not any(int(o.detail.get("status", 0)) >= _FAILED for o in asked):
        return unknown("no request failed")
    trace = _trace(evidence, findings)
    if trace is None:
        return findings.verdict(lambda _: "")
    failed = {span["service"] for span in trace.detail["spans"] if span["error"]}
    lines = {o.target: int(o.detail["lines"]) for o in only(evidence.observations, ops.TRACE)}
    for name in trace.detail["expected"]:
        if name not in failed:
            findings.late(f"{name}: the trace has no failed span of it")
        if name not in lines:
            findings.inconclusive.append(f"{name}: its log was not read")
        elif not lines[name]:
            findings.failures.append(f"{name}: no log line has the trace's id")
    findings.numbers = {"log_lines": float(sum(lines.values()))}
    return findings.verdict(
        lambda n: f"{' and '.join(sorted(failed))} failed, and wrote {n['log_lines']:.0f} log lines"
    )


def judge_delay(evidence: Evidence) -> Verdict:
    findings = Findings.of(evidence)
    counted = [o for o in only(evidence.observations, ops.SPANS) if o.detail.get("counted")]
    if not counted:
        return unknown("no request was traced")
    for trace in counted:
        if trace.outcome is not Outcome.OK:
            findings.inconclusive.append(f"the store did not answer: {trace.detail.get('message', '')}")
        elif not trace.detail["complete"]:
            findings.late_at(
                f"{trace.target}: not found after {trace.detail['waited_s']:g} s", trace, trace.detail["waited_s"]
            )
        else:
            check_delay(trace, f"{trace.target}:", trace.detail.get("limit_s", _FIRST_LIMIT_S), findings)
    waited_s = [float(trace.detail["waited_s"]) for trace in counted if trace.outcome is Outcome.OK]
    findings.numbers = {"slowest_s": max(waited_s, default=0.0)}
    return findings.verdict(lambda n: f"{len(counted)} requests, the slowest found after {n['slowest_s']:g} s")


def judge_silent_collector(evidence: Evidence) -> Verdict:
    """Compares paired medians. UNKNOWN when the confidence interval includes the limit."""
    findings = Findings.of(evidence)
    windows: dict[str, dict[int, Mapping[str, Any]]] = {ANSWERING: {}, SILENT: {}}
    for window in only(evidence.observations, ops.LATENCIES):
        if window.target in windows:
            windows[window.target][int(window.detail["pair"])] = window.detail
    pairs = sorted(windows[ANSWERING].keys() & windows[SILENT].keys())
    refused = {phase: sum(found[pair]["refused"] for pair in pairs) for phase, found in windows.items()}
    timed = [pair for pair in pairs if all(found[pair]["taken_s"] for found in windows.values())]
    if refused[SILENT] and not refused[ANSWERING]:
        findings.late(f"{refused[SILENT]} requests were not answered while the collector was silent")
    elif refused[ANSWERING]:
        findings.inconclusive.append(
            f"{refused[ANSWERING]} requests were not answered although the collector was there"
        )
    if len(timed) < _FEWEST_PAIRS:
        findings.inconclusive.append(f"{len(timed)} pairs of windows were measured, and {_FEWEST_PAIRS} are needed")
        return findings.verdict(lambda _: "")
    medians = {phase: [statistics.median(found[pair]["taken_s"]) for pair in timed] for phase, found in windows.items()}
    ratio = paired_ratio(medians[ANSWERING], medians[SILENT], random.Random(1))  # noqa: S311 - repeatable
    findings.numbers = {"slower": round(ratio.value, 3), "slower_at_most": round(ratio.upper, 3)}
    slower = f"{ratio.value:.2f} times as long ({ratio.lower:.2f} to {ratio.upper:.2f})"
    if ratio.lower > MOST_SLOWER:
        findings.late(f"without an answering collector a request takes {slower}")
    elif ratio.upper > MOST_SLOWER:
        findings.inconclusive.append(f"the noise hides whether requests slow down: {slower}")
    return findings.verdict(lambda _: f"with a silent collector a request takes {slower}")


def _trace(evidence: Evidence, findings: Findings) -> Observation | None:
    """The recorded trace, None when there is nothing to judge."""
    found = next(iter(only(evidence.observations, ops.SPANS)), None)
    if found is None:
        findings.inconclusive.append("the trace store was not asked")
    elif found.outcome is not Outcome.OK:
        findings.inconclusive.append(f"the trace store did not answer: {found.detail.get('message', '')}")
    elif not found.detail["spans"]:
        findings.late("the store has no span of the request")
    else:
        return found
    return None


def _orphans(spans: Sequence[Mapping[str, str]], caller: str) -> list[Mapping[str, str]]:
    """Spans whose parent is missing. The rig's own span, ``caller``, is in no store."""
    known = {caller, "", *(span["span_id"] for span in spans)}
    return [span for span in spans if span["parent_id"] not in known]
