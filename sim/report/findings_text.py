"""Findings on the terminal, as ``sim verify`` and ``sim audit`` print them."""

from __future__ import annotations

import textwrap
from collections.abc import Sequence

import click

from sim.report.explanation import docs_command
from sim.report.groups import Alike, ResultGroup, short_name
from sim.report.labels import LABELS, SYMBOLS
from sim.report.printable import one_line, printable
from sim.support.wording import some

_COLOURS = {
    **dict.fromkeys(("fail", "critical", "error"), "red"),
    **dict.fromkeys(("warning", "unknown", "untested"), "yellow"),
    **dict.fromkeys(("pass", "better"), "green"),
    **dict.fromkeys(("beyond", "accepted", "note"), "cyan"),
}
_ROWS = {"critical": 3, "error": 3, "unknown": 3, "better": 3}
"""How many different findings of a rule are printed without ``--all``; of the others, one."""
_EVIDENCE_LINES = 3
_LIST_ITEMS = 8
_NAMES = 2


class FindingsText:
    """Collects the lines to print. Long lists are cut short unless ``everything`` is set."""

    def __init__(self, columns: int, *, everything: bool) -> None:
        self._columns = columns
        self._everything = everything
        self._lines: list[str] = []
        self._shortened = False

    @property
    def is_shortened(self) -> bool:
        return self._shortened

    def __str__(self) -> str:
        return "\n".join(self._lines)

    def add(self, text: str, first: str = "", following: str | None = None, *, dim: bool = False) -> None:
        """Adds wrapped text. Names and paths stay whole, so that they can be copied.

        ``first`` begins the first line, and may have colours. ``following`` begins the other lines.
        """
        plain = click.unstyle(first)
        lines = textwrap.wrap(
            one_line(text),
            self._columns,
            initial_indent=plain,
            subsequent_indent=" " * len(plain) if following is None else following,
            break_on_hyphens=False,
            break_long_words=False,
        ) or [plain]
        lines[0] = lines[0][len(plain) :]
        if dim:
            lines = [click.style(line, dim=True) if line else line for line in lines]
        self._lines += [(first + lines[0]).rstrip(), *lines[1:]]

    def place(self, text: str) -> None:
        """Adds a file and line, unwrapped."""
        self._lines.append("  " + click.style(printable(text), fg="cyan"))

    def explain(self, rule: str, *, beside_place: bool = False, only_if_free: bool = False) -> None:
        """Adds the command that explains a rule.

        Lines of the last screen are scarce: with ``beside_place`` it shares the previous line if it fits there, and
        with ``only_if_free`` it never gets a line of its own.
        """
        command = f"({docs_command(rule)})"
        if beside_place and len(click.unstyle(self._lines[-1])) + len(command) + 2 <= self._columns:
            self._lines[-1] += "  " + click.style(command, dim=True)
        elif not only_if_free:
            self.add(f"Explain: {docs_command(rule)}", "  ", dim=True)

    def group(self, group: ResultGroup, word: str) -> None:
        """Adds a rule's title, findings and fix. ``word`` is the outcome, as ``word_of`` gives it."""
        title = group.title
        if len(group.results) > 1:
            title += f" ({len(group.results)})"
        self.add(title, styled(f"{SYMBOLS[word]} {LABELS[word]}", word) + "  ", "  ")
        rows = [Alike([result]) for result in group.results] if self._everything else group.rows
        shown = self._how_many_shown(rows, _limit_for(rows, _ROWS.get(word, 1)))
        needs_fix = word not in {"better", "accepted"}
        for row in rows[:shown]:
            self._row(row)
            if needs_fix and row.first.fix and not group.fix:
                self.add(row.first.fix, f"    {styled('Fix:', 'pass')} ", "    ")
        if rows[shown:]:
            self.add(_summary_of_omitted(rows[shown:]), "  ")
        if needs_fix and group.fix:
            label = "Try:" if word == "unknown" else "Fix:"
            self.add(group.fix, f"  {styled(label, 'pass')} ", "  ")
        self.add(f"{group.rule.name}, about {group.whose}", "  ", dim=True)
        self._lines.append("")

    def listing(self, title: str, items: Sequence[str]) -> None:
        """Adds a list under a title, or nothing if the list is empty."""
        if not items:
            return
        shown = self._how_many_shown(items, _limit_for(items, _LIST_ITEMS))
        self._lines.append(click.style(title, bold=True))
        for item in items[:shown]:
            self.add(item, "  ", "    ")
        if len(items) > shown:
            self.add(f"and {len(items) - shown} more", "  ", "    ")
        self._lines.append("")

    def _how_many_shown(self, items: Sequence[object], limit: int) -> int:
        """The number of items to print. Remembers it if that leaves some out."""
        if self._everything or len(items) <= limit:
            return len(items)
        self._shortened = True
        return limit

    def _row(self, row: Alike) -> None:
        """Adds one finding: its subjects, place, message and evidence."""
        first = row.first
        if len(row.results) > 1:
            self._shortened = True
            self.add(f"{row.subjects}: {some(row.names, _NAMES)}", "  ", "    ")
        elif first.subject:
            self.add(first.subject, "  ")
        if first.place.file:
            self._lines.append(_place_line(row))
        self.add(first.message, "    ")
        for line in first.evidence[: self._how_many_shown(first.evidence, _EVIDENCE_LINES)]:
            self.add(line, "    | ", "    |   ", dim=True)
        if first.accepted:
            self.add(first.accepted, "    Accepted: ", "    ")


def _limit_for(items: Sequence[object], usual: int) -> int:
    """The usual limit, or one more if that is all: "and 1 more" would take a line too."""
    return usual + 1 if len(items) == usual + 1 else usual


def _summary_of_omitted(rows: Sequence[Alike]) -> str:
    results = [result for row in rows for result in row.results]
    names = list(dict.fromkeys(short_name(result.subject) or str(result.place) for result in results))
    summary = f"and {len(results)} more: {', '.join(names[:_NAMES])}"
    return f"{summary} and others" if len(names) > _NAMES else summary


def _place_line(row: Alike) -> str:
    indent = "    " if row.first.subject else "  "
    line = indent + click.style(printable(str(row.first.place)), fg="cyan")
    places = {result.place for result in row.results}
    return f"{line} and others" if len(places) > 1 else line


def styled(text: str, word: str) -> str:
    """The text in the colour of an outcome, or dim if that has none."""
    if word in _COLOURS:
        return click.style(text, fg=_COLOURS[word], bold=True)
    return click.style(text, dim=True)
