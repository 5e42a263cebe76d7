"""A section of the report on the terminal, such as its causes, its steps or its verdict."""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Sequence
from itertools import chain

import click

from sim.acceptance import FILE, line_that_accepts
from sim.report.findings_text import styled
from sim.report.groups import Alike, alike, carried_from, grouped, short_name
from sim.report.labels import LABELS, with_place
from sim.report.printable import printable
from sim.result import Result, Step
from sim.support.wording import counted, some
from sim.verdict import Status
from sim.verify.checks import rule_names
from sim.verify.checks.acceptance import accepted_as
from sim.verify.checks.outcome import Application
from sim.verify.report.causes import Cause, advice_of
from sim.verify.report.fixes import Fix
from sim.verify.report.formats.causes_text import CausesText
from sim.verify.report.formats.last_screen import Detail, Entry
from sim.verify.report.gaps import Gap
from sim.verify.report.model import Report
from sim.verify.report.pictures.workloads import short_names
from sim.verify.report.summary import NOT_RUN, by_severity, step_lines, verdict_sentence
from sim.verify.report.time_spent import note_on_tracks, totals_of
from sim.verify.report.words import replacement_rows, single_points

_SLOW_RECOVERY_S = 10.0
_MAX_NAMED_RULES = 3
"""If more rules were not checked for one reason, they are only counted."""


class TerminalSection(CausesText):
    """Each method adds lines. The view chooses the sections that fit by their ``height``."""

    @property
    def height(self) -> int:
        """The rows that it takes on the terminal, which breaks a long path or command."""
        return sum(max(1, math.ceil(len(click.unstyle(line)) / self._columns)) for line in self._lines)

    def blank_line(self) -> None:
        self._lines.append("")

    def cause(self, cause: Cause, detail: Detail, *, is_first: bool, with_evidence: bool) -> None:
        """Adds a cause in that detail. The first one names its page in the manual even if that takes a line."""
        self.title(cause)
        if detail >= Detail.PLACE and cause.where:
            self.place(cause.where)
        self.explain(cause.rule, beside_place=True, only_if_free=not is_first)
        title_says_it = cause.needs_its_quotes and cause.rule == rule_names.NOT_STARTED
        if detail >= (Detail.EVIDENCE if title_says_it else Detail.FIX):
            self.worst_consequence(cause)
        elif detail >= Detail.QUOTE and cause.loss:
            self.add(cause.loss, "  Measured: ", "    ")
        if detail >= Detail.EVIDENCE and (with_evidence or cause.needs_its_quotes):
            self.chief_evidence(cause.results[0])
        elif detail >= Detail.QUOTE and cause.needs_its_quotes:
            self.significant_line(cause.results[0])
        if detail >= Detail.FIX:
            self.fix(advice_of(cause)[0])
        if detail >= Detail.REPEAT:
            self.repeat(cause.repeat)

    def add_unwrapped(self, label: str, text: str) -> None:
        """Adds a path or a command, unwrapped."""
        self._lines.append(f"{label} {printable(text)}")

    def groups(self, results: Sequence[Result], word: str) -> None:
        """Adds the results by rule. ``word`` is their outcome."""
        for group in grouped(results):
            self.group(group, word)

    def left_out(self, entries: Sequence[Entry], *, are_all: bool) -> None:
        """Adds the workloads of the gaps that have no room, and counts such causes."""
        gaps = [entry for entry in entries if isinstance(entry, Gap)]
        for word in dict.fromkeys(gap.word for gap in gaps):
            own = [gap for gap in gaps if gap.word == word]
            names = chain.from_iterable(gap.names or [gap.group.rule.name] for gap in own)
            count = sum(len(gap.group.results) for gap in own)
            self.add(f"{count} more: {some(list(dict.fromkeys(names)))}", styled(LABELS[word], word) + "  ", "  ")
        if severities := Counter(entry.severity for entry in entries if isinstance(entry, Cause)):
            causes = counted(severities.total(), "cause" if are_all else "more cause")
            self.add(f"{causes}: {', '.join(by_severity(severities))}", dim=True)

    def circumstances(self, report: Report) -> None:
        """Adds what was not checked, what step 6 measured, and which images were replaced."""
        if report.against:
            self.capacities(report)
        else:
            self.listing("Not checked", _not_checked_lines(report.unchecked_results))
            self.measurements(report)
        self.listing("Replaced", [f"{wanted} by {used} ({why})" for wanted, used, why in replacement_rows(report)])
        self.listing("Supplied", [f"{row.title}: {row.text}" for row in report.supplied])

    def supply_draft(self, report: Report) -> None:
        """Adds the lines for what the pods have missed, and for the guesses with which one did not start, unwrapped."""
        if not report.supply_draft:
            return
        self._lines += [click.style("For what was missing or guessed, complete in sim.toml", bold=True)]
        self._lines += [*map(printable, report.supply_draft.splitlines()), ""]

    def lines_that_accept(self, report: Report, limit: int | None = None) -> None:
        """Adds the entries of the accepted findings that would settle each UNKNOWN, unwrapped."""
        subjects = list(dict.fromkeys(filter(None, map(accepted_as, report.undecided))))
        if not subjects or report.interrupted:
            return
        self._lines.append(click.style(f"To pass without evidence, give a reason in {FILE}", bold=True))
        self._lines += [printable(line_that_accepts(subject)) for subject in subjects[:limit]]
        if limit is not None and subjects[limit:]:
            self.add(f"# and {len(subjects) - limit} more, which --all lists", dim=True)

    def applications(self, report: Report) -> None:
        """Adds what each application was seen to do, and what it was not asked."""
        names = short_names(application.subject for application in report.applications)
        self.listing("Applications", [_application_line(names[each.subject], each) for each in report.applications])

    def time_spent(self, report: Report) -> None:
        lines = [*map(str, totals_of(report.timeline)), note_on_tracks(report.timeline)]
        self.listing("Time", list(filter(None, lines)))

    def journey_drafts(self, report: Report) -> None:
        """Adds their lines unwrapped, so that they can be pasted."""
        if report.journey_drafts:
            self._lines += [click.style("Journeys for sim.toml", bold=True), *report.journey_drafts.splitlines(), ""]

    def measurements(self, report: Report) -> None:
        """Adds the slow recoveries that have passed, and the figures of step 6."""
        passed = [result for result in report.results if result.status is Status.PASS]
        shown = [result for result in passed if result.numbers.get("recovery_s", 0) >= _SLOW_RECOVERY_S]
        # The account of symptoms has no subject, and belongs to step 6 if that is the only live step.
        of_step_6 = (result for result in passed if result.rule.step is Step.FAST and result.subject)
        shown += [result for result in of_step_6 if result.rule.name != rule_names.GROWS]
        self.listing("Measured", [_measurement_line(result) for result in shown])

    def capacities(self, report: Report) -> None:
        """Adds the rate that each journey and Service has held."""
        held = (
            result
            for result in report.results
            if result.rule.name == rule_names.NOT_SURVIVED and result.status is Status.PASS
        )
        self.listing("Measured", list(map(_measurement_line, held)))

    def steps_in_one_line(self, report: Report) -> None:
        numbers_by_outcome: dict[str, list[str]] = defaultdict(list)
        for line in step_lines(report):
            numbers_by_outcome[LABELS[line.word].lower()].append(str(line.step.number))
        outcomes = [f"{outcome}: {', '.join(numbers)}" for outcome, numbers in numbers_by_outcome.items()]
        self.add("; ".join(outcomes), "Steps  ")

    def steps_as_table(self, report: Report) -> None:
        """Adds a line for each step, and the single points of failure."""
        lines = step_lines(report)
        widest = max(len(LABELS[line.word]) for line in lines)
        for line in lines:
            outcome = styled(LABELS[line.word].ljust(widest), line.word)
            text = "" if line.text == NOT_RUN else line.text
            if line.duration_s >= 1:
                text += f" ({line.duration_s:.0f} s)"
            self.add(text, f"{line.step.number} {line.step.question:<16}{outcome}  ", dim=line.word == "skipped")
        self.blank_line()
        if names := single_points(report):
            self.add(f"Single points of failure: {some(names, 6)}", following="  ")

    def verdict(self, report: Report, *, with_scope: bool) -> None:
        indent = " " * (len(report.status) + 2)
        self.add(verdict_sentence(report), styled(report.status, report.status.lower()) + "  ")
        if with_scope:
            self.add(report.scope, indent, dim=True)
        for note in filter(None, (report.survey, report.units_note)):
            self.add(note, indent, dim=True)
        if report.since:
            self.add(report.carried_note, indent, dim=True)

    def outcome_of_fixes(self, report: Report, causes: Sequence[Cause]) -> None:
        """Sums up the fixes: they have scrolled away, and the next line invites the user to apply them."""
        if not report.fixes:
            return
        states = Counter(fix.state for fix in report.fixes)
        sentences = [", ".join(f"{count} {state}" for state, count in states.items()) + "."]
        patched = [fix for fix in report.fixes if fix.is_in_patch]
        if any(fix.cost for fix in patched):
            sentences.append("Read the costs above.")
        remaining = _still_failing(causes, patched)
        if patched and remaining:
            sentences.append(f"The patch leaves {counted(len(remaining), 'failing cause')}.")
        self.add(" ".join(sentences), "Fixes: ")


