"""The report of ``sim verify`` on the terminal. It ends with one screen: the worst causes, and the verdict last."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

from sim.report.groups import grouped
from sim.support.wording import counted
from sim.verdict import Status
from sim.verify.report.causes import Cause, causes_of, expected_causes
from sim.verify.report.fixes import PATCH_FILE
from sim.verify.report.last_screen import Detail, Details, details_that_fit
from sim.verify.report.model import Report
from sim.verify.report.summary import by_severity
from sim.verify.report.terminal_section import Section

_SCREEN_LINES = 23
"""Of 24, the prompt takes one."""
_MAX_CAUSES_IN_FULL = 6


class View:
    """Chooses and arranges the sections. ``command`` verifies the same manifests again; empty if that is not known."""

    def __init__(self, columns: int, *, everything: bool, command: str = "") -> None:
        self._columns = columns
        self._everything = everything
        self._command = command

    def text(self, report: Report, page: Path) -> str:
        """The fixes and the lines for sim.toml, and then the last screen. With ``everything``, all findings first."""
        causes = causes_of(report)
        fixes = self._section()
        fixes.fixes(report.fixes)
        fixes.supply_draft(report)
        if self._everything:
            return _joined(self._all_findings(report, causes), fixes, self._end(report, causes, page, table=True))
        screen = self._complete_screen(report, causes, page) or self._shortened_screen(report, causes, page)
        return _joined(fixes, *screen)

    def notes(self, report: Report) -> str:
        """The notes on the run itself, such as a cluster that was kept. They take no room from the causes."""
        section = Section(self._columns, everything=True)
        section.listing("Notes", report.notes)
        return str(section)

    def _section(self) -> Section:
        return Section(self._columns, everything=self._everything)

    def _all_findings(self, report: Report, causes: Sequence[Cause]) -> Section:
        section = self._section()
        repeats = report.repeat_commands()
        for cause in (*causes, *expected_causes(report)):
            section.add_full_cause(cause, repeats)
        section.groups(report.undecided, "unknown")
        section.groups(report.better, "better")
        if not report.against:
            section.groups(report.accepted, "accepted")
        section.circumstances(report)
        section.applications(report)
        section.time_spent(report)
        section.journey_drafts(report)
        return section

    def _complete_screen(self, report: Report, causes: Sequence[Cause], page: Path) -> Sequence[Section] | None:
        """The fullest screen that tells everything about each cause and each UNKNOWN; None if none fits."""
        if len(causes) > _MAX_CAUSES_IN_FULL:
            return None
        in_full = dict.fromkeys(range(len(causes)), Detail.REPEAT)
        listed = self._causes(report, causes, in_full, with_evidence=True)
        others = self._section()
        others.groups(report.undecided, "unknown")
        others.groups(report.better, "better")
        circumstances = self._section()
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

    def _shortened_screen(self, report: Report, causes: Sequence[Cause], page: Path) -> Sequence[Section]:
        """As much of the causes as fits beside the verdict, and beside the reason for an UNKNOWN or a PASS."""
        reason = self._section()
        if report.status is Status.UNKNOWN:
            reason.first_unknown(grouped(report.undecided))
        elif report.status is Status.PASS:
            reason.listing("Better", [f"{group.title} ({len(group.results)})" for group in grouped(report.better)])
            reason.measurements(report)
        end = self._end(report, causes, page, table=False)

        def screen(details: Details) -> Sequence[Section]:
            return self._causes(report, causes, details), reason, end

        return screen(details_that_fit(causes, lambda details: _fit_on_screen(screen(details))))

    def _causes(
        self, report: Report, causes: Sequence[Cause], details: Details, *, with_evidence: bool = False
    ) -> Section:
        """Each cause in its chosen detail, and a count of those that are left out."""
        section = self._section()
        for rank, detail in sorted(details.items()):
            cause = causes[rank]
            is_minor = cause.is_hygiene and not (report.strict or report.against)
            section.cause(cause, Detail.TITLE if is_minor else detail, is_first=rank == 0, with_evidence=with_evidence)
        if hidden := Counter(cause.severity for rank, cause in enumerate(causes) if rank not in details):
            count = counted(hidden.total(), "more cause" if details else "cause")
            section.add(f"{count}: {', '.join(by_severity(hidden))}", dim=True)
        section.gap()
        return section

    def _end(self, report: Report, causes: Sequence[Cause], page: Path, *, table: bool) -> Section:
        """The steps, the verdict, the path of the page and the command to run next."""
        section = self._section()
        if table:
            section.steps_as_table(report)
        else:
            section.steps_in_one_line(report)
        section.verdict(report, with_scope=table)
        section.outcome_of_fixes(report, causes)
        section.add_unwrapped("Report:", str(page))
        if command := self._next_command(report, causes, page.parent):
            section.add_unwrapped("Next:", command)
        return section

    def _next_command(self, report: Report, causes: Sequence[Cause], folder: Path) -> str:
        """The command that applies the patch, writes one, or prints everything; empty if none of them is of use."""
        if any(fix.is_in_patch for fix in report.fixes):
            return _git_apply(folder / PATCH_FILE, report.patch_root)
        can_fix = bool(self._command) and not report.fixes and not report.against
        if can_fix and not all(cause.is_hygiene for cause in causes):
            return f"{self._command} --fix"
        if self._everything:
            return ""
        return f"sim judge {shlex.quote(str(folder))} --all"


def _git_apply(patch: Path, root: str) -> str:
    """The command that applies the patch in ``root``. Elsewhere git fails, or below it silently skips files."""
    if root:
        return shlex.join(["git", "-C", root, "apply", str(patch.absolute())])
    return shlex.join(["git", "apply", str(patch)])


def _fit_on_screen(sections: Sequence[Section]) -> bool:
    return sum(section.height for section in sections) <= _SCREEN_LINES


def _joined(*sections: Section) -> str:
    return "\n".join(str(section) for section in sections if section.height)
