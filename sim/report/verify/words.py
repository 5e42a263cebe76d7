"""The words and symbols that all formats of the report share."""

from __future__ import annotations

from collections import defaultdict

from sim.checks.verify.live.survives import SINGLE_POINT
from sim.report.verify.fixes import Fix, FixState
from sim.report.verify.groups import short_name
from sim.report.verify.model import Report
from sim.report.verify.pictures.workloads import short_names
from sim.result import Result
from sim.verdict import Fidelity, Status

SYMBOLS = {
    **dict.fromkeys(("fail", "critical", "error"), "✗"),
    "pass": "✓",
    "warning": "!",
    "unknown": "?",
    "beyond": "≈",
    "accepted": "=",
    "skipped": "·",
    "better": "✓",
}
LABELS = {
    **{
        word: word.upper() for word in ("pass", "fail", "critical", "error", "warning", "unknown", "accepted", "better")
    },
    "beyond": "NOT CHECKED",
    "skipped": "NOT RUN",
}
_NAMED = 3


def replacement_rows(report: Report) -> list[tuple[str, str, str]]:
    """What the manifests name, what ran instead, and why; one row for all that one thing replaced. Stand-ins first."""
    wanted: dict[tuple[str, str], dict[str, None]] = defaultdict(dict)
    for each in sorted(report.replacements, key=lambda each: each.fidelity is not Fidelity.STAND_IN):
        why = each.reason if each.fidelity is Fidelity.STAND_IN else "sim's build of the same software"
        wanted[each.used, why][each.wanted or short_name(each.subject)] = None
    return [(some(list(names), 2), used, why) for (used, why), names in wanted.items()]


def single_points(report: Report) -> list[str]:
    """The workloads without which the platform had no service, as step 5 measured them. Also accepted ones."""
    found = report.failures if report.against else report.results
    subjects = [each.subject for each in found if each.rule.name == SINGLE_POINT.name and each.status is Status.FAIL]
    names = short_names({*subjects, *(each.subject for each in report.workload_rows)})
    return [names[each] for each in subjects]


def fix_details(fix: Fix) -> list[tuple[str, str]]:
    """What is known of it, each with its label."""
    why = {FixState.ADVICE: "Advice", FixState.WITHDRAWN: "Why"}.get(fix.state, "Note")
    details = {"Files": some(list(fix.files)), "Before": fix.before, "After": fix.after, "Cost": fix.cost, why: fix.why}
    return [(label, text) for label, text in details.items() if text]


def some(names: list[str], most: int = _NAMED) -> str:
    more = len(names) - most
    return ", ".join(names) if more <= 1 else f"{', '.join(names[:most])} and {more} more"


def with_place(result: Result) -> str:
    """In one line, for a result that has no subject."""
    return f"{result.place}: {result.message}" + f". Try: {result.mend}" * bool(result.mend)
