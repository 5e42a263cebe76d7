"""A report as SARIF 2.1.0."""

from __future__ import annotations

import hashlib
from typing import Any

from sim.report.groups import whose
from sim.report.printable import printable
from sim.report.sarif import sarif_result, write_sarif
from sim.result import Result
from sim.verify.earlier_releases import released_wording
from sim.verify.report.causes import known_fixes
from sim.verify.report.model import Report
from sim.verify.report.words import with_subject


def render_sarif(report: Report) -> str:
    """A result for each failure and note, suppressed if it is accepted, and a notification for each UNKNOWN."""
    findings = [*report.failures, *report.expected]
    if not report.against:
        findings += report.accepted
    rules = {finding.rule.name: finding.rule for finding in findings}
    fix_of = known_fixes(report)
    entries = [_entry(finding, report, fix_of(finding)) for finding in findings]
    # GitHub shows no result of a file whose run has an error.
    notifications = [
        {"level": "warning", "message": {"text": printable(with_subject(result))}} for result in report.undecided
    ]
    return write_sarif("sim verify", rules.values(), entries, notifications)


def _entry(finding: Result, report: Report, fix: str) -> dict[str, Any]:
    lines = [with_subject(finding), *finding.evidence]
    if fix:
        lines.append(f"Fix: {fix}")
    properties = {"severity": finding.severity, "step": finding.rule.step, "about": whose(finding)}
    if finding.carried_from:
        properties["carriedFrom"] = finding.carried_from
    entry = {
        **sarif_result(finding, "\n".join(lines), otherwise_in=report.paths[0]),
        "partialFingerprints": {"simFinding/v1": _fingerprint(finding)},
        "properties": properties,
    }
    if finding.accepted:
        entry["suppressions"] = [{"kind": "external", "justification": finding.accepted}]
    return entry


def _fingerprint(finding: Result) -> str:
    """Identifies a finding across runs and releases. Without an aspect, its message tells it from its siblings."""
    message = "" if finding.aspect else released_wording(finding.message)
    identity = "\n".join((*finding.key, message))
    return hashlib.sha256(identity.encode(errors="replace")).hexdigest()
