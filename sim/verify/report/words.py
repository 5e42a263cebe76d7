"""The words and symbols that all formats of the report share."""

from __future__ import annotations

from collections import defaultdict

from sim.report.groups import short_name
from sim.result import Result
from sim.support.log_excerpts import significant_lines
from sim.support.wording import some
from sim.verdict import Fidelity, Status
from sim.verify.checks import rule_names
from sim.verify.report.fixes import Fix, FixState
from sim.verify.report.model import Report
from sim.verify.report.pictures.workloads import short_names

COST = "Cost"
_LABELS_OF_WHY = {FixState.ADVICE: "Advice", FixState.WITHDRAWN: "Why"}


def with_subject(result: Result) -> str:
    """The result's message, after its subject if it has one."""
    return f"{result.subject}: {result.message}" if result.subject else result.message


def chief_evidence(result: Result, count: int) -> list[str]:
    """Its first lines of evidence. Where it quotes a log: the first, and that many of those that say why."""
    if result.facts.reason or result.facts.quotes:
        return [*result.evidence[:1], *significant_lines("\n".join(result.evidence[1:]), count)]
    excuse_first = sorted(result.evidence, key=lambda line: line != result.shortage)
    return excuse_first[:count]


def replacement_rows(report: Report) -> list[tuple[str, str, str]]:
    """What the manifests name, what ran instead, and why; one row for all that one thing replaced. Stand-ins first."""
    replaced: dict[tuple[str, str], list[str]] = defaultdict(list)
    for replacement in sorted(report.replacements, key=lambda row: row.fidelity is not Fidelity.STAND_IN):
        is_stand_in = replacement.fidelity is Fidelity.STAND_IN
        why = replacement.reason if is_stand_in else "sim's build of the same software"
        replaced[replacement.used, why].append(replacement.wanted or short_name(replacement.subject))
    return [(some(list(dict.fromkeys(names)), 2), used, why) for (used, why), names in replaced.items()]


def single_points(report: Report) -> list[str]:
    """The workloads without which the platform had no service, as step 5 measured them. Also accepted ones."""
    results = report.failures if report.against else report.results
    subjects = [
        result.subject
        for result in results
        if result.rule.name == rule_names.SINGLE_POINT and result.status is Status.FAIL
    ]
    names = short_names({*subjects, *(row.subject for row in report.workload_rows)})
    return [names[subject] for subject in subjects]


def fix_details(fix: Fix) -> list[tuple[str, str]]:
    """A label and a text for each thing that is known of the fix."""
    details = [
        ("Files", some(list(fix.files))),
        ("Before", fix.before),
        ("After", fix.after),
        ("Upgrade", fix.upgrade),
        (COST, fix.cost),
        (_LABELS_OF_WHY.get(fix.state, "Note"), fix.why),
    ]
    return [(label, text) for label, text in details if text]
