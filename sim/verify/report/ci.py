"""A report for machines of continuous integration: JUnit XML and SARIF 2.1.0."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from sim.report.explanation import docs_command
from sim.report.groups import alike, whose
from sim.report.junit import Case, Ending, Suite, write_junit
from sim.report.printable import printable
from sim.report.sarif import sarif_result, write_sarif
from sim.result import Result, unfinished
from sim.verdict import Status
from sim.verify.checks.outcome import counted_status
from sim.verify.earlier_releases import in_released_words
from sim.verify.report.causes import known_fixes
from sim.verify.report.model import Report


def render_junit(report: Report) -> str:
    """A suite for each step and a case for each rule. It has failures or errors exactly if the exit code is not 0."""
    suites, fix_of = [], known_fixes(report)
    for run in report.steps:
        results = run.results or (unfinished(run.step).unknown("", "The step has no results."),)
        cases = [_case(each.results, report, fix_of) for each in alike(results, lambda each: each.rule.name)]
        suites.append(Suite(f"{run.step.number} {run.step.question}", cases, {"time": f"{run.duration_s:.2f}"}))
    return write_junit("sim verify", suites)


def _case(results: Sequence[Result], report: Report, fix_of: Callable[[Result], str]) -> Case:
    rule, in_full = results[0].rule, partial(_in_full, fix_of)
    case = partial(Case, f"verify.{rule.step}", rule.name)
    explain = f"Explain: {docs_command(rule.name)}"
    if report.against:
        failed, unknown = ([each for each in own if each.rule == rule] for own in (report.failures, report.undecided))
    else:
        failed, unknown = (
            [each for each in results if counted_status(each, strict=report.strict) is status]
            for status in (Status.FAIL, Status.UNKNOWN)
        )
    skipped = results if all(each.beyond_fidelity for each in results) else []
    for ending, own in ((Ending.FAILURE, failed), (Ending.ERROR, unknown), (Ending.SKIPPED, skipped)):
        if own:
            return case(ending, f"{rule.title}: {_sentence(own[0])}", "\n".join([*map(in_full, own), explain]))
    told = [each for each in results if each.status is not Status.PASS or each.numbers or each.carried_from]
    return case(text="\n".join([*map(in_full, told), *[explain] * any(each.status is Status.FAIL for each in told)]))


def _sentence(result: Result) -> str:
    return f"{result.subject}: {result.message}" if result.subject else result.message


def _in_full(fix_of: Callable[[Result], str], result: Result) -> str:
    fix = fix_of(result)
    lines = [f"{result.place}: {_sentence(result)}" if result.place.file else _sentence(result), *result.evidence]
    lines += [f"Fix: {fix}"] * bool(fix) + [f"Accepted: {result.accepted}"] * bool(result.accepted)
    return printable("\n  ".join([*lines, f"About: {whose(result)}"]))


def render_sarif(report: Report) -> str:
    results = [*report.failures, *(() if report.against else report.accepted)]
    rules = {each.rule.name: each.rule for each in results}
    notifications = [{"level": "error", "message": {"text": printable(_sentence(each))}} for each in report.undecided]
    fix_of = known_fixes(report)
    written = [_sarif_result(each, report, fix_of(each)) for each in results]
    return write_sarif("sim verify", rules.values(), written, notifications)


def _sarif_result(result: Result, report: Report, fix: str) -> dict[str, Any]:
    text = "\n".join([_sentence(result), *result.evidence, *[f"Fix: {fix}"] * bool(fix)])
    identity = "\n".join((*result.key, "" if result.aspect else in_released_words(result.message)))
    return {
        **sarif_result(result, text, otherwise_in=report.paths[0]),
        "partialFingerprints": {"simFinding/v1": hashlib.sha256(identity.encode(errors="replace")).hexdigest()},
        "properties": {"severity": result.severity, "step": result.rule.step, "about": whose(result)}
        | ({"carriedFrom": result.carried_from} if result.carried_from else {}),
        **({"suppressions": [{"kind": "external", "justification": result.accepted}]} if result.accepted else {}),
    }
