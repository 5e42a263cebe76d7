"""The report of ``sim verify`` on the terminal: the findings, worst first, and the verdict last."""

from __future__ import annotations

import textwrap
from collections.abc import Sequence
from itertools import zip_longest
from pathlib import Path

import click

from sim.report.findings_text import FindingsText, styled
from sim.report.printable import one_line, printable
from sim.report.verify.groups import Alike, Group, alike, grouped, short_name, split_findings, what_differs
from sim.report.verify.model import Report
from sim.report.verify.words import SYMBOLS, replacement_rows, single_points, some, with_place
from sim.result import Step
from sim.verdict import Status

_WARNINGS_IN_FULL = 5
_TABLE_ROWS = 3
_GAP = "  "
_NARROWEST = 10


class View(FindingsText):
    def text(self, report: Report, page: Path) -> str:
        findings, differences = split_findings(report.failures)
        warnings = [group for group in findings if group.word == "warning"]
        brief = len(warnings) > _WARNINGS_IN_FULL and not (self._everything or report.against or report.strict)
        for group in findings:
            if not (brief and group.word == "warning"):
                self.group(group, group.word)
        if brief:
            self._warnings(warnings)
        if differences:
            self._differences(differences, report)
        for group in grouped(report.undecided):
            self.group(group, "unknown")
        for group in grouped(report.against.changes.better if report.against else ()):
            self.group(group, "better")
        if not report.against:
            for group in grouped(report.accepted if self._everything else ()):
                self.group(group, "accepted")
            self._not_checked(report)
            self._measurements(report)
        self.listing("Replaced", [f"{wanted} by {used} ({why})" for wanted, used, why in replacement_rows(report)])
        self.listing("Notes", report.notes)
        self._summary(report, page)
        return str(self)

    def _warnings(self, groups: Sequence[Group]) -> None:
        """In two lines each, so that they do not push the errors off the screen."""
        self._shortened = True
        self._lines.append(click.style("Warnings", bold=True))
        for group in groups:
            count, first = len(group.results), group.results[0]
            self.add(group.title + f" ({count})" * (count > 1), styled(SYMBOLS["warning"], "warning") + " ")
            where = printable(str(first.place) or first.subject)
            self._lines.append("    " + click.style(where, fg="cyan") + ", …" * (count > 1))
        self._lines.append("")

    def _differences(self, rows: Sequence[Alike], report: Report) -> None:
        by_what: dict[tuple[str, str], list[Alike]] = {}
        for row in rows:
            by_what.setdefault((row.first.rule.name, what_differs(row.first)), []).append(row)
        table = [(" ", ("what", "where", "documented", "found"), "")]
        for (_, what), own in by_what.items():
            most = self._most(own, _TABLE_ROWS + (len(own) == _TABLE_ROWS + 1))
            for row in own[:most]:
                first, word = row.first, row.first.severity
                where = row.subjects if len(row.results) > 1 else short_name(first.subject)
                place = str(first.place) if report.against or self._everything else ""
                table.append((styled(SYMBOLS[word], word), (what, where, first.documented, first.found), place))
            if left := sum(len(row.results) for row in own[most:]):
                table.append((" ", ("", f"and {left} more", "", ""), ""))
        widths = _widths([cells for _, cells, _ in table], self._columns - len("x ") - 3 * len(_GAP))
        self._lines.append(click.style(f"Differences from the topology ({report.environment})", bold=True))
        for symbol, cells, place in table:
            columns = [textwrap.wrap(one_line(cell), width) for cell, width in zip(cells, widths, strict=True)]
            for at, parts in enumerate(zip_longest(*columns, fillvalue="")):
                line = _GAP.join(map(str.ljust, parts, widths)).rstrip()
                self._lines.append(f"{' ' if at else symbol} {click.style(line, dim=True) if symbol == ' ' else line}")
            self._lines += ["    " + click.style(printable(place), fg="cyan")] * bool(place)
        self._lines.append("")

    def _not_checked(self, report: Report) -> None:
        whole_rules = [each for each in report.beyond if not each.subject and not each.place.file]
        many = [each for each in alike(whole_rules, lambda each: each.message) if len(each.results) > _TABLE_ROWS]
        folded = {id(one) for each in many for one in each.results}
        rows = (
            row for group in grouped(each for each in report.beyond if id(each) not in folded) for row in group.rows
        )
        lines = [f"{len(each.results)} rules: {each.first.message}" for each in many]
        self.listing("Not checked", [*map(_not_checked, rows), *lines])

    def _measurements(self, report: Report) -> None:
        fast = (each for each in report.results if each.rule.step is Step.FAST and each.status is Status.PASS)
        self.listing("Measured", [f"{short_name(each.subject)}: {each.message}" for each in fast])

    def _summary(self, report: Report, page: Path) -> None:
        for line in report.step_lines:
            label = f"{SYMBOLS[line.word]} {line.step.number} {line.step.question}".ljust(20)
            took = f" ({line.duration_s:.0f} s)" * (line.duration_s >= 1)
            self.add(line.text + took, styled(label, line.word), dim=line.word == "skipped")
        self._lines.append("")
        if names := single_points(report):
            self.add(f"Single points of failure: {some(names, 6)}", following="  ")
            self._lines.append("")
        self.add(report.sentence, styled(report.status, report.status.lower()) + "  ")
        self.add(report.scope, " " * (len(report.status) + 2), dim=True)
        if report.on_units:
            self.add(report.on_units, " " * (len(report.status) + 2), dim=True)
        self._lines.append(f"Report: {printable(str(page))}")
        if self._shortened:
            self.add("The page has every finding in full; --all prints them here.", dim=True)


def _not_checked(row: Alike) -> str:
    if row.first.place.file and not row.first.subject:
        return with_place(row.first)
    return f"{row.subjects or row.first.rule.name}: {row.first.message}"


def _widths(rows: Sequence[Sequence[str]], room: int) -> list[int]:
    """The columns' widths, narrowed until they fit: each time the column in which the fewest cells begin to wrap."""
    lengths = [[len(one_line(cell)) for cell in column] for column in zip(*rows, strict=True)]
    widths = [min(room, max(own)) for own in lengths]
    while sum(widths) > room:
        narrowable = (at for at, width in enumerate(widths) if width > _NARROWEST)
        widths[min(narrowable, key=lambda at: sum(each >= widths[at] for each in lengths[at]) / widths[at] ** 3)] -= 1
    return widths
