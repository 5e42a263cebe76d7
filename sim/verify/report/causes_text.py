"""Causes and fixes on the terminal."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sim.report.findings_text import FindingsText, styled
from sim.report.groups import Alike, carried_from, whose
from sim.report.labels import LABELS
from sim.report.printable import printable
from sim.result import Severity
from sim.verify.report.causes import Cause, causes_of, own_fixes, summary_of
from sim.verify.report.fixes import Fix, FixState
from sim.verify.report.model import Report
from sim.verify.report.words import fix_details

_EVIDENCE_LINES = 2
_FIX_WORDS = {FixState.PROVED: "pass", FixState.WITHDRAWN: "warning"}


class CausesText(FindingsText):
    def title(self, cause: Cause) -> None:
        self.add(cause.title, styled(LABELS[cause.severity], cause.severity) + "  ", "  ")

    def brief(self, cause: Cause) -> None:
        self.title(cause)
        if cause.where:
            self.place(cause.where)

    def effect(self, cause: Cause, *, with_evidence: bool = False) -> None:
        """Its worst consequence."""
        worst = cause.consequences[0]
        summary = summary_of(worst, with_subject=len(cause.subjects) > 1)
        summary += f" ({carried})" if (carried := carried_from(*worst.results)) else ""
        self.add(summary, "  " + "Measured: " * worst.first.was_measured, "    ")
        is_referred_to = (
            worst.first.was_measured and bool(worst.first.facts.quotes) and cause.rule == worst.first.rule.name
        )
        for line in worst.first.evidence[: _EVIDENCE_LINES * (with_evidence or is_referred_to)]:
            self.add(line, "    | ", "    |   ", dim=True)

    def fix(self, text: str) -> None:
        if text:
            self.add(text, f"  {styled('Fix:', 'pass')} ", "    ")

    def repeat(self, command: str) -> None:
        """In one line, for copying."""
        self._lines += [f"  Repeat: {printable(command)}"] * bool(command)

    def in_full(self, cause: Cause, repeats: Mapping[tuple[str, str, str], str]) -> None:
        self.title(cause)
        for each in cause.results:
            self._row(Alike([each]))
            self.add(f"{each.rule.name}, step {each.rule.step.number}, about {whose(each)}", "    ", dim=True)
            self.repeat(repeats.get(each.key, ""))
        for text in (cause.fix, *own_fixes(cause)):
            self.fix(text)
        self.explain(cause.rule)
        self.add(f"cause: {cause.key}", "  ", dim=True)
        self._lines.append("")

    def fixes(self, fixes: Sequence[Fix]) -> None:
        """Never shortened: one of them may cost data."""
        for each in fixes:
            self.add(each.title, styled(each.state.upper(), _FIX_WORDS.get(each.state, "accepted")) + "  ", "  ")
            for label, text in fix_details(each):
                self.add(text, f"  {styled(f'{label}:', 'warning') if label == 'Cost' else f'{label}:'} ", "    ")
        self._lines += [""] * bool(fixes)


class News:
    """Tells of a cause when it is first found, and again when it gets worse or is first measured."""

    def __init__(self, columns: int) -> None:
        self._columns = columns
        self._told: set[tuple[str, Severity, bool]] = set()

    def text(self, so_far: Report) -> str:
        """Empty if there is none."""
        text = CausesText(self._columns, everything=False)
        for cause in causes_of(so_far):
            if (state := (cause.key, cause.severity, cause.is_measured)) not in self._told:
                self._told.add(state)
                (text.title if cause.is_hygiene else text.brief)(cause)
                if cause.is_measured or cause.severity is not Severity.WARNING:
                    text.effect(cause)
        return str(text)
