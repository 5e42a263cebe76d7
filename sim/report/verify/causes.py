"""The failures of a report by their cause: the thing that the user edits."""

from __future__ import annotations

from dataclasses import dataclass

from sim.report.verify.groups import grouped
from sim.report.verify.model import Report
from sim.result import Place, Result, Severity, Step


@dataclass(frozen=True, slots=True)
class Cause:
    """``key`` is the same in every run. ``results``: its consequences, worst first."""

    key: str
    title: str
    severity: Severity
    fix: str
    places: tuple[Place, ...]
    subjects: tuple[str, ...]
    results: tuple[Result, ...]
    is_measured: bool
    is_hygiene: bool


def causes_of(report: Report) -> list[Cause]:
    """Ranked. Each of the report's failures is in exactly one."""
    return [
        Cause(
            f"{group.rule.step}/{group.rule.name}/{group.word}",
            group.title,
            group.results[0].severity,
            group.results[0].mend,
            tuple(dict.fromkeys(each.place for each in group.results if each.place.file)),
            tuple(dict.fromkeys(each.subject for each in group.results if each.subject)),
            tuple(group.results),
            is_measured=group.rule.step.number > Step.DOCUMENTED.number,
            is_hygiene=group.rule.step is Step.ACCEPTED and group.results[0].severity is Severity.WARNING,
        )
        for group in grouped(report.failures)
    ]
