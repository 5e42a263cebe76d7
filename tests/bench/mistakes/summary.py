"""The figures as Markdown, and each deployment on which sim and the customer disagree."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence

from sim.result import Step
from sim.verdict import Status
from tests.bench.mistakes.sample import Candidate, Decision, Outcome
from tests.bench.mistakes.scoring import Score

_STATUSES = (Status.PASS, Status.UNKNOWN, Status.FAIL)


def customer_lines(drawn: Sequence[Candidate], decisions: Mapping[str, Decision]) -> Iterator[str]:
    """What became of every candidate that was tried, whether or not a quota took it."""
    tried = [candidate for candidate in drawn if candidate.name in decisions]
    yield from ("", f"## {len(tried)} changes were tried", "| outcome | changes |", "| --- | --- |")
    for outcome, count in sorted(Counter(str(decisions[candidate.name]) for candidate in tried).items()):
        yield f"| {outcome} | {count} |"
    for candidate in tried:
        if decisions[candidate.name].outcome is Outcome.UNDECIDED:
            yield from ("", f"- No decision on {candidate.name}: `{candidate.change}`")
            yield f"  - Customer: {decisions[candidate.name].evidence}"


def sim_lines(controls: Sequence[Score], scores: Sequence[Score]) -> Iterator[str]:
    broken = [score for score in scores if score.decision.outcome.is_broken]
    harmless = [score for score in scores if score.decision.outcome is Outcome.HARMLESS]
    failed_controls = _with_status(controls, Status.UNKNOWN, Status.FAIL)
    yield from _listed("Controls that do not pass", failed_controls)
    yield from _listed("Misses", [score for score in broken if not score.right_errors])
    yield from _listed("Found only by step 1, which passed them when drawn", list(filter(_needs_step_1, broken)))
    yield from _listed("Harmless changes with an error", _with_status(harmless, Status.FAIL))
    yield from _listed("Harmless changes that are UNKNOWN", _with_status(harmless, Status.UNKNOWN))
    yield from ("", "## sim's verdicts", "| deployments | all | PASS | UNKNOWN | FAIL | FAIL, right workload |")
    yield "| --- | --- | --- | --- | --- | --- |"
    yield _row("broken", broken)
    for outcome in (Outcome.BROKEN_READY, Outcome.BROKEN_NOT_READY):
        yield _row(outcome, [score for score in broken if score.decision.outcome is outcome])
    yield _row("harmless", harmless)
    yield _row("unchanged", controls)
    for control in failed_controls:
        yield from ("", f"The unchanged {control.candidate.application} does not pass, so its figures prove nothing.")


def _needs_step_1(score: Score) -> bool:
    return {error.rule.step for error in score.right_errors} == {Step.ACCEPTED}


def _with_status(scores: Sequence[Score], *statuses: Status) -> list[Score]:
    return [score for score in scores if score.verdict.status in statuses]


def _row(title: str, scores: Sequence[Score]) -> str:
    counts = [len(_with_status(scores, status)) for status in _STATUSES]
    named = [bool(score.right_errors) for score in scores if score.decision.outcome.is_broken]
    cells = (title, len(scores), *counts, sum(named) if named else "-")
    return f"| {' | '.join(map(str, cells))} |"


def _listed(title: str, scores: Sequence[Score]) -> Iterator[str]:
    if scores:
        yield from ("", f"## {title}")
    for score in scores:
        yield f"- {score.verdict.status} {score.candidate.name}: `{score.candidate.change}`"
        yield f"  - Customer: {score.decision}; {score.decision.evidence}"
        if score.decision.outcome.is_broken:
            yield f"  - To be named: {' or '.join(sorted(score.right_subjects))}"
        for result in score.verdict.reasons:
            yield f"  - sim: {result.rule.name} ({result.subject or 'the whole run'}): {result.message}"
        yield f"  - Report: {score.verdict.report}"
