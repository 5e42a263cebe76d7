"""``sim checklist``: the document's checklists for going live, ticked by evidence."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path

import click

from sim.cli import options
from sim.cli.loading import loading
from sim.cli.output_file import write_output
from sim.cli.runs.known_scenarios import known_scenarios
from sim.cli.terminal.spinner import say
from sim.documented.backends.preparing import StackOptions, available_kinds, planner
from sim.documented.comparison.runs import Repeat, run_folders
from sim.documented.record import RECORD_FILE, read_record
from sim.documented.render.documented import documented_images
from sim.documented.report.checklist.boxes import BOXES, ChecklistPhase
from sim.documented.report.checklist.evidence import ChecklistEvidence, State, tick
from sim.documented.report.checklist.text import checklist_text
from sim.documented.report.checklist_page import render_checklist_html
from sim.documented.report.summary import in_memory
from sim.documented.run.expectation import tests_promise
from sim.documented.run.selection import applicable, select
from sim.documented.topology.promises import GivenUp, given_up
from sim.errors import EXIT_PASS, EXIT_PLATFORM_FAILED, EXIT_UNKNOWN, BadInput
from sim.report.printable import printable
from sim.scenario import Scenario
from sim.support.quantities import parse_duration_s
from sim.support.stored_files import TOPOLOGY_FILE
from sim.topology.load import load_topology, read_topology_file
from sim.topology.model import EnvironmentName, Topology
from sim.topology.names import chosen_environment
from sim.topology.plan.model import ServerKind

_ANY_SUBNET = "10.0.0.0/24"
_GOING_LIVE = "production"
_REPORTS = Path("reports")


@click.command()
@click.argument("phase", type=click.Choice([phase.value for phase in ChecklistPhase]), required=False)
@click.option(
    "--reports",
    type=click.Path(path_type=Path, file_okay=False),
    default=_REPORTS,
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
    help="Your manifests: an overlay; repeatable. Without it, their items stay open.",
)
@options.topology_option
@options.environment_option
@options.json_option
@click.option(
    "--html", type=click.Path(path_type=Path, dir_okay=False), metavar="FILE", help="Also write a printable HTML page."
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
    """Fill in the go-live checklists from runs and manifests; all three, or one.

    A run counts if it used this topology and real servers, and is not too old. Manual checks stay open, each with
    a hint on how to do it. The environment is production, unless --env says otherwise.
    Exit code 1: an item is not met. 3: evidence is missing.
    """
    max_age = _max_age(within)
    document = read_topology_file(topology_path)
    topology = document.topology
    now = datetime.now(UTC)
    if not environment and _GOING_LIVE in topology.environments:
        environment = _GOING_LIVE
    plan = planner(document, StackOptions(topology_path, environment), documented_images(topology))(_ANY_SUBNET)
    kinds = {server.kind for server in plan.servers}

    known = known_scenarios(topology)

    def tried(wanted: Sequence[Scenario], where: EnvironmentName, there: set[ServerKind]) -> Sequence[Scenario]:
        try:
            return applicable(wanted, topology, where, there)[0]
        except BadInput:  # the topology lacks what they are about
            return ()

    def scenarios(patterns: Sequence[str]) -> Sequence[Scenario]:
        return tried(select(known, patterns), plan.environment, kinds)

    def promises_given_up(patterns: Sequence[str]) -> Sequence[GivenUp]:
        testing = select(known, patterns)
        return [one for one in given_up(topology) if any(tests_promise(scenario, one.key) for scenario in testing)]

    usual = chosen_environment(topology, "")
    usual_kinds = available_kinds(topology, usual)

    def run_options(wanted: Sequence[Scenario]) -> Sequence[str]:
        """The usual environment may lack what some of them need, such as a binary log."""
        return (
            *(("--env", plan.environment) if len(tried(wanted, usual, usual_kinds)) < len(wanted) else ()),
            *(("--topology", str(topology_path)) if topology_path else ()),
            *(("--report", str(reports)) if reports != _REPORTS else ()),
        )

    with loading():
        from sim.cli.audit import audit_manifests, audit_rendered  # noqa: PLC0415 - loads all of sim verify

    audits = [audit_manifests(manifest, Path.cwd()) for manifest in manifests] or audit_rendered(
        topology_path, environment
    )
    runs = tuple(_runs(reports, topology))
    evidence = ChecklistEvidence(
        runs=runs,
        scenarios=scenarios,
        manifests=audits,
        now=now,
        most_age=max_age,
        run_options=run_options,
        rendered=not manifests,
        given_up=promises_given_up,
    )
    ticked = [tick(box, evidence) for box in BOXES if phase in (None, box.phase)]
    if html is not None:
        write_output(html, render_checklist_html(ticked, topology.name, f"{now:%Y-%m-%d}"))
    if as_json:
        boxes = [
            {"phase": entry.box.phase, "text": entry.box.text, "state": entry.state, "why": entry.why}
            for entry in ticked
        ]
        click.echo(json.dumps({"schema": 1, "boxes": boxes}, indent=2, ensure_ascii=False))
    else:
        click.echo(printable(checklist_text(ticked)), nl=False)
    states = {item.state for item in ticked}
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
            # Earlier releases did not store what a topology extends.
            stored = load_topology(folder / TOPOLOGY_FILE).model_copy(update={"promises": topology.promises})
            known = stored == topology and run.began.tzinfo is not None
        except BadInput as error:
            say(f"skipped: {error.what}")
            continue
        if known and not in_memory(run.record):
            yield run
