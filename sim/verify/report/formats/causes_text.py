"""Causes, gaps and fixes on the terminal."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Mapping, Sequence

from sim.report.findings_text import FindingsText, styled
from sim.report.groups import Alike, carried_from, whose
from sim.report.labels import LABELS
from sim.report.printable import printable
from sim.result import Result
from sim.support.log_excerpts import significant_lines
from sim.verdict import Status
from sim.verify.report.causes import Cause, advice_of, causes_of, summary_of
from sim.verify.report.fixes import Fix, FixState
from sim.verify.report.formats.last_screen import Detail, in_order
from sim.verify.report.gaps import Gap, Topic, gaps_of, topic_of
from sim.verify.report.model import Report
from sim.verify.report.words import COST, chief_evidence, fix_details, with_subject

_EVIDENCE_LINES = 2
_FIX_WORDS = {FixState.PROVED: "pass", FixState.WITHDRAWN: "warning"}


class CausesText(FindingsText):
    """Each method adds lines about a cause, a gap or a fix."""

    def title(self, cause: Cause) -> None:
        self.add(cause.title, styled(LABELS[cause.severity], cause.severity) + "  ", "  ")

    def worst_consequence(self, cause: Cause) -> None:
        """Adds the worst consequence in one sentence."""
        worst = cause.consequences[0]
        summary = summary_of(worst, with_subject=len(cause.subjects) > 1)
        if carried := carried_from(*worst.results):
            summary += f" ({carried})"
        self.add(summary, "  Measured: " if worst.first.was_measured else "  ", "    ")

    def chief_evidence(self, result: Result) -> None:
        for line in chief_evidence(result, _EVIDENCE_LINES):
            self.evidence(line)

    def significant_line(self, result: Result) -> None:
        """Adds the one line that says most about a failure."""
        for line in significant_lines("\n".join(result.facts.quotes or result.evidence), 1):
            self.evidence(line)

    def untested(self, gap: Gap, detail: Detail) -> None:
        """Adds a gap in that detail. With ``everything``, each of its results."""
        self.add(gap.title, styled(LABELS[gap.word], gap.word) + "  ", "  ")
        if detail is Detail.TITLE:
            return
        results = gap.group.results
        first = results[0]
        self.explain(gap.group.rule.name, beside_place=True, only_if_free=True)
        if self._everything:
            for result in results:
                self._row(Alike([result]))
        else:
            message = with_subject(first) if len(gap.names) > 1 else first.message
            self.add(f"{message} (and {len(results) - 1} more)" if results[1:] else message, "  ", "    ")
            if detail >= Detail.EVIDENCE:
                self.chief_evidence(first)
            elif detail >= Detail.QUOTE:
                self.significant_line(first)
        if detail >= Detail.FIX and first.fix:
            self.add(first.fix, f"  {styled('Try:', 'pass')} ", "    ")

    def evidence(self, line: str) -> None:
        self.add(line, "    | ", "    |   ", dim=True)

    def fix(self, text: str) -> None:
        if text:
            self.add(text, f"  {styled('Fix:', 'pass')} ", "    ")

    def repeat(self, command: str) -> None:
        """Adds the command in one line, for copying."""
        if command:
            self._lines.append(f"  Repeat: {printable(command)}")

    def add_full_cause(self, cause: Cause, repeats: Mapping[tuple[str, str, str], str]) -> None:
        """Adds the cause with each of its findings, as ``--all`` prints it."""
        self.title(cause)
        for result in cause.results:
            self._row(Alike([result]))
            self.add(f"{result.rule.name}, step {result.rule.step.number}, about {whose(result)}", "    ", dim=True)
            self.repeat(repeats.get(result.key, ""))
        for text in advice_of(cause):
            self.fix(text)
        self.explain(cause.rule)
        self.add(f"cause: {cause.key}", "  ", dim=True)
        self._lines.append("")

    def fixes(self, fixes: Sequence[Fix]) -> None:
        """Adds what ``--fix`` proposes. The list is never shortened: one of them may cost data."""
        if not fixes:
            return
        for fix in fixes:
            self.add(fix.title, styled(fix.state.upper(), _FIX_WORDS.get(fix.state, "accepted")) + "  ", "  ")
            for label, text in fix_details(fix):
                heading = styled(f"{label}:", "warning") if label == COST else f"{label}:"
                self.add(text, f"  {heading} ", "    ")
        self._lines.append("")


class News:
    """Names a cause when it is first found or gets worse, and each failed start or journey. The end has the rest.

    One that is gone from the report is withdrawn.
    ``is_comparing``: only the old side will tell which findings count, so it announces just the starts and journeys.
    """

    def __init__(self, columns: int, *, is_comparing: bool = False) -> None:
        self._columns = columns
        self._is_comparing = is_comparing
        self._announced: set[Hashable] = set()
        self._standing: dict[str, Cause] = {}

    def text(self, so_far: Report) -> str:
        """The lines about what is new since the last call; empty if nothing is."""
        text = CausesText(self._columns, everything=False)
        causes = causes_of(so_far)
        self._withdraw(text, causes, so_far.results)
        for entry in in_order(causes, gaps_of(so_far)):
            if isinstance(entry, Cause):
                self._add_cause(text, entry)
            elif entry.topic <= Topic.JOURNEY and self._is_new(map(_state, _failed(entry.group.results))):
                text.untested(entry, Detail.EVIDENCE)
        return str(text)

    def _withdraw(self, text: CausesText, causes: Sequence[Cause], results: Iterable[Result]) -> None:
        """A cause whose findings have become part of another one still stands."""
        failing = {(result.rule.name, result.subject) for result in results if result.status is Status.FAIL}
        titles = {cause.title for cause in causes}
        for title, cause in list(self._standing.items()):
            if title not in titles and failing.isdisjoint((each.rule.name, each.subject) for each in cause.results):
                text.add(title, styled(LABELS["withdrawn"], "accepted") + "  ", "  ")
                text.add("Later evidence does not bear it out.", "  ")
                del self._standing[title]
                self._announced -= _states_of(cause)

    def _add_cause(self, text: CausesText, cause: Cause) -> None:
        stopped = [_state(result) for result in cause.results if topic_of(result) <= Topic.JOURNEY]
        if self._is_comparing and not stopped:
            return
        state = (cause.key, cause.severity)
        is_new_for_a_workload = self._is_new((*state, subject) for subject in cause.subjects)
        if not self._is_new([state, *stopped]) and not (cause.shares_key and is_new_for_a_workload):
            return
        self._standing[cause.title] = cause
        text.title(cause)
        if stopped:  # the user may prefer to end the run, and fix that first
            text.worst_consequence(cause)
            if cause.needs_its_quotes:
                text.chief_evidence(cause.results[0])

    def _is_new(self, states: Iterable[Hashable]) -> bool:
        """Whether one of the states has not been announced. From now on all have."""
        new = set(states) - self._announced
        self._announced |= new
        return bool(new)


def _failed(results: Iterable[Result]) -> Iterable[Result]:
    """Without those that were merely not checked, such as a journey that has met no drill yet."""
    return (result for result in results if not result.not_checked or result.evidence)


def _states_of(cause: Cause) -> set[Hashable]:
    state = (cause.key, cause.severity)
    return {state, *((*state, subject) for subject in cause.subjects), *map(_state, cause.results)}


def _state(result: Result) -> Hashable:
    return result.key, result.status
