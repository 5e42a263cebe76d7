"""The report of ``sim verify`` on the terminal. It ends with one screen: the worst causes, and the verdict last."""

from __future__ import annotations

import shlex
from collections import Counter, defaultdict
from collections.abc import Sequence
from pathlib import Path

import click

from sim.report.findings_text import styled
from sim.report.groups import Alike, Group, alike, carried_from, grouped, short_name
from sim.report.labels import LABELS, with_place
from sim.report.printable import printable
from sim.result import Result, Severity, Step
from sim.support.wording import counted, some
from sim.verdict import Status
from sim.verify.report.causes import Cause, causes_of
from sim.verify.report.causes_text import CausesText
from sim.verify.report.fixes import PATCH_FILE
from sim.verify.report.last_screen import Detail, Details, details_that_fit
from sim.verify.report.model import Report
from sim.verify.report.summary import NOT_RUN, by_severity, step_lines, verdict_sentence
from sim.verify.report.words import replacement_rows, single_points

_SCREEN_LINES = 23
"""Of 24, the prompt takes one."""
_MOST_CAUSES_IN_FULL = 6
_FEW_RULES = 3


class View:
    """``command`` verifies the same manifests again; empty if that is not known."""

    def __init__(self, columns: int, *, everything: bool, command: str = "") -> None:
        self._columns, self._everything, self._command = columns, everything, command

    def text(self, report: Report, page: Path) -> str:
        causes, fixes = causes_of(report), self._part()
        fixes.fixes(report.fixes)
        if self._everything:
            return _joined(self._all(report, causes), fixes, self._end(report, causes, page, table=True))
        screen = self._complete_screen(report, causes, page) or self._shortened_screen(report, causes, page)
        return _joined(fixes, *screen)

    def notes(self, report: Report) -> str:
        """On the run itself, such as a cluster that was kept. They take no room from the causes."""
        part = _Part(self._columns, everything=True)
        part.listing("Notes", report.notes)
        return str(part)

    def _part(self) -> _Part:
        return _Part(self._columns, everything=self._everything)

    def _all(self, report: Report, causes: Sequence[Cause]) -> _Part:
        part, repeats = self._part(), report.repeat_commands()
        for cause in causes:
            part.in_full(cause, repeats)
        for word, results in (
            ("unknown", report.undecided),
            ("better", _better(report)),
            ("accepted", () if report.against else report.accepted),
        ):
            for group in grouped(results):
                part.group(group, word)
        part.circumstances(report)
        return part

    def _complete_screen(self, report: Report, causes: Sequence[Cause], page: Path) -> Sequence[_Part] | None:
        """The fullest screen that tells everything about each cause and each UNKNOWN; None if none fits."""
        if len(causes) > _MOST_CAUSES_IN_FULL:
            return None
        in_full = dict.fromkeys(range(len(causes)), Detail.REPEAT)
        listed = self._causes(report, causes, in_full, with_evidence=True)
        others = self._part()
        for group in grouped(report.undecided):
            others.group(group, "unknown")
        for group in grouped(_better(report)):
            others.group(group, "better")
        circumstances = self._part()
        circumstances.circumstances(report)
        with_table = self._end(report, causes, page, table=True)
        without_table = self._end(report, causes, page, table=False)
        screens = (
            (listed, others, circumstances, with_table),
            (listed, others, circumstances, without_table),
            (listed, others, with_table),
            (listed, others, without_table),
        )
        return next(filter(_fit_on_screen, screens), None)

    def _shortened_screen(self, report: Report, causes: Sequence[Cause], page: Path) -> Sequence[_Part]:
        """As much of the causes as fits beside the verdict, and beside the reason for an UNKNOWN or a PASS."""
        reason = self._part()
        if report.status is Status.UNKNOWN:
            reason.undecided(grouped(report.undecided))
        elif report.status is Status.PASS:
            reason.listing("Better", [f"{group.title} ({len(group.results)})" for group in grouped(_better(report))])
            reason.measurements(report)
        end = self._end(report, causes, page, table=False)

        def screen(details: Details) -> Sequence[_Part]:
            return self._causes(report, causes, details), reason, end

        return screen(details_that_fit(causes, lambda details: _fit_on_screen(screen(details))))

    def _causes(
        self, report: Report, causes: Sequence[Cause], details: Details, *, with_evidence: bool = False
    ) -> _Part:
        """Each cause in its chosen detail, and a count of those that are left out."""
        part = self._part()
        for rank, detail in sorted(details.items()):
            cause = causes[rank]
            is_minor = cause.is_hygiene and not (report.strict or report.against)
            part.cause(cause, Detail.TITLE if is_minor else detail, is_first=rank == 0, with_evidence=with_evidence)
        if hidden := Counter(cause.severity for rank, cause in enumerate(causes) if rank not in details):
            count = counted(hidden.total(), "more cause" if details else "cause")
            part.add(f"{count}: {', '.join(by_severity(hidden))}", dim=True)
        part.gap()
        return part

    def _end(self, report: Report, causes: Sequence[Cause], page: Path, *, table: bool) -> _Part:
        part, folder = self._part(), page.parent
        part.steps(report, table=table)
        part.verdict(report, with_scope=table)
        part.outcome_of_fixes(report, causes)
        part.for_copying("Report:", str(page))
        in_full = f"sim judge {shlex.quote(str(folder))} --all"
        can_fix = self._command and not report.fixes and not report.against
        if any(each.is_in_patch for each in report.fixes):
            part.for_copying("Next:", _git_apply(folder / PATCH_FILE, report.patch_root))
        elif can_fix and not all(each.is_hygiene for each in causes):
            part.for_copying("Next:", f"{self._command} --fix")
        elif not self._everything:
            part.for_copying("Next:", in_full)
        return part


