"""The report of ``sim verify`` on the terminal. It ends with one screen: the worst causes, and the verdict last."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from pathlib import Path

from sim.manifests.units.draft import DRAFT_FILE
from sim.report.groups import grouped
from sim.result import Origin
from sim.verdict import Status
from sim.verify.report.causes import Cause, causes_of, expected_causes
from sim.verify.report.fixes import PATCH_FILE
from sim.verify.report.formats.last_screen import Detail, Details, Entry, details_that_fit, has_essentials, in_order
from sim.verify.report.formats.terminal_section import TerminalSection
from sim.verify.report.gaps import Gap, Topic, gaps_of, topic_of
from sim.verify.report.model import Report
from sim.verify.report.summary import journey_advice

_SCREEN_LINES = 23
"""Of 24, the prompt takes one."""
_MAX_CAUSES_IN_FULL = 6
_MAX_ERRORS_ABOVE = 12
_MAX_ACCEPTING_LINES = 3


class TerminalView:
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
        for journey, lines in report.transcripts.items():
            fixes.listing(journey, lines)
        if self._everything:
            end = self._end(report, causes, page, with_scope=True)
            return _joined(self._all_findings(report, causes), fixes, self._steps(report, table=True), end)
        screen = self._complete_screen(report, causes, page) or self._shortened_screen(report, causes, page)
        return _joined(fixes, *screen)

    def notes(self, report: Report) -> str:
        """The notes on the run itself, such as a cluster that was kept. They take no room from the causes."""
        section = TerminalSection(self._columns, everything=True)
        section.listing("Notes", report.notes)
        return str(section)

    def _section(self) -> TerminalSection:
        return TerminalSection(self._columns, everything=self._everything)

    def _all_findings(self, report: Report, causes: Sequence[Cause]) -> TerminalSection:
        section = self._section()
        repeats = report.repeat_commands()
        for cause in causes:
            if cause.severity.is_error:
                section.add_full_cause(cause, repeats)
        section.groups(report.undecided, "unknown")
        for gap in gaps_of(report):
            if gap.word == "untested":
                section.untested(gap, Detail.REPEAT)
                section.blank_line()
        for cause in (*causes, *expected_causes(report)):
            if not cause.severity.is_error:
                section.add_full_cause(cause, repeats)
        section.groups(report.better, "better")
        if not report.against:
            section.groups(report.accepted, "accepted")
        section.circumstances(report)
        section.applications(report)
        section.time_spent(report)
        section.journey_drafts(report)
        return section

    def _complete_screen(self, report: Report, causes: Sequence[Cause], page: Path) -> Sequence[TerminalSection] | None:
        """The fullest screen that tells everything about each cause and each gap; None if none fits."""
        if len(causes) > _MAX_CAUSES_IN_FULL:
            return None
        entries = in_order(causes, gaps_of(report))
        listed = self._entries(report, entries, dict.fromkeys(range(len(entries)), Detail.REPEAT), with_evidence=True)
        others = self._section()
        others.groups(report.better, "better")
        capacities = self._section()
        capacities.capacities(report)
        circumstances = self._section()
        circumstances.circumstances(report)
        first = (listed, self._space(entries), others)
        with_table = (self._steps(report, table=True), self._end(report, causes, page, with_scope=True))
        without_table = (self._steps(report, table=False), self._end(report, causes, page))
        screens = (
            (*first, circumstances, *with_table),
            (*first, circumstances, *without_table),
            (*first, capacities, *with_table),
            (*first, capacities, *without_table),
        )
        return next(filter(_fit_on_screen, screens), None)

    def _shortened_screen(self, report: Report, causes: Sequence[Cause], page: Path) -> Sequence[TerminalSection]:
        """As much of the causes and gaps as fits beside the verdict, and beside the reason for a PASS."""
        entries = in_order(causes, gaps_of(report))
        reason = self._section()
        if report.status is Status.PASS:
            reason.listing("Better", [f"{group.title} ({len(group.results)})" for group in grouped(report.better)])
            reason.measurements(report)
        end = self._end(report, causes, page)

        def screen(details: Details, *between: TerminalSection) -> Sequence[TerminalSection]:
            return self._entries(report, entries, details), *between, end

        def fitting(*between: TerminalSection) -> Details:
            return details_that_fit(
                entries,
                lambda details: _fit_on_screen(screen(details, *between)),
                warnings_fail=report.status is Status.FAIL,
            )

        between: Sequence[TerminalSection] = (self._space(entries), reason, self._steps(report, table=False))
        details = fitting(*between)
        if not has_essentials(entries, details):
            between, details = (), fitting()
        return self._errors_without_room(entries, details), *screen(details, *between)

    def _errors_without_room(self, entries: Sequence[Entry], details: Details) -> TerminalSection:
        """Those that the last screen can only name stand above it, so that each has its count and its fix once."""
        section = self._section()
        shortened = (entry for rank, entry in enumerate(entries) if details.get(rank, 0) < Detail.FIX)
        errors = [entry for entry in shortened if isinstance(entry, Cause) and entry.severity.is_error]
        for error in errors[:_MAX_ERRORS_ABOVE]:
            section.cause(error, Detail.FIX, is_first=True, with_evidence=False)
        if section.height:
            section.blank_line()
            section.add("In all, worst first:", dim=True)
        return section

    def _space(self, entries: Sequence[Entry]) -> TerminalSection:
        """The empty line after the entries, if there are any."""
        section = self._section()
        if entries:
            section.blank_line()
        return section

    def _entries(
        self, report: Report, entries: Sequence[Entry], details: Details, *, with_evidence: bool = False
    ) -> TerminalSection:
        """Each cause and gap in its chosen detail, and those that are left out."""
        section = self._section()
        for rank, detail in sorted(details.items()):
            entry = entries[rank]
            if isinstance(entry, Gap):
                section.untested(entry, detail)
                continue
            is_minor = entry.is_hygiene and not (report.strict or report.against)
            section.cause(entry, Detail.TITLE if is_minor else detail, is_first=rank == 0, with_evidence=with_evidence)
        section.left_out([entry for rank, entry in enumerate(entries) if rank not in details], are_all=not details)
        return section

    def _steps(self, report: Report, *, table: bool) -> TerminalSection:
        section = self._section()
        if table:
            section.steps_as_table(report)
        else:
            section.steps_in_one_line(report)
        return section

    def _end(self, report: Report, causes: Sequence[Cause], page: Path, *, with_scope: bool = False) -> TerminalSection:
        """The verdict, the path of the page and what to do next."""
        section = self._section()
        if self._everything or report.status is Status.UNKNOWN:
            section.lines_that_accept(report, None if self._everything else _MAX_ACCEPTING_LINES)
        section.verdict(report, with_scope=with_scope)
        section.outcome_of_fixes(report, causes)
        section.add_unwrapped("Report:", str(page))
        if report.deployments_draft:
            section.add_unwrapped("Draft: ", str(page.with_name(DRAFT_FILE)))
        for label, step in zip(("Next:", "     "), self._next_steps(report, causes, page.parent), strict=False):
            section.add_unwrapped(label, step)
        return section

    def _next_steps(self, report: Report, causes: Sequence[Cause], folder: Path) -> list[str]:
        """The way to a journey if no write was tested, after the command for whatever is more urgent."""
        command = self._next_command(report, causes, folder)
        journey = journey_advice(report)
        if not (command and journey):
            return list(filter(None, (command, journey)))
        failures = (failure for failure in report.failures if failure.severity.is_error)
        is_urgent = any(topic_of(result) is not Topic.JOURNEY for result in (*failures, *report.undecided))
        return [command, f"then {journey}"] if is_urgent or report.fixes else [journey]

    def _next_command(self, report: Report, causes: Sequence[Cause], folder: Path) -> str:
        """The command that applies the patch, writes one, or prints everything; empty if none of them is of use."""
        if any(fix.is_in_patch for fix in report.fixes):
            return _git_apply(folder / PATCH_FILE, report.patch_root)
        if report.survey and any(result.origin is Origin.SIM_SETTING for result in report.undecided):
            return "correct that draft, and copy it into sim.toml: sim docs deployments"
        can_fix = bool(self._command) and not (report.fixes or report.against or report.shards or report.transcripts)
        if can_fix and report.status is not Status.UNKNOWN and not all(cause.is_hygiene for cause in causes):
            return f"{self._command} --fix"
        if self._everything:
            return ""
        return f"sim judge {shlex.quote(str(folder))} --all"


def _git_apply(patch: Path, root: str) -> str:
    """The command that applies the patch in ``root``. Elsewhere git fails, or below it silently skips files."""
    if root:
        return shlex.join(["git", "-C", root, "apply", str(patch.absolute())])
    return shlex.join(["git", "apply", str(patch)])


def _fit_on_screen(sections: Sequence[TerminalSection]) -> bool:
    return sum(section.height for section in sections) <= _SCREEN_LINES


def _joined(*sections: TerminalSection) -> str:
    return "\n".join(str(section) for section in sections if section.height)
