"""``sim checklist``: the document's checklists for going live, ticked by evidence."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path

import click

from sim.backends.preparing import StackOptions, planner, read_topology_file
from sim.checks.comparison.runs import Repeat, run_folders
from sim.cli import options
from sim.cli.audit import audit_rendered
from sim.cli.known_scenarios import known_scenarios
from sim.cli.output_file import write_output
from sim.cli.spinner import say
from sim.errors import EXIT_PASS, EXIT_PLATFORM_FAILED, EXIT_UNKNOWN, BadInput
from sim.manifests.audit.audit import audit_manifests
from sim.manifests.render.documented import documented_images
from sim.record import RECORD_FILE, TOPOLOGY_FILE, read_record
from sim.report.checklist.boxes import BOXES, Phase
from sim.report.checklist.evidence import Evidence, State, tick
from sim.report.checklist.text import checklist_text
from sim.report.checklist_page import render_checklist_html
from sim.report.printable import printable
from sim.run.selection import applicable, select
from sim.scenario import Scenario
from sim.topology.load import load_topology
from sim.topology.model import EnvironmentName, Topology
from sim.topology.quantities import parse_duration_s

_ANY_SUBNET = "10.0.0.0/24"
_GOING_LIVE = "production"


@click.command()
@click.argument("phase", type=click.Choice([phase.value for phase in Phase]), required=False)
@click.option(
    "--reports",
    type=click.Path(path_type=Path, file_okay=False),
    default=Path("reports"),
    show_default=True,
    metavar="DIR",
    help="The folder of the runs.",
)
@click.option(
    "--within",
    default="7d",
    show_default=True,
    metavar="TIME",
    help="Ignore runs that are older.",
)
@click.option(
    "--manifests",
    type=click.Path(path_type=Path),
    multiple=True,
    metavar="DIR",
    help="Yours, instead of those that sim renders: an overlay; repeatable.",
)
@options.topology_option
@options.environment_option
@options.json_option
@click.option(
    "--html", type=click.Path(path_type=Path, dir_okay=False), metavar="FILE", help="Write a page to print, too."
)
def checklist(
    *,
    phase: str | None,
    reports: Path,
    within: str,
    manifests: tuple[Path, ...],
    topology_path: Path | None,
    environment: EnvironmentName,
    as_json: bool,
    html: Path | None,
) -> int:
    """Tick the document's checklists by what runs and manifests show; all three, or one.

    A run counts if it was of this topology, on real servers, and is not too old. What only people can know stays open
    for them, with a way to find out. Manifests are those of production, unless --env says otherwise.
    Exit code 1: an item is not met. 3: evidence is missing.
    """
    document = read_topology_file(topology_path)
    topology, now = document.topology, datetime.now(UTC)
    if not environment and _GOING_LIVE in topology.environments:
        environment = _GOING_LIVE
    plan = planner(document, StackOptions(topology_path, environment), documented_images(topology))(_ANY_SUBNET)
    kinds = {server.kind for server in plan.servers}

    known = known_scenarios(topology)

    def scenarios(patterns: Sequence[str]) -> Sequence[Scenario]:
        try:
            return applicable(select(known, patterns), topology, plan.environment, kinds)[0]
        except BadInput:  # the topology lacks what they are about
            return ()

    audits = [audit_manifests(each, Path.cwd()) for each in manifests] or audit_rendered(topology_path, environment)
    evidence = Evidence(tuple(_runs(reports, topology)), scenarios, audits, now, _max_age(within))
    ticked = [tick(box, evidence) for box in BOXES if phase in (None, box.phase)]
    if html is not None:
        write_output(html, render_checklist_html(ticked, topology.name, f"{now:%Y-%m-%d}"))
    if as_json:
        boxes = [{"phase": e.box.phase, "text": e.box.text, "state": e.state, "why": e.why} for e in ticked]
        click.echo(json.dumps({"schema": 1, "boxes": boxes}, indent=2, ensure_ascii=False))
    else:
        click.echo(printable(checklist_text(ticked)), nl=False)
    states = {each.state for each in ticked}
    return EXIT_PLATFORM_FAILED if State.BROKEN in states else EXIT_UNKNOWN if State.OPEN in states else EXIT_PASS


def _max_age(text: str) -> timedelta:
    try:
        return timedelta(seconds=parse_duration_s(text))
    except (ValueError, OverflowError) as error:
        raise BadInput(f"--within {text}: {error}.", next_step="--within 12h, 7d or 2w") from error


def _runs(reports: Path, topology: Topology) -> Iterator[Repeat]:
    """The runs that are evidence for this topology."""
    for folder in sorted(run_folders(reports)) if reports.is_dir() else ():
        try:
            run = Repeat(folder, read_record(folder / RECORD_FILE))
            known = load_topology(folder / TOPOLOGY_FILE) == topology and run.began.tzinfo is not None
        except BadInput as error:
            say(f"left out: {error.what}")
            continue
        if known and run.record.runtime != "fake":
            yield run
