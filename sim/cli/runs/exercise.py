"""``sim drill --exercise``: briefs the trainee, shows the pages, takes requests for help, and writes the debrief."""

from __future__ import annotations

import os
import secrets
import select
import signal
import sys
import time
from collections import deque
from contextlib import ExitStack
from datetime import UTC, datetime
from pathlib import Path

import click
import msgspec

from sim.cli.terminal.spinner import say, spinner
from sim.clock import SystemClock
from sim.errors import BadInput, RigError
from sim.exercises.casting import Cast, draw
from sim.exercises.customers import Crowd
from sim.exercises.debrief import clock_text, debrief, summary
from sim.exercises.incident import known_incidents
from sim.exercises.record import Entry, ExerciseRecord, Kind
from sim.exercises.session import Request, Session
from sim.exercises.site import Site
from sim.report.folders import new_run_directory, point_latest
from sim.report.printable import one_line
from sim.report.runbook_files import as_html, as_markdown
from sim.stacks.inventory import meant_manifests, resolve_stack_id
from sim.stacks.saved import exercise, freshness
from sim.stacks.saved.checkpoints import take_notes
from sim.support.gated_output import write_gated
from sim.support.settings.project import find_project
from sim.support.wrapping import wrapped

_DEFAULT_LIMIT_S = 3600.0
_HEARTBEAT_S = 300.0
_REQUESTS = {"hint": Request.HINT, "give up": Request.GIVE_UP}
_HOW_TO_ASK = "Type hint or give up here, and press Enter."


class _Terminal:
    """Implements :class:`sim.exercises.session.Trainee`. Its input may be a pipe, or end."""

    def __init__(self) -> None:
        self._typed: deque[str] = deque()
        self._has_input = True

    def tell(self, entry: Entry) -> None:
        mark = f"{clock_text(entry.at_s):>5} {'' if entry.kind is Kind.END else entry.kind.upper():<9}"
        text = wrapped(one_line(entry.text), mark, " " * len(mark))
        click.echo(click.style(text, fg="red", bold=True) if entry.kind is Kind.PAGE else text)

    def request(self, timeout_s: float) -> Request | None:
        if not self._typed:
            self._read(timeout_s)
        if not self._typed:
            return None
        if (request := _REQUESTS.get(self._typed.popleft())) is None:
            say(f"Repair it from another terminal. {_HOW_TO_ASK}")
        return request

    def _read(self, timeout_s: float) -> None:
        if not self._has_input:
            time.sleep(timeout_s)
        elif select.select([sys.stdin], [], [], timeout_s)[0]:
            typed = os.read(sys.stdin.fileno(), 4096).decode(errors="replace")
            self._has_input = bool(typed)
            self._typed += filter(None, (" ".join(line.lower().split()) for line in typed.splitlines()))


def run_exercise(
    stack: str | None, name: str | None, *, limit_s: float | None, seed: int | None, reports: Path, yes: bool
) -> int:
    """Returns the exit code."""
    incidents, site = known_incidents(), _site_of(stack)
    seed = secrets.randbelow(2**31) if seed is None else seed
    cast = draw(incidents, site.targets(), site.environment, name=name, seed=seed)
    if exercise.is_under_way(site.stack_id):
        raise BadInput(f"An exercise is under way on stack {site.stack_id}.", next_step="wait for it")
    if not yes:
        _ask(site.stack_id)
    folder = new_run_directory(reports / "exercises", datetime.now(UTC))
    try:
        with ExitStack() as lent:
            record = _train(site, cast, lent, seed=seed, limit_s=limit_s or _DEFAULT_LIMIT_S)
            _write_debrief(record, folder)
    finally:
        if not any(folder.iterdir()):
            folder.rmdir()
        for note in take_notes(site.stack_id):
            say(wrapped(note, "note: ", "  "))
    if unreturned := freshness.unreturned_data(site.stack_id):
        raise RigError(unreturned)
    say(f"Stack {site.stack_id} has its data back.")
    return record.exit_code


def _site_of(stack: str | None) -> Site:
    # ruff: noqa: PLC0415 - each kind of stack needs nothing of the other
    if own := meant_manifests(stack):
        from sim.cli.verify.plan import project_of
        from sim.develop.saved import load_deployment
        from sim.exercises.manifests import ManifestSite

        sources = load_deployment(own).sources
        return ManifestSite(own, project_of(sources.base / sources.folder) if sources else find_project())
    from sim.exercises.documented import DocumentedSite

    return DocumentedSite(resolve_stack_id(stack))


def _ask(stack_id: str) -> None:
    what = f"An exercise breaks stack {stack_id}. Afterwards its servers restart, with the data that they have now."
    if not sys.stdin.isatty():
        raise BadInput(f"{what} There is no terminal to confirm that.", next_step="add --yes")
    if not click.confirm(wrapped(f"{what} Continue?", "", "")):
        raise BadInput("Nothing was changed.")


def _train(site: Site, cast: Cast, lent: ExitStack, *, seed: int, limit_s: float) -> ExerciseRecord:
    """The stack gets its data back when ``lent`` is closed."""
    giving_back = lent.enter_context(ExitStack())
    with spinner(f"setting the data of stack {site.stack_id} aside, and letting customers in"):
        customers = lent.enter_context(site.lent())
    lent.enter_context(exercise.under_way(site.stack_id))
    lent.callback(_begin_return, site.stack_id, giving_back)
    _brief(site, seed)
    clock = SystemClock()
    crowd = Crowd(customers, site.queued, clock)
    with spinner("the exercise goes on", _HEARTBEAT_S) as shown:
        shown.stop()  # it would overwrite what the trainee types
        return Session(site=site, cast=cast, crowd=crowd, trainee=_Terminal(), clock=clock).run(
            seed=seed, limit_s=limit_s
        )


def _begin_return(stack_id: str, until_done: ExitStack) -> None:
    """A second Ctrl-C would leave the stack stopped, and without its data."""
    until_done.callback(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.SIG_IGN))
    until_done.enter_context(spinner(f"returning the data of stack {stack_id}"))


def _brief(site: Site, seed: int) -> None:
    click.echo(f"Exercise on stack {site.stack_id}, seed {seed}. You are on call, and customers order.")
    for difference in site.differences:
        click.echo(wrapped(difference, "", ""))
    click.echo(f"Work in another terminal, after: export SIM_STACK={site.stack_id}")
    click.echo("\n".join(f"  {tool}" for tool in (*site.tools, "the live page         is  sim dashboard")))
    click.echo(f"{_HOW_TO_ASK}\n")


def _write_debrief(record: ExerciseRecord, folder: Path) -> None:
    title, sections = f"Debrief: {record.title}", debrief(record)
    write_gated(folder / "exercise.json", msgspec.json.format(msgspec.json.encode(record)).decode())
    write_gated(folder / "debrief.md", as_markdown(title, sections))
    write_gated(folder / "debrief.html", as_html(title, sections, has_report=False))
    point_latest(folder.parent, folder)
    for section in summary(record):
        click.echo(f"\n{click.style(section.title, bold=True)}")
        for line in section.lines:
            click.echo(wrapped(one_line(line), "  ", "  "))
    click.echo(f"\nDebrief: {folder / 'debrief.html'}")
