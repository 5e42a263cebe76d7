"""What ``sim verify`` prints while it runs, and at its end."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import click

from sim.cli import options
from sim.cli.echoing import echo_text, text_columns
from sim.cli.spinner import is_animated, say, spinner
from sim.manifests.units.finding import Unit
from sim.report.printable import one_line
from sim.report.verify.causes_text import News
from sim.report.verify.model import Report, unit_rows
from sim.report.verify.terminal import View
from sim.result import Step
from sim.run.verify.sources import Sources
from sim.support.waiting_text import without_time_left
from sim.support.wrapping import wrapped

_LISTED_UNITS = 25
_TYPED = click.core.ParameterSource.COMMANDLINE
_REPEATED = {"paths", "values", "release", "namespace", "units", "only", "skip", "drills", "no_topology", "server"}


def say_units(units: Sequence[Unit], steps: Sequence[Step]) -> None:
    if len(units) > 1:
        first = ", and the others on the first" * (steps[-1].number > Step.DOCUMENTED.number)
        rows = unit_rows(units)
        say(f"{len(units)} units. Steps 1 and 2 run on each{first}:")
        for row in rows[:_LISTED_UNITS]:
            say(wrapped(one_line(str(row))))
        if len(rows) > _LISTED_UNITS:
            say(f"  and {len(rows) - _LISTED_UNITS} more, which the report lists")


@contextmanager
def showing_progress() -> Iterator[Callable[[str], None]]:
    """One line that changes on a terminal; a line each in a log."""
    with spinner("reading the manifests") as shown:

        def progress(text: str) -> None:
            before = shown.text
            shown.show(one_line(text))
            if not is_animated() and without_time_left(before) != without_time_left(shown.text):
                say(shown.text)

        yield progress


def telling_news() -> Callable[[Report], None]:
    """On standard error, so that ``--json`` stays one document."""
    news = News(text_columns())

    def tell(so_far: Report) -> None:
        if text := news.text(so_far):
            say(text if is_animated() and not os.environ.get("NO_COLOR") else click.unstyle(text))

    return tell


def next_command(sources: Sources, given: dict[str, Any]) -> str:
    """Repeats this verification; empty on the user's cluster. Other options are not printed: one may be a secret."""
    line = click.get_current_context()
    typed = {each.name for each in line.command.params if line.get_parameter_source(each.name or "") is _TYPED}
    if typed - _REPEATED:
        return "" if given["context_name"] else "the same command with"
    lists = {name: ",".join(options.split_names(*given[name])) for name in ("only", "skip", "drills") if given[name]}
    words = [sources.command(), *(f"--{name} {text}" for name, text in lists.items())]
    words += ["--no-topology"] * given["no_topology"]
    return " ".join(words + {True: ["--server"], False: ["--no-server"], None: []}[given["server"]])


def print_report(report: Report, page: Path, *, everything: bool, command: str = "") -> None:
    view = View(text_columns(), everything=everything, command=command)
    if report.notes:
        say(click.unstyle(view.notes(report)))
    echo_text(view.text(report, page))
