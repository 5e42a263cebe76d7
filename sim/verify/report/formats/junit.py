"""A report as JUnit XML."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from sim.report.explanation import docs_command
from sim.report.groups import alike, whose
from sim.report.junit import Case, Ending, Suite, write_junit
from sim.report.printable import printable
from sim.result import Result, unfinished
from sim.verdict import Status
from sim.verify.checks.outcome import counted_status
from sim.verify.report.causes import known_fixes
from sim.verify.report.model import Report
from sim.verify.report.words import with_subject


def render_junit(report: Report) -> str:
    """A suite for each step and a case for each rule. It has failures or errors exactly if the exit code is not 0."""
    fix_of = known_fixes(report)
    suites = []
    for run in report.steps:
        results = run.results or (unfinished(run.step).unknown("", "The step has no results."),)
        by_rule = alike(results, lambda result: result.rule.name)
        cases = [_case(of_rule.results, report, fix_of) for of_rule in by_rule]
        suites.append(Suite(f"{run.step.number} {run.step.question}", cases, {"time": f"{run.duration_s:.2f}"}))
    return write_junit("sim verify", suites)


def _case(results: Sequence[Result], report: Report, fix_of: Callable[[Result], str]) -> Case:
    """The case for the results of one rule."""
    rule = results[0].rule
    ending, shown = _ending(results, report)
    has_passed = ending is Ending.PASSED
    paragraphs = [_full_text(result, fix_of(result)) for result in shown]
    if not has_passed or any(result.status is Status.FAIL for result in shown):
        paragraphs.append(f"Explain: {docs_command(rule.name)}")
    return Case(
        classname=f"verify.{rule.step}",
        name=rule.name,
        ending=ending,
        message="" if has_passed else f"{rule.title}: {with_subject(shown[0])}",
        text="\n".join(paragraphs),
    )


def _ending(results: Sequence[Result], report: Report) -> tuple[Ending, Sequence[Result]]:
    """How the case of one rule ends, and the results that its text shows."""
    if failed := _counted_as(Status.FAIL, results, report):
        return Ending.FAILURE, failed
    if unknown := _counted_as(Status.UNKNOWN, results, report):
        return Ending.ERROR, unknown
    if all(result.not_checked for result in results):
        return Ending.SKIPPED, results
    return Ending.PASSED, [result for result in results if _is_noteworthy(result)]


def _counted_as(status: Status, results: Sequence[Result], report: Report) -> list[Result]:
    """The results of one rule that count as FAIL, or as UNKNOWN, in the verdict."""
    if report.against:
        changed = report.failures if status is Status.FAIL else report.undecided
        return [result for result in changed if result.rule == results[0].rule]
    return [result for result in results if counted_status(result, strict=report.strict) is status]


def _is_noteworthy(result: Result) -> bool:
    return result.status is not Status.PASS or bool(result.numbers) or bool(result.carried_from)


def _full_text(result: Result, fix: str) -> str:
    heading = with_subject(result)
    if result.place.file:
        heading = f"{result.place}: {heading}"
    lines = [heading, *result.evidence]
    if fix:
        lines.append(f"Fix: {fix}")
    if result.accepted:
        lines.append(f"Accepted: {result.accepted}")
    lines.append(f"About: {whose(result)}")
    return printable("\n  ".join(lines))
