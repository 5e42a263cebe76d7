"""Checks collected logs: every line arrives, in time and unsplit, without secrets, and streams stay bounded."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import Final

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.outages import outages
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict, unknown

from .delay import FOUND_WITHIN_S, check_delay

MISSING, COMPLETE = "missing", "complete"
"""Phases: lines that cannot have been collected yet, and those that must have been by now."""
_SLACK: Final = 1.1
"""Redis trims a stream by whole nodes, so it may be a little longer than its bound."""


def judge_newest_lines(evidence: Evidence) -> Verdict:
    looked, findings = _answered(evidence, ops.LOG_NEWEST)
    for search in looked:
        if not search.detail["found"]:
            waited_s = search.detail["waited_s"]
            findings.late_at(
                f"{search.target}: its newest line was not collected within {waited_s:g} s", search, waited_s
            )
    findings.numbers = {"servers": float(len(looked))}
    return _verdict(findings, looked, "no server's log was looked for", "the newest line of {servers:.0f} servers")


def judge_search(evidence: Evidence) -> Verdict:
    looked, findings = _answered(evidence, ops.LOG_SEARCH)
    for one in looked:
        there = {entry["server"] for entry in one.detail["entries"]}
        for server in one.detail["servers"]:
            if server not in there:
                findings.late_at(
                    f"{server}: no line of it is found by the request's trace", one, one.detail["waited_s"]
                )
        findings.failures += [
            f"{entry['server']}: a line of the request was collected without its level"
            for entry in one.detail["entries"]
            if not entry["level"]
        ]
        check_delay(one, "a request's lines were", FOUND_WITHIN_S, findings)
    findings.numbers = {"slowest_s": max((float(one.detail["waited_s"]) for one in looked), default=0.0)}
    return _verdict(findings, looked, "no request was looked for", "all lines of a request within {slowest_s:g} s")


@dataclass(frozen=True, slots=True)
class NumberedLines:
    """The fault must have taken effect, and every line must be collected in the end.

    ``gap`` is the negative control: lines must be missing during the fault, which shows that a loss would be noticed.
    """

    holds: str
    gap: bool = False

    def __call__(self, evidence: Evidence) -> Verdict:
        looked, findings = _answered(evidence, ops.LOG_LINES)
        outages(evidence.observations, findings)
        ended = [one for one in looked if one.detail["phase"] == COMPLETE]
        gaps = [one for one in looked if one.detail["phase"] == MISSING]
        if self.gap and not any(one.detail["written"] for one in gaps):
            findings.inconclusive.append("nothing was looked for while it could not have been collected")
        findings.inconclusive += [
            f"{one.target}: {len(one.detail['numbers'])} lines were found that cannot have been collected"
            for one in gaps
            if one.detail["numbers"]
        ]
        for one in ended:
            written, found = int(one.detail["written"]), Counter(one.detail["numbers"])
            lost = [number for number in range(written) if number not in found]
            if lost:
                findings.data_fault(f"{one.target}: {len(lost)} of {written} lines are lost, the first is {lost[0]}")
            if twice := sum(count - 1 for count in found.values()):
                findings.notes.append(f"{one.target}: {twice} lines were collected more than once")
        findings.numbers = {"lines": float(sum(one.detail["written"] for one in ended))}
        return _verdict(findings, ended, "no line was written", f"{{lines:.0f}} lines, none lost {self.holds}")


def judge_stack_trace(evidence: Evidence) -> Verdict:
    looked, findings = _answered(evidence, ops.LOG_TRACE)
    for one in looked:
        parts, text = one.detail["parts"], one.detail["text"]
        if not parts:
            findings.late(f"{one.target}: its stack trace was not collected")
        elif parts != [text]:
            findings.failures.append(
                f"{one.target}: its stack trace is in {len(parts)} entries, the first: {parts[0]!r}"
            )
    return _verdict(findings, looked, "no stack trace was written", "a stack trace with all its lines in one entry")


def judge_secrets(evidence: Evidence) -> Verdict:
    """The history has the names of secrets, never their values."""
    looked, findings = _answered(evidence, ops.LOG_SECRETS)
    for one in looked:
        if not one.detail["canary_found"]:
            findings.inconclusive.append("a line written for the search was not found either")
        if not one.detail["secrets"]:
            findings.inconclusive.append("this stack has no secrets to look for")
        findings.failures += [
            f"{app}: its log has the value of {', '.join(names)}" for app, names in one.detail["found"].items()
        ]
        findings.numbers = {name: float(one.detail[name]) for name in ("secrets", "entries")}
    return _verdict(findings, looked, "no log was searched", "none of {secrets:.0f} secrets in {entries:.0f} entries")


def judge_size(evidence: Evidence) -> Verdict:
    looked, findings = _answered(evidence, ops.LOG_SIZE)
    for one in looked:
        size, most = int(one.detail["size_bytes"]), int(one.detail["most_bytes"])
        if one.detail["written_bytes"] <= most:
            findings.inconclusive.append(f"{one.detail['written_bytes']} bytes do not fill a stream of {most}")
        if size > most * _SLACK:
            findings.failures.append(f"{one.target}: its stream takes {size} bytes, and {most} are its share")
        if not one.detail["newest"]:
            findings.failures.append(f"{one.target}: the newest line made room instead of the oldest")
        if not one.detail["others_kept"]:
            findings.data_fault("a customer's data is gone from the cache")
        findings.numbers = {"size_mib": size / 2**20, "most_mib": most / 2**20}
    return _verdict(
        findings, looked, "no log was filled", "{size_mib:.2f} MiB of at most {most_mib:.2f}, the newest lines"
    )


def _answered(evidence: Evidence, op: str) -> tuple[list[Observation], Findings]:
    """The observations with an answer; each one without makes the result UNKNOWN."""
    findings, found = Findings.of(evidence), only(evidence.observations, op)
    findings.inconclusive += [
        f"the collected logs could not be read: {one.detail.get('message', '')}"
        for one in found
        if one.outcome is not Outcome.OK
    ]
    return [one for one in found if one.outcome is Outcome.OK], findings


def _verdict(findings: Findings, looked: list[Observation], nothing: str, holds: str) -> Verdict:
    if not looked and not findings.inconclusive:
        return unknown(nothing)
    return findings.verdict(lambda numbers: holds.format(**numbers))
