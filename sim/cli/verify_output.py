"""What ``sim verify`` prints while it runs, and at its end."""

from __future__ import annotations

import os
import shlex
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import click

from sim.cli import options
from sim.cli.echoing import echo_text, text_columns
from sim.cli.spinner import is_animated, say, spinner
from sim.manifests.discover.inventory import Inventory
from sim.manifests.units.finding import Unit
from sim.report.printable import one_line, printable
from sim.result import Step
from sim.support.waiting_text import without_time_left
from sim.support.wrapping import wrapped
from sim.verify.report.causes import causes_of
from sim.verify.report.causes_text import News
from sim.verify.report.model import Command, Report, unit_rows
from sim.verify.report.terminal import View
from sim.verify.sources import Sources

_LISTED_UNITS = 25
_DEPLOYING = (
    *("settings", "pull", "build", "images", "no_topology", "environment", "context_name", "deploy"),
    *("storage_class", "disposable", "probe_image", "probe_user", "topology_path"),
)
_WITH_PODS = frozenset({"Deployment", "StatefulSet", "DaemonSet", "Job", "Pod"})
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
        return "" if given["context_name"] and not given["deploy"] else "the same command with"
    lists = {name: ",".join(options.split_names(*given[name])) for name in ("only", "skip", "drills") if given[name]}
    words = [sources.command(), *(f"--{name} {text}" for name, text in lists.items())]
    words += ["--no-topology"] * given["no_topology"]
    return " ".join(words + {True: ["--server"], False: ["--no-server"], None: []}[given["server"]])


def deploying_command(sources: Sources, given: dict[str, Any]) -> Command:
    """With the options that decide what runs, and where. The report redacts it."""
    line = click.get_current_context()

    def typed(*names: str) -> list[str]:
        found = (each for each in line.command.params if each.name in names)
        return [
            word
            for each in found
            if line.get_parameter_source(each.name or "") is _TYPED
            for word in _as_typed(each, given[each.name or ""])
        ]

    text = " ".join([sources.command(), *map(shlex.quote, typed(*_DEPLOYING))])
    url, load, old_side = (shlex.join(typed(*each)) for each in (("url",), ("locustfile", "workers"), ("against",)))
    return Command(text, url, load, old_side, keeps=not given["context_name"])


def _as_typed(option: click.Parameter, value: object) -> list[str]:
    if isinstance(value, bool):
        return [option.opts[0] if value else option.secondary_opts[0]]
    return [word for each in (value if isinstance(value, tuple) else (value,)) for word in (option.opts[0], str(each))]


def kept_cluster_text(cluster: str, inventory: Inventory, report: Report) -> str:
    """For the workload of the worst finding."""
    subjects = [subject for cause in causes_of(report) if cause.is_measured for subject in cause.subjects]
    usable = {str(each.id): each for each in inventory.workloads if each.id.kind in _WITH_PODS}
    workload = next((usable[each] for each in (*subjects, *usable) if each in usable), None)
    kubectl = f"  sim cluster kubectl --stack {cluster} --"
    lines = [f"The cluster {cluster} is kept.", f"{kubectl} get pods -A"]
    if workload:
        name = f"-n {shlex.quote(workload.namespace)} {shlex.quote(f'{workload.id.kind.lower()}/{workload.name}')}"
        lines += [f"{kubectl} logs {name}", f"{kubectl} exec -it {name} -- sh"]
        lines.append(f"  With a new build: repeat with --reuse --image {workload.name}=IMAGE")
    return "\n".join(map(printable, [*lines, f"  sim cluster down --stack {cluster}"]))


def print_report(report: Report, page: Path, *, everything: bool, command: str = "") -> None:
    view = View(text_columns(), everything=everything, command=command)
    if report.notes:
        say(click.unstyle(view.notes(report)))
    echo_text(view.text(report, page))
