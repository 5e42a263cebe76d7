"""A report as one self-contained page, without scripts. The template engine escapes all text."""

from __future__ import annotations

import json

from sim import __version__
from sim.checks.verify.acceptance import FILE
from sim.report.page import write_page
from sim.report.verify.groups import Group, grouped, split_findings, what_differs
from sim.report.verify.model import Report
from sim.report.verify.words import LABELS, SYMBOLS, replacement_rows, single_points
from sim.verdict import Status


def render_page(report: Report) -> str:
    findings, differences = split_findings(report.failures)
    passed = [each for each in report.results if each.status is Status.PASS]
    return write_page(
        "verify.html.j2",
        "verify.css",
        labels=LABELS,
        symbols=SYMBOLS,
        what_differs=what_differs,
        entry=_entry,
        report=report,
        findings=findings,
        differences=differences,
        undecided=grouped(report.undecided),
        better=grouped(report.against.changes.better if report.against else ()),
        accepted=grouped(report.accepted),
        beyond=grouped(report.beyond),
        passed=grouped(passed),
        replaced=replacement_rows(report),
        single_points=single_points(report),
        accepted_file=FILE,
        version=__version__,
    )


def _entry(group: Group) -> str:
    """What accepts the group's first finding."""
    first = group.results[0]
    fields = {"subject": first.subject, "aspect": first.aspect}
    lines = [f"  {key}: {json.dumps(text, ensure_ascii=False)}" for key, text in fields.items() if text]
    return "\n".join([f"- rule: {group.rule.name}", *lines, "  reason: why this is all right"])
