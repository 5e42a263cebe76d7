"""Lays the three answers and the changes to the document out for the end of a terminal's output."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from rich.text import Text

from sim.documented.report.answers import GroupAnswer, ProposedChange, rendered_changes
from sim.report.printable import one_line
from sim.verdict import Status

STATUS_STYLES = {Status.PASS: "bold green", Status.FAIL: "bold red", Status.UNKNOWN: "bold yellow"}
_QUESTION_COLUMNS = 12
_DAMAGE_COLUMNS = 15


def answer_lines(answers: Sequence[GroupAnswer], width: int) -> Iterator[Text]:
    for answer in answers:
        yield from _lines_of(answer, answer.group.capitalize().ljust(_QUESTION_COLUMNS), width)


def service_lines(answers: Sequence[GroupAnswer], width: int) -> Iterator[Text]:
    yield Text("Your services", style="bold")
    columns = max(_QUESTION_COLUMNS, *(len(answer.group) + 3 for answer in answers))
    for answer in answers:
        yield from _lines_of(answer, f"  {one_line(answer.group)}".ljust(columns), width)


def _lines_of(answer: GroupAnswer, heading: str, width: int) -> Iterator[Text]:
    # Not every terminal has the narrow space between thousands.
    summary = answer.summary.replace("\N{NARROW NO-BREAK SPACE}", ",")
    yield Text.assemble((heading, "bold"), (answer.verdict, STATUS_STYLES[answer.verdict]), f"  {summary}")
    for line in packed(answer.figures, ",", width - len(heading)):
        yield Text(" " * len(heading) + line)


def change_lines(by_damage: Mapping[str, Sequence[ProposedChange]], width: int, *, brief: bool) -> Iterator[Text]:
    """Lists the changes; ``brief`` gives only their ids, to leave room for what failed."""
    yield Text("Change before you deploy the document, worst first:", style="bold")
    for title, changes in by_damage.items():
        items = [one_line(change.row.id if brief else f"{change.row.id} {change.row.change}") for change in changes]
        for number, line in enumerate(packed(items, "," if brief else ";", width - _DAMAGE_COLUMNS)):
            yield Text.assemble((("" if number else title).ljust(_DAMAGE_COLUMNS), "magenta"), line)
    yield Text.assemble(("sim render kustomize DIR", "bold"), f" {one_line(rendered_changes(by_damage))}")


def packed(items: Sequence[str], separator: str, width: int) -> list[str]:
    """Joins the items into lines that end between two of them, never within one."""
    lines: list[str] = []
    for item in (*(f"{item}{separator}" for item in items[:-1]), *items[-1:]):
        if lines and len(lines[-1]) + len(item) < width:
            lines[-1] += f" {item}"
        else:
            lines.append(item)
    return lines