class _Part(CausesText):
    @property
    def height(self) -> int:
        """The terminal breaks a long path or command."""
        return sum(max(1, -(-len(click.unstyle(line)) // self._columns)) for line in self._lines)

    def gap(self) -> None:
        self._lines += [""] * bool(self._lines)

    def cause(self, cause: Cause, detail: Detail, *, is_first: bool, with_evidence: bool) -> None:
        """The first cause names its page in the manual even if that takes a line of its own."""
        self.title(cause)
        if detail >= Detail.PLACE and cause.where:
            self.place(cause.where)
        self.explain(cause.rule, beside_place=True, only_if_free=not is_first)
        if detail >= Detail.FIX:
            self.effect(cause, with_evidence=with_evidence)
            self.fix(cause.fix)
        if detail >= Detail.REPEAT:
            self.repeat(cause.repeat)

    def for_copying(self, label: str, text: str) -> None:
        self._lines.append(f"{label} {printable(text)}")

    def undecided(self, groups: Sequence[Group]) -> None:
        """The first of them."""
        for group in groups[:1]:
            first = group.results[0]
            self.add(group.title, styled(LABELS["unknown"], "unknown") + "  ", "  ")
            self.add(": ".join(filter(None, (first.subject, first.message))), "  ", "    ")
            for line in first.evidence[:1]:
                self.add(line, "    | ", "    |   ", dim=True)
            if first.mend:
                self.add(first.mend, f"  {styled('Try:', 'pass')} ", "    ")
            self.explain(group.rule.name)
            if more := sum(len(each.results) for each in groups) - 1:
                self.add(f"and {more} more UNKNOWN", dim=True)
        self.gap()

    def circumstances(self, report: Report) -> None:
        if not report.against:
            self._not_checked(report)
            self.measurements(report)
        self.listing("Replaced", [f"{wanted} by {used} ({why})" for wanted, used, why in replacement_rows(report)])

    def _not_checked(self, report: Report) -> None:
        whole_rules = [each for each in report.beyond if not each.subject and not each.place.file]
        many = [each for each in alike(whole_rules, lambda each: each.message) if len(each.results) > _FEW_RULES]
        folded = {id(one) for each in many for one in each.results}
        rows = (
            row for group in grouped(each for each in report.beyond if id(each) not in folded) for row in group.rows
        )
        lines = [f"{len(each.results)} rules: {each.first.message}" for each in many]
        self.listing("Not checked", [*map(_not_checked, rows), *lines])

    def measurements(self, report: Report) -> None:
        fast = (each for each in report.results if each.rule.step is Step.FAST and each.status is Status.PASS)
        lines = (
            f"{short_name(each.subject)}: {each.message}" + f" ({carried_from(each)})" * bool(each.carried_from)
            for each in fast
        )
        self.listing("Measured", list(lines))

    def steps(self, report: Report, *, table: bool) -> None:
        if not table:
            numbers: dict[str, list[str]] = defaultdict(list)
            for line in step_lines(report):
                numbers[LABELS[line.word].lower()].append(str(line.step.number))
            self.add("; ".join(f"{word}: {', '.join(own)}" for word, own in numbers.items()), "Steps  ")
            return
        widest = max(len(LABELS[line.word]) for line in step_lines(report))
        for line in step_lines(report):
            label = f"{line.step.number} {line.step.question:<16}{styled(LABELS[line.word].ljust(widest), line.word)}  "
            took = f" ({line.duration_s:.0f} s)" * (line.duration_s >= 1)
            self.add(("" if line.text == NOT_RUN else line.text) + took, label, dim=line.word == "skipped")
        self.gap()
        if names := single_points(report):
            self.add(f"Single points of failure: {some(names, 6)}", following="  ")

    def verdict(self, report: Report, *, with_scope: bool) -> None:
        indent = " " * (len(report.status) + 2)
        self.add(verdict_sentence(report), styled(report.status, report.status.lower()) + "  ")
        if with_scope:
            self.add(report.scope, indent, dim=True)
        if report.on_units:
            self.add(report.on_units, indent, dim=True)
        if report.since:
            self.add(report.on_carried, indent, dim=True)

    def outcome_of_fixes(self, report: Report, causes: Sequence[Cause]) -> None:
        """The fixes themselves have scrolled away, and the next line invites the user to apply them."""
        if not (states := Counter(each.state for each in report.fixes)):
            return
        patched = [each for each in report.fixes if each.is_in_patch]
        gone = {key for each in patched for key in each.keys}
        left = sum(
            any(each.key not in gone and each.severity is not Severity.WARNING for each in cause.results)
            for cause in causes
        )
        told = [", ".join(f"{count} {state}" for state, count in states.items()) + "."]
        if any(each.cost for each in patched):
            told.append("Read the costs above.")
        if patched and left:
            told.append(f"The patch leaves {counted(left, 'failing cause')}.")
        self.add(" ".join(told), "Fixes: ")


def _git_apply(patch: Path, root: str) -> str:
    """From another folder git fails, or below the root skips files without a word."""
    return shlex.join(["git", "-C", root, "apply", str(patch.absolute())] if root else ["git", "apply", str(patch)])


def _better(report: Report) -> Sequence[Result]:
    return report.against.changes.better if report.against else ()


def _fit_on_screen(parts: Sequence[_Part]) -> bool:
    return sum(part.height for part in parts) <= _SCREEN_LINES


def _joined(*parts: _Part) -> str:
    return "\n".join(str(each) for each in parts if each.height)


def _not_checked(row: Alike) -> str:
    if row.first.place.file and not row.first.subject:
        return with_place(row.first)
    return f"{row.subjects or row.first.rule.name}: {row.first.message}"
