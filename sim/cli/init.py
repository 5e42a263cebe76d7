"""``sim init``: writes a first topology, and the project's settings, from a Compose file or from manifests."""

from __future__ import annotations

import json
import os
import shlex
from collections.abc import Sequence
from pathlib import Path

import click

from sim.cli.output_file import write_output
from sim.cli.spinner import say, spinner
from sim.errors import BadInput
from sim.manifests.discover.inventory import discover
from sim.manifests.first_topology.compose import compose_file, read_compose
from sim.manifests.first_topology.drafting import Drafted, draft_topology
from sim.manifests.first_topology.part import Part
from sim.manifests.first_topology.workloads import read_workloads
from sim.manifests.read.charts import ChartOptions
from sim.manifests.units.finding import chosen, find_units
from sim.result import Place
from sim.support import project
from sim.support.wrapping import wrapped
from sim.topology.load import parse_topology
from sim.topology.object_id import ObjectId

_STANDARD_OUTPUT = Path("-")


@click.command()
@click.argument("paths", metavar="[PATH]...", nargs=-1, type=click.Path(path_type=Path, exists=True))
@click.option(
    "-f", "--values", multiple=True, type=click.Path(path_type=Path), metavar="FILE", help="Values for Helm charts."
)
@click.option(
    "-o",
    "--output",
    type=click.Path(path_type=Path, dir_okay=False, allow_dash=True),
    default="topology.yaml",
    show_default=True,
    metavar="FILE",
    help="Where the topology goes; - prints it.",
)
@click.option("--force", is_flag=True, help="Replace that file if it exists.")
def init(*, paths: tuple[Path, ...], values: tuple[Path, ...], output: Path, force: bool) -> None:
    """Write a first topology from Compose files, or from manifests, kustomizations and Helm charts.

    PATH is this folder by default. A comment marks each guess, and no password is copied. A folder without project
    settings also gets a sim.toml, so that a bare sim up starts the result.
    """
    paths = paths or (Path(),)
    if output != _STANDARD_OUTPUT and output.exists() and not force:
        raise BadInput(f"{output} exists.", next_step="another file with --output, or --force")
    files = [compose_file(path) for path in paths]
    if any(files) and (not all(files) or values):
        raise BadInput("Compose files and manifests are two descriptions.", next_step="name only one of them")
    composed = [file for file in files if file]
    with spinner("reading"):
        parts = read_compose(composed) if composed else _from_manifests(paths, values)
    origin = ", ".join(path.resolve().name for path in composed or paths)
    drafted = draft_topology(parts, origin, output.absolute().parent)
    if not drafted.services and not drafted.servers:
        raise BadInput(
            f"{', '.join(map(str, paths))}: no service and no server was found.",
            evidence="; ".join(drafted.left_out),
            next_step="name a Compose file, or manifests with Deployments",
        )
    if output == _STANDARD_OUTPUT:
        click.echo(drafted.text, nl=False)
    else:
        write_output(output, drafted.text)
    parse_topology(drafted.text, str(output))  # after writing: what the team's files got wrong can be corrected there
    if output != _STANDARD_OUTPUT:
        _print_summary(drafted, output, _remember(output, () if composed else paths))


def _from_manifests(paths: Sequence[Path], values: tuple[Path, ...]) -> list[Part]:
    found = chosen(find_units(paths, ChartOptions(values), "", Path.cwd()), ())[0].manifests
    for unread in found.unread:
        say(wrapped(f"not read: {unread.location.relative_to(Path.cwd())}: {unread.message}", "", "  "))

    def locate(known: ObjectId, path: tuple[str | int, ...]) -> Place:
        location = found.locate(known, *path)
        return Place(str(location.file), location.line)

    return read_workloads(discover(found.objects, locate))


def _remember(topology: Path, manifests: Sequence[Path]) -> bool:
    """Write ``sim.toml`` unless the project has settings. Returns whether a bare command then reads ``topology``."""
    present = project.find_project()
    if present.file is not None or Path(project.FILE).exists():
        return present.topology is not None and present.topology.resolve() == topology.resolve()
    settings = {"topology": os.path.relpath(topology), "verify": [os.path.relpath(path) for path in manifests]}
    lines = [f"{key} = {json.dumps(value, ensure_ascii=False)}\n" for key, value in settings.items() if value]
    write_output(Path(project.FILE), "".join(lines))
    click.echo(f"{project.FILE}: the project's settings")
    return True


def _print_summary(drafted: Drafted, output: Path, remembered: bool) -> None:
    click.echo(f"{output}: {drafted.guesses} guesses to check, each in a comment")
    rows = [("Services", ", ".join(drafted.services) or "none"), ("Servers", ", ".join(drafted.servers) or "none")]
    for title, text in (*rows, *(("Left out", note) for note in drafted.left_out)):
        click.echo(wrapped(text, f"{title:<13}", " " * 13))
    named = "" if remembered else f" --topology {shlex.quote(str(output))}"
    one = next((key for key in drafted.services if key != "gateway"), "")
    if one:
        click.echo(f"Try one      sim up{named} --only {one}")
    click.echo(f"Start all    sim up{named}")
