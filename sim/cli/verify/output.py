"""What ``sim verify`` prints while it runs, and at its end."""

from __future__ import annotations

import os
import shlex
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import click

from sim.cli.terminal.echoing import echo_text, text_columns
from sim.cli.terminal.spinner import is_animated, say, spinner
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.units.finding import Unit
from sim.report.printable import one_line, printable
from sim.result import Step, has_live_step
from sim.support.waiting_text import without_time_left
from sim.support.wording import Milestone, Notice
from sim.support.wrapping import wrapped
from sim.verify.report.causes import causes_of
from sim.verify.report.formats.causes_text import News
from sim.verify.report.formats.terminal import TerminalView
from sim.verify.report.model import Report
from sim.verify.report.rows import unit_rows

_LISTED_UNITS = 25
_LONG_RUNS_SILENCE_S = 30.0
_WITH_PODS = frozenset({"Deployment", "StatefulSet", "DaemonSet", "Job", "Pod"})


def say_units(units: Sequence[Unit], steps: Sequence[Step]) -> None:
    """Lists the units, if there are several or sim has guessed."""
    if len(units) == 1 and not units[0].guesses:
        return
    later_steps = ", and the others on the first" if has_live_step(steps) else ""
    static_steps = "Step 1 runs" if list(steps) == [Step.ACCEPTED] else "Steps 1 and 2 run"
    say(f"{len(units)} units. {static_steps} on each{later_steps}:" if len(units) > 1 else "1 unit:")
    rows = unit_rows(units)
    for row in rows[:_LISTED_UNITS]:
        say(wrapped(one_line(str(row))))
    if len(rows) > _LISTED_UNITS:
        say(f"  and {len(rows) - _LISTED_UNITS} more, which the report lists")


@contextmanager
def showing_progress(*, is_long: bool = False) -> Iterator[Callable[[str], None]]:
    """Yields the function that shows progress: one line that changes on a terminal, and a line each in a log.

    The log of a run that ``is_long`` has only its milestones, and what it is doing after a silence.
    """
    with spinner("reading the manifests", _LONG_RUNS_SILENCE_S if is_long else 0.0) as shown:

        def progress(text: str) -> None:
            if isinstance(text, Notice):
                say(one_line(text))
                return
            before = shown.text
            shown.show(one_line(text))
            is_new = without_time_left(before) != without_time_left(shown.text)
            if is_new and not is_animated() and (isinstance(text, Milestone) or not is_long):
                say(shown.text)

        yield progress


def reporting_news(*, is_comparing: bool) -> Callable[[Report], None]:
    """The function that prints new findings: on standard error, so that ``--json`` stays one document."""
    news = News(text_columns(), is_comparing=is_comparing)

    def tell(so_far: Report) -> None:
        if text := news.text(so_far):
            say(text if is_animated() and not os.environ.get("NO_COLOR") else click.unstyle(text))

    return tell


def kept_cluster_text(cluster: str, inventory: Inventory, report: Report) -> str:
    """The commands for looking at a kept cluster, and for removing it."""
    kubectl = f"  sim cluster kubectl --stack {cluster} --"
    lines = [f"The cluster {cluster} is kept.", f"  sim status --stack {cluster}", f"{kubectl} get pods -A"]
    if workload := _workload_to_look_at(inventory, report):
        name = f"-n {shlex.quote(workload.namespace)} {shlex.quote(f'{workload.id.kind.lower()}/{workload.name}')}"
        lines += [f"{kubectl} logs {name}", f"{kubectl} exec -it {name} -- sh"]
        lines.append(f"  With a new build: repeat with --reuse --image {workload.name}=IMAGE")
    return "\n".join(map(printable, [*lines, f"  sim cluster down --stack {cluster}"]))


def _workload_to_look_at(inventory: Inventory, report: Report) -> Workload | None:
    """The workload of the worst measured finding, or else the first."""
    subjects = [subject for cause in causes_of(report) if cause.is_measured for subject in cause.subjects]
    with_pods = {str(workload.id): workload for workload in inventory.workloads if workload.id.kind in _WITH_PODS}
    return next((with_pods[subject] for subject in (*subjects, *with_pods) if subject in with_pods), None)


def print_report(report: Report, page: Path, *, everything: bool, command: str = "") -> None:
    view = TerminalView(text_columns(), everything=everything, command=command)
    if report.notes:
        say(click.unstyle(view.notes(report)))
    echo_text(view.text(report, page))
