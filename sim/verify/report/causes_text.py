"""Causes and fixes on the terminal."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sim.report.findings_text import FindingsText, styled
from sim.report.groups import Alike, carried_from, whose
from sim.report.labels import LABELS
from sim.report.printable import printable
from sim.result import Result, Severity
from sim.verify.report.causes import Cause, advice_of, causes_of, summary_of
from sim.verify.report.fixes import Fix, FixState
from sim.verify.report.model import Report
from sim.verify.report.words import COST, fix_details

_EVIDENCE_LINES = 2
_FIX_WORDS = {FixState.PROVED: "pass", FixState.WITHDRAWN: "warning"}


class CausesText(FindingsText):
    """Each method adds lines about a cause or a fix."""

    def title(self, cause: Cause) -> None:
        self.add(cause.title, styled(LABELS[cause.severity], cause.severity) + "  ", "  ")

    def worst_consequence(self, cause: Cause, *, with_evidence: bool = False) -> None:
        """Adds the worst consequence in one sentence, and its evidence if that is wanted or the fix refers to it."""
        worst = cause.consequences[0]
        first = worst.first
        summary = summary_of(worst, with_subject=len(cause.subjects) > 1)
        if carried := carried_from(*worst.results):
            summary += f" ({carried})"
        self.add(summary, "  Measured: " if first.was_measured else "  ", "    ")
        fix_refers_to_evidence = first.was_measured and bool(first.facts.quotes) and cause.rule == first.rule.name
        if with_evidence or fix_refers_to_evidence:
            self.chief_evidence(first, _EVIDENCE_LINES)

    def chief_evidence(self, result: Result, count: int) -> None:
        """Adds its first lines. For a pod that is not Ready: the event, and the end of the log, which says why."""
        lines = result.evidence[:count]
        if result.facts.reason:
            lines = (*result.evidence[:1], *result.evidence[1:][-_EVIDENCE_LINES:])
        for line in lines:
            self.evidence(line)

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
    """Announces a cause when it is first found, and again when it gets worse or is first measured."""

    def __init__(self, columns: int) -> None:
        self._columns = columns
        self._announced: set[tuple[str, Severity, bool]] = set()

    def text(self, so_far: Report) -> str:
        """The lines about what is new since the last call; empty if nothing is."""
        text = CausesText(self._columns, everything=False)
        for cause in causes_of(so_far):
            state = (cause.key, cause.severity, cause.is_measured)
            if state in self._announced:
                continue
            self._announced.add(state)
            text.title(cause)
            if cause.where and not cause.is_hygiene:
                text.place(cause.where)
            if cause.is_measured or cause.severity.is_error:
                text.worst_consequence(cause)
        return str(text)
