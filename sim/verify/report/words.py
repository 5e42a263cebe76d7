"""The words and symbols that all formats of the report share."""

from __future__ import annotations

from collections import defaultdict

from sim.report.groups import short_name
from sim.support.wording import some
from sim.verdict import Fidelity, Status
from sim.verify.checks.survives.availability import SINGLE_POINT
from sim.verify.report.fixes import Fix, FixState
from sim.verify.report.model import Report
from sim.verify.report.pictures.workloads import short_names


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
