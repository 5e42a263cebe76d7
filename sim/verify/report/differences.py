"""Arranges the differences from the topology as the rows of a table."""

from __future__ import annotations

from collections.abc import Sequence

from sim.report.groups import Alike, alike, grouped
from sim.result import Result, Step
from sim.verify.checks.documented.rules import KIND_OF_ASPECT


def difference_rows(failures: Sequence[Result]) -> list[Alike]:
    """The failures of step 2, worst first. Subjects that differ in the same way share a row."""
    groups = grouped(failure for failure in failures if failure.rule.step is Step.DOCUMENTED)
    return alike(
        (result for group in groups for result in group.results),
        lambda result: (result.rule.name, result.severity, what_differs(result), result.documented, result.found),
    )


def what_differs(result: Result) -> str:
    if result.rule.name == "documented-namespace":
        return "namespace"
    return KIND_OF_ASPECT.get(result.aspect, result.aspect)
