"""The verdict in one sentence, and a line for each step. Both count causes, as the report lists them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass

from sim.result import Result, Severity, Step, StepRun
from sim.support.wording import counted, some
from sim.verdict import Status
from sim.verify.checks.outcome import Basis, Changes, JourneyWrites, step_status
from sim.verify.report.causes import causes_of, expected_causes
from sim.verify.report.gaps import in_both_versions
from sim.verify.report.model import DRAFTS_FILE, Against, Report
from sim.verify.report.pictures.workloads import short_names
from sim.verify.report.supplied import supplied_sentence

NOT_RUN = "not run"
_MAX_NAMES_LENGTH = 24
_MAX_NOT_STARTED = 6
_CauseOf = Callable[[Result], int]


@dataclass(frozen=True, slots=True)
class StepLine:
    """A step in the summary. ``word`` is pass, warning, fail, unknown, beyond (nothing was checked) or skipped."""

    step: Step
    word: str
    text: str
    duration_s: float


def verdict_sentence(report: Report) -> str:
    """What was found, and how much of the platform the live steps have seen."""
    findings = _changes_sentence(report, report.against) if report.against else _findings_sentence(report)
    findings = f"{findings} {_not_verified(report)}".rstrip()
    if report.coverage is None:
        return findings
    sentences = (
        findings,
        f"{report.coverage}.",
        _not_tested(report),
        _writes_sentence(report, report.coverage.writes),
        supplied_sentence(report.supplied),
        str(report.shards or ""),
    )
    return " ".join(filter(None, sentences))


def _not_verified(report: Report) -> str:
    """Counts the open entries of each kind."""
    open_entries = Counter(entry.kind for entry in report.entries if entry.is_open)
    asked = Counter(entry.kind for entry in report.entries if not entry.not_checked)
    parts = [f"{count} of {counted(asked[kind], kind)}" for kind, count in open_entries.items()]
    return f"Not verified: {', '.join(parts)}." if parts and not report.interrupted else ""


def _not_tested(report: Report) -> str:
    """Names the workloads that did not start or that fail in both versions, and the applications without work."""
    parts = []
    if report.not_started:
        parts.append(f"{some(_names(report.not_started, report), _MAX_NOT_STARTED)} did not start")
    for basis in (Basis.REDIRECTED, Basis.STARTED):
        idle = [application.subject for application in report.applications if application.basis is basis]
        if idle:
            parts.append(f"{_named_or_counted(idle, report)} only {basis}")
    failing = {result.subject for result in in_both_versions(report) if result.status is Status.FAIL}
    if names := _names(sorted(failing.difference(report.not_started)), report):
        parts.append(f"what fails in both versions of {some(names)}")
    return f"Not tested: {'; '.join(parts)}." if parts else ""


def _writes_sentence(report: Report, journeys: Sequence[JourneyWrites]) -> str:
    """Says how many writes through the applications have survived, or that there were none."""
    if counted_writes := sum(journey.counted for journey in journeys):
        survived = sum(journey.survived for journey in journeys)
        entries = set[str]().union(*(journey.entries for journey in journeys if journey.counted))
        who = _named_or_counted(sorted(entries), report)
        return f"{survived} of {counted(counted_writes, 'write')} through {who} survived."
    subjects = [application.subject for application in report.applications]
    who = _names(subjects, report)[0] if len(subjects) == 1 else "an application"
    if any(journey.sent for journey in journeys):
        return f"No write through {who} was tested in a drill."
    if any(application.basis is Basis.WRITES for application in report.applications):
        return ""  # carried over from a release that stored no totals
    return f"No write was sent through {who}."


def journey_advice(report: Report) -> str:
    """Says how to get writes through the applications tested; empty if they were, or if step 5 had none to drill."""
    coverage = report.coverage
    if coverage is None or report.interrupted or all(run.step is not Step.SURVIVES for run in report.steps):
        return ""
    if report.transcripts and report.status is Status.PASS:
        return "run again with all drills, to test these writes under faults"
    if not report.applications or any(application.basis is Basis.WRITES for application in report.applications):
        return ""
    if coverage.writes:
        return "get the journey in sim.toml to work (sim docs journeys)"
    if report.journey_drafts:
        return f"add the report's {DRAFTS_FILE} to sim.toml (sim docs journeys)"
    return "add a journey to sim.toml, to test writes (sim docs journeys)"


def _names(subjects: Sequence[str], report: Report) -> list[str]:
    names = short_names({*subjects, *(application.subject for application in report.applications)})
    return [names[subject] for subject in subjects]


def _named_or_counted(applications: Sequence[str], report: Report) -> str:
    names = ", ".join(_names(applications, report))
    return names if len(names) <= _MAX_NAMES_LENGTH else counted(len(applications), "application")


def step_lines(report: Report) -> list[StepLine]:
    """A line for each of the six steps, also for those that did not run."""
    runs = {run.step: run for run in report.steps}
    cause_of = _cause_numbers(report)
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


def _changes_sentence(report: Report, against: Against) -> str:
    changes = against.changes
    worse = len(causes_of(report))
    parts = [f"{worse} worse" if worse else "Nothing worse"]
    parts += _nonzero({"better": len(changes.better), "UNKNOWN": len(changes.undecided)})
    unchanged = counted(changes.unchanged, "finding")
    if unknown := sum(result.status is Status.UNKNOWN for result in in_both_versions(report)):
        unchanged += f" and {unknown} UNKNOWN"
    return f"{', '.join(parts)} against {against.name}; {unchanged} unchanged."


def _cause_numbers(report: Report) -> _CauseOf:
    """A failure or a note of the report → the position of its cause, since several causes may have one key."""
    numbers = {}
    for number, cause in enumerate((*causes_of(report), *expected_causes(report))):
        numbers.update(dict.fromkeys(map(id, cause.results), number))
    return lambda finding: numbers[id(finding)]


def _findings_sentence(report: Report) -> str:
    results = report.results
    if report.status is Status.FAIL:
        results = [*report.failures, *report.expected, *report.undecided]
    text = _tally(results, _cause_numbers(report))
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
    if untested := _results_of_step(run.step, in_both_versions(report)):
        text += f"; {len(untested)} not tested in either version"
    if status is None:
        word = "beyond"
    elif status is Status.PASS and (untested or _results_of_step(run.step, report.failures)):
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
        "UNKNOWN": sum(result.is_undecided for result in unknown),
        "not checked": sum(bool(result.not_checked) for result in unknown),
        "accepted": sum(bool(result.accepted) for result in results),
        "passed": sum(result.status is Status.PASS for result in results),
    }
    return ", ".join([*by_severity(_causes_by_severity(results, cause_of)), *_nonzero(others)]) or "no results"


def _causes_by_severity(results: Sequence[Result], cause_of: _CauseOf) -> Counter[Severity]:
    """Counts each cause once, under the worst severity of its failures. Those of notes are counted apart."""
    findings = [result for result in results if result.status is Status.FAIL and not result.accepted]
    failures = [finding for finding in findings if finding.severity is not Severity.NOTE]
    of_notes = {cause_of(finding) for finding in findings if finding.severity is Severity.NOTE}
    worst_of_cause: dict[int, Severity] = {}
    for failure in sorted(failures, key=lambda failure: failure.severity.rank):
        worst_of_cause.setdefault(cause_of(failure), failure.severity)
    return Counter(worst_of_cause.values()) + Counter({Severity.NOTE: len(of_notes)})


def _nonzero(counts: Mapping[str, int]) -> list[str]:
    return [f"{count} {word}" for word, count in counts.items() if count]
