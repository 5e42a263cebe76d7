"""Keeps the verdicts of a report that an earlier release has stored."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace

from sim.not_checked import NotChecked
from sim.result import Result, Step, StepRun
from sim.verdict import Status
from sim.verify.checks.outcome import no_evidence
from sim.verify.checks.rules import rules_by_name


def with_removed_rules(runs: Sequence[StepRun], recorded: Sequence[StepRun]) -> list[StepRun]:
    """The steps with the recorded results of each rule that no longer exists, so that no check has given them."""
    judged = {result.rule.name for run in runs for result in run.results}
    removed: dict[Step, list[Result]] = defaultdict(list)
    for run in recorded:
        for result in run.results:
            if not result.carried_from and result.rule.name not in judged and result.rule.name not in rules_by_name():
                removed[run.step].append(result)
    return [replace(run, results=(*run.results, *removed[run.step])) for run in runs]


def as_recorded(runs: Sequence[StepRun], recorded: Sequence[StepRun]) -> list[StepRun]:
    """The steps as today's checks judge them, but each UNKNOWN counts as it did in the ``recorded`` ones.

    It is for a release before 0.8, whose run had no list of entries to close.
    """
    recorded_results = {run.step: run.results for run in recorded}
    return [_step_as_recorded(run, recorded_results.get(run.step, ())) for run in runs]


def _step_as_recorded(run: StepRun, recorded: Sequence[Result]) -> StepRun:
    did_not_count = {result.key for result in recorded if result.not_checked}
    did_not_count -= {result.key for result in recorded if result.is_undecided}
    passed = {result.key: result for result in recorded if result.status is Status.PASS}
    results = []
    for result in run.results:
        if _passed_until_0_7(result) and result.key in passed:
            results.append(passed[result.key])
            continue
        is_excused = result.is_undecided and result.key in did_not_count
        results.append(replace(result, not_checked=NotChecked.EARLIER_RELEASE) if is_excused else result)
    # Some of what was then the step's lack of evidence is now told by the entries.
    rule = no_evidence(run.step)
    if all(result.rule.name != rule.name for result in results):
        results += [replace(result, rule=rule) for result in recorded if result.rule.name == rule.name]
    return replace(run, results=tuple(results))


def _passed_until_0_7(result: Result) -> bool:
    """A readiness probe whose pods were restarted by their liveness probe, which is a finding of its own."""
    return result.rule.name == "readiness-cascades" and result.not_checked is NotChecked.REPORTED_ELSEWHERE
