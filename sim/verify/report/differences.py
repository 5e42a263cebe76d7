"""Arranges the differences from the topology as the rows of a table."""

from __future__ import annotations

from collections.abc import Sequence

from sim.report.groups import Alike, Group, alike, grouped
from sim.result import Result, Severity, Step
from sim.verify.checks.documented.rules import KIND_OF_ASPECT


def split_findings(failures: Sequence[Result]) -> tuple[list[Group], list[Alike]]:
    """The findings, and the table of differences from the topology. Its warnings are in the table only."""
    differing = [each for each in failures if each.rule.step is Step.DOCUMENTED]
    listed = (
        each for each in failures if each.rule.step is not Step.DOCUMENTED or each.severity is not Severity.WARNING
    )
    ordered = (each for group in grouped(differing) for each in group.results)
    return grouped(listed), alike(
        ordered, lambda each: (each.rule.name, each.severity, what_differs(each), each.documented, each.found)
    )


def what_differs(result: Result) -> str:
    return (
        "namespace" if result.rule.name == "documented-namespace" else KIND_OF_ASPECT.get(result.aspect, result.aspect)
    )
