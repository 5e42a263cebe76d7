"""From results to the verdict of a step, and of the whole verification."""

from __future__ import annotations

from collections.abc import Iterable

from sim.checks.verify.result import Result, Severity
from sim.verdict import Status, worst


def counted_status(result: Result, *, strict: bool) -> Status | None:
    """What a result means for the verdict, if anything. A warning or an accepted failure is evidence of a check."""
    if result.status is Status.FAIL:
        return Status.PASS if result.accepted or (result.severity is Severity.WARNING and not strict) else Status.FAIL
    return None if result.beyond_fidelity and not strict else result.status


def step_status(results: Iterable[Result], *, strict: bool) -> Status | None:
    """UNKNOWN without results. None if all that the step found is beyond what can be shown here."""
    statuses = [counted_status(each, strict=strict) for each in results]
    return None if statuses and not any(statuses) else worst(filter(None, statuses))


def overall_status(steps: Iterable[Iterable[Result]], *, strict: bool) -> Status:
    return worst(filter(None, (step_status(results, strict=strict) for results in steps)))
