"""Findings on the terminal, as ``sim verify`` and ``sim audit`` print them."""

from __future__ import annotations

import textwrap
from collections.abc import Sequence

import click

from sim.report.explanation import docs_command
from sim.report.groups import Alike, Group, short_name
from sim.report.labels import LABELS, SYMBOLS
from sim.report.printable import one_line, printable
from sim.support.wording import some

_COLOURS = {
    **dict.fromkeys(("fail", "critical", "error"), "red"),
    **dict.fromkeys(("warning", "unknown"), "yellow"),
    **dict.fromkeys(("pass", "better"), "green"),
    **dict.fromkeys(("beyond", "accepted"), "cyan"),
}
_ROWS = {"critical": 3, "error": 3, "unknown": 3, "better": 3}
"""How many different findings of a rule are printed without ``--all``; of the others, one."""
_EVIDENCE_LINES = 3
_LIST_ITEMS = 8


class FindingsText:
    """Collects lines. Unless ``everything``, long lists are cut short."""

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
        """Names and paths stay whole, so that they can be copied. ``first`` may have colours."""
        plain = click.unstyle(first)
        lines = textwrap.wrap(
            one_line(text),
            self._columns,
            initial_indent=plain,
            subsequent_indent=" " * len(plain) if following is None else following,
            break_on_hyphens=False,
            break_long_words=False,
        ) or [plain]
        shown = [click.style(line, dim=True) if dim and line else line for line in (lines[0][len(plain) :], *lines[1:])]
        self._lines += [(first + shown[0]).rstrip(), *shown[1:]]

    def place(self, text: str) -> None:
        self._lines.append("  " + click.style(printable(text), fg="cyan"))

    def explain(self, rule: str, *, beside_place: bool = False, only_if_free: bool = False) -> None:
        """Lines of the last screen are scarce, so it shares that of the place where it fits."""
        command = f"({docs_command(rule)})"
        if beside_place and len(click.unstyle(self._lines[-1])) + len(command) + 2 <= self._columns:
            self._lines[-1] += "  " + click.style(command, dim=True)
        elif not only_if_free:
            self.add(f"Explain: {docs_command(rule)}", "  ", dim=True)

    def _most(self, items: Sequence[object], usual: int) -> int:
        most = len(items) if self._everything else usual
        self._shortened |= len(items) > most
        return most

    def group(self, group: Group, word: str) -> None:
        count = f" ({len(group.results)})" * (len(group.results) > 1)
        self.add(f"{group.title}{count}", styled(f"{SYMBOLS[word]} {LABELS[word]}", word) + "  ", "  ")
        rows = [Alike([each]) for each in group.results] if self._everything else group.rows
        usual = _ROWS.get(word, 1)
        most = self._most(rows, usual + (len(rows) == usual + 1))
        has_fix = word not in {"better", "accepted"}
        for row in rows[:most]:
            self._row(row)
            if has_fix and row.first.mend and not group.mend:
                self.add(row.first.mend, f"    {styled('Fix:', 'pass')} ", "    ")
        if left := [each for row in rows[most:] for each in row.results]:
            names = list(dict.fromkeys(short_name(each.subject) or str(each.place) for each in left))
            self.add(f"and {len(left)} more: {', '.join(names[:2])}{' and others' * (len(names) > 2)}", "  ")
        if has_fix and group.mend:
            self.add(group.mend, f"  {styled('Try:' if word == 'unknown' else 'Fix:', 'pass')} ", "  ")
        self.add(f"{group.rule.name}, about {group.whose}", "  ", dim=True)
        self._lines.append("")

    def _row(self, row: Alike) -> None:
        first = row.first
        if len(row.results) > 1:
            self._shortened = True
            self.add(f"{row.subjects}: {some(row.names, 2)}", "  ", "    ")
        elif first.subject:
            self.add(first.subject, "  ")
        if first.place.file:
            self._lines.append(
                "  " * (1 + bool(first.subject))
                + click.style(printable(str(first.place)), fg="cyan")
                + " and others" * (len({each.place for each in row.results}) > 1)
            )
        self.add(first.message, "    ")
        for line in first.evidence[: self._most(first.evidence, _EVIDENCE_LINES)]:
            self.add(line, "    | ", "    |   ", dim=True)
        if first.accepted:
            self.add(first.accepted, "    Accepted: ", "    ")

    def listing(self, title: str, items: Sequence[str]) -> None:
        if items:
            most = self._most(items, _LIST_ITEMS + (len(items) == _LIST_ITEMS + 1))
            self._lines.append(click.style(title, bold=True))
            for item in [*items[:most], *[f"and {len(items) - most} more"] * (len(items) > most)]:
                self.add(item, "  ", "    ")
            self._lines.append("")


def styled(text: str, word: str) -> str:
    return click.style(text, fg=_COLOURS[word], bold=True) if word in _COLOURS else click.style(text, dim=True)