def _still_failing(causes: Sequence[Cause], fixes: Sequence[Fix]) -> list[Cause]:
    """The causes with a critical finding or an error that none of the fixes removes."""
    fixed = {key for fix in fixes for key in fix.keys}
    return [
        cause
        for cause in causes
        if any(result.key not in fixed and result.severity.is_error for result in cause.results)
    ]


def _application_line(name: str, application: Application) -> str:
    line = f"{name}: {application.seen}."
    return f"{line} No request to {', '.join(application.not_requested)}." if application.not_requested else line


def _measurement_line(result: Result) -> str:
    line = f"{short_name(result.subject)}: {result.message}"
    return f"{line} ({carried_from(result)})" if result.carried_from else line


def _not_checked_lines(results: Sequence[Result]) -> list[str]:
    """A line for each thing that was not checked. Many whole rules with the same reason share one."""
    only_counted = _many_rules_with_one_reason(results)
    counted_ids = {id(result) for rules in only_counted for result in rules.results}
    named = [result for result in results if id(result) not in counted_ids]
    lines = [_not_checked_line(row) for group in grouped(named) for row in group.rows]
    lines += [f"{len(rules.results)} rules: {rules.first.message}" for rules in only_counted]
    return lines


def _many_rules_with_one_reason(results: Sequence[Result]) -> list[Alike]:
    whole_rules = [result for result in results if not result.subject and not result.place.file]
    by_reason = alike(whole_rules, lambda result: result.message)
    return [rules for rules in by_reason if len(rules.results) > _MAX_NAMED_RULES]


def _not_checked_line(row: Alike) -> str:
    if row.first.place.file and not row.first.subject:
        return with_place(row.first)
    return f"{row.subjects or row.first.rule.name}: {row.first.message}"
