"""The verdict in one sentence, and a line for each step. Both count causes, as the report lists them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass

from sim.result import Result, Severity, Step, StepRun
from sim.support.wording import counted
from sim.verdict import Status
from sim.verify.checks.against import Changes
from sim.verify.checks.outcome import Basis, step_status
from sim.verify.report.causes import cause_keys
from sim.verify.report.model import Report
from sim.verify.report.pictures.workloads import short_names
from sim.verify.report.supplied import supplied_sentence

NOT_RUN = "not run"
_MAX_NAMES_LENGTH = 24
_CauseOf = Callable[[Result], str]


@dataclass(frozen=True, slots=True)
class StepLine:
    """A step in the summary. ``word`` is pass, warning, fail, unknown, beyond (nothing was checked) or skipped."""

    step: Step
    word: str
    text: str
    duration_s: float


def verdict_sentence(report: Report) -> str:
    """What was found, and how much of the platform the live steps have seen."""
    if report.against:
        findings = _changes_sentence(report.against.name, report.against.changes, cause_keys(report))
    else:
        findings = _findings_sentence(report)
    if report.coverage is None:
        return findings
    return f"{findings} {report.coverage}.{_not_tested(report)} {supplied_sentence(report.supplied)}".rstrip()


def _not_tested(report: Report) -> str:
    """Names the applications that have shown no work, or counts them. One that did not start may have a finding."""
    names = short_names(application.subject for application in report.applications)
    parts = []
    phrases = {basis: f"only {basis}" for basis in (Basis.REDIRECTED, Basis.STARTED)}
    if report.supply_draft:
        phrases[Basis.NOT_STARTED] = "did not start"
    for basis, phrase in phrases.items():
        if own := [names[application.subject] for application in report.applications if application.basis is basis]:
            who = ", ".join(own) if len(", ".join(own)) <= _MAX_NAMES_LENGTH else counted(len(own), "application")
            parts.append(f"{who} {phrase}")
    return f" Not tested: {'; '.join(parts)}." if parts else ""


def step_lines(report: Report) -> list[StepLine]:
    """A line for each of the six steps, also for those that did not run."""
    runs = {run.step: run for run in report.steps}
    cause_of = cause_keys(report)
    lines = []
    for step in Step:
        if step in runs:
            lines.append(_step_line(report, runs[step], cause_of))
        elif step is Step.DOCUMENTED and not report.topology:
            lines.append(StepLine(step, "skipped", report.why_no_topology, 0))
        else:
            lines.append(StepLine(step, "skipped", NOT_RUN, 0))
    return lines


def by_severity(counts: Mapping[Severity, int]) -> list[str]:
    """The counts that are not 0, worst first: ``1 critical``, ``2 errors``."""
    return [_severity_count(counts[severity], severity) for severity in Severity if counts.get(severity)]


def _severity_count(count: int, severity: Severity) -> str:
    return f"{count} critical" if severity is Severity.CRITICAL else counted(count, severity)


def _changes_sentence(old_side: str, changes: Changes, cause_of: _CauseOf) -> str:
    worse = len(set(map(cause_of, changes.worse)))
    parts = [f"{worse} worse" if worse else "Nothing worse"]
    parts += _nonzero({"better": len(changes.better), "UNKNOWN": len(changes.undecided)})
    return f"{', '.join(parts)} against {old_side}; {counted(changes.unchanged, 'finding')} unchanged."


def _findings_sentence(report: Report) -> str:
    results = report.results
    if report.status is Status.FAIL:
        results = [*report.failures, *report.expected, *report.undecided]
    text = _tally(results, cause_keys(report))
    possible_steps = len(Step) if report.topology else len(Step) - 1
    if len(report.steps) < possible_steps:
        text += f" in {len(report.steps)} of the {len(Step)} steps"
    return f"{text[0].upper()}{text[1:]}."


def _step_line(report: Report, run: StepRun, cause_of: _CauseOf) -> StepLine:
    if report.against:
        status, text = _step_changes(run.step, report.against.changes, cause_of)
    else:
        status = step_status(run.results, strict=report.strict)
        text = _tally(run.results, cause_of)
    if carried := sum(bool(result.carried_from) for result in run.results):
        text += f"; {carried} carried over"
    if status is None:
        word = "beyond"
    elif status is Status.PASS and _results_of_step(run.step, report.failures):
        word = "warning"
    else:
        word = status.lower()
    return StepLine(run.step, word, text, run.duration_s)


def _step_changes(step: Step, changes: Changes, cause_of: _CauseOf) -> tuple[Status | None, str]:
    worse = len(set(map(cause_of, _results_of_step(step, changes.worse))))
    unknown = len(_results_of_step(step, changes.undecided))
    parts = _nonzero({"worse": worse, "better": len(_results_of_step(step, changes.better)), "UNKNOWN": unknown})
    text = ", ".join(parts) or "no change"
    if worse:
        return Status.FAIL, text
    if unknown:
        return Status.UNKNOWN, text
    return Status.PASS, text


def _results_of_step(step: Step, results: Iterable[Result]) -> list[Result]:
    return [result for result in results if result.rule.step is step]


def _tally(results: Sequence[Result], cause_of: _CauseOf) -> str:
    """The causes of the failures by their worst severity, and the other results by their outcome."""
    unknown = [result for result in results if result.status is Status.UNKNOWN]
    others = {
        "UNKNOWN": sum(not result.beyond_fidelity for result in unknown),
        "not checked": sum(result.beyond_fidelity for result in unknown),
        "accepted": sum(bool(result.accepted) for result in results),
        "passed": sum(result.status is Status.PASS for result in results),
    }
    return ", ".join([*by_severity(_causes_by_severity(results, cause_of)), *_nonzero(others)]) or "no results"


def _causes_by_severity(results: Sequence[Result], cause_of: _CauseOf) -> Counter[Severity]:
    """Counts each cause once, under the worst severity of its failures. Those of notes are counted apart."""
    findings = [result for result in results if result.status is Status.FAIL and not result.accepted]
    failures = [finding for finding in findings if finding.severity is not Severity.NOTE]
    of_notes = {cause_of(finding) for finding in findings if finding.severity is Severity.NOTE}
    worst_of_cause: dict[str, Severity] = {}
    for failure in sorted(failures, key=lambda failure: failure.severity.rank):
        worst_of_cause.setdefault(cause_of(failure), failure.severity)
    return Counter(worst_of_cause.values()) + Counter({Severity.NOTE: len(of_notes)})


def _nonzero(counts: Mapping[str, int]) -> list[str]:
    return [f"{count} {word}" for word, count in counts.items() if count]
