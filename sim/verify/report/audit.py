"""A report of step 1 in the shape in which ``sim audit`` prints it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from sim.manifests.audit.audit import in_order, rank_of
from sim.manifests.audit.model import Audit
from sim.manifests.units.finding import Unit
from sim.result import Result, Rule
from sim.verdict import Status
from sim.verify.report.model import Report


def audit_of(report: Report, units: Sequence[Unit], server: str) -> Audit:
    """Sorts the report's results, and judges nothing. ``server``: the version of the API server that was asked."""
    findings = in_order([*report.failures, *report.expected])
    failed = {result.rule for result in (*findings, *report.accepted)}
    not_checked: dict[Rule, str] = {}
    unavailable: list[Result] = []
    for result in report.unchecked_results:
        if result.subject or result.place.file or not result.rule.can_fail:
            unavailable.append(result)
        elif result.rule not in failed:
            not_checked.setdefault(result.rule, result.message)
    for result in report.undecided:
        if result.rule.can_fail and result.rule not in failed:
            not_checked.setdefault(result.rule, result.message)
    decided = dict.fromkeys(result.rule for result in report.results if result.status is not Status.UNKNOWN)
    object_ids = {object_id for unit in units for object_id in unit.manifests.objects}
    return Audit(
        root=units[0].manifests.paths[0],
        base=units[0].base,
        kinds=Counter(object_id.kind for object_id in object_ids),
        judged=sorted((rule for rule in decided if rule not in not_checked), key=rank_of),
        findings=findings,
        notes=(report.survey, *report.notes) if report.survey else report.notes,
        not_checked=not_checked,
        server=server,
        unavailable=unavailable,
        undecided=report.undecided,
        accepted=report.accepted,
    )
