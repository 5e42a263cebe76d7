"""``sim init``: writes a first topology, and the project's settings, from a Compose file or from manifests."""

from __future__ import annotations

import json
import os
import shlex
import shutil
from collections.abc import Sequence
from pathlib import Path

import click
from click.core import ParameterSource

from sim import scenarios
from sim.cli.docs import manual_folder
from sim.cli.output_file import write_output
from sim.cli.terminal.spinner import say, spinner
from sim.documented.first_topology.drafting import Drafted, draft_topology
from sim.documented.first_topology.workloads import read_workloads
from sim.errors import BadInput
from sim.manifests.compose.part import PlatformPart
from sim.manifests.compose.reading import compose_files, read_compose
from sim.manifests.read.chart_options import ChartOptions
from sim.manifests.units.finding import Unit, chosen, find_units, has_manifests
from sim.support.gated_output import unredacted
from sim.support.settings import project
from sim.support.wrapping import wrapped
from sim.topology.load import parse_topology

_STANDARD_OUTPUT = Path("-")
_LISTED = 5
_EXAMPLES = {"shop": "sim verify --build", "laravel": "sim up", "scenarios": "pytest"}
"""Each with the command to try first."""
_NOT_COPIED = frozenset({"reports", "__pycache__", ".pytest_cache"})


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
@click.option(
    "--example", type=click.Choice(_EXAMPLES), help="Instead, copy that example into a new folder of its name."
)
def init(*, paths: tuple[Path, ...], values: tuple[Path, ...], output: Path, force: bool, example: str | None) -> None:
    """Write a first topology from Compose files, or from manifests, kustomizations and Helm charts.

    PATH is this folder by default. A comment marks each guess, and no password is copied. A folder without project
    settings also gets a sim.toml, so that a bare sim up starts the result.
    """
    if example:
        _copy_example(example)
        return
    paths = paths or (Path(),)
    if output != _STANDARD_OUTPUT and output.exists() and not force:
        raise BadInput(f"{output} exists.", next_step="another file with --output, or --force")
    files = [compose_files(path) for path in paths]
    if any(files) and (not all(files) or values):
        raise BadInput("sim init reads either Compose files or manifests, not both.", next_step="name only one of them")
    composed = [file for own in files for file in own]
    with spinner("reading"):
        units = _units(paths, values, has_compose=bool(composed))
        parts = read_compose(composed) if composed else _from_manifests(units[0])
    origin = ", ".join(path.resolve().name for path in composed or paths)
    drafted = draft_topology(parts, origin, output.absolute().parent)
    if (
        not drafted.services
        and not drafted.servers
        and output != _STANDARD_OUTPUT
        and any(unit.manifests.failures for unit in units)
    ):
        click.echo(wrapped(f"No topology was written: {origin} has no workload that sim can read.", "", "  "))
        _remember(None, paths, units)
        return
    if not drafted.services and not drafted.servers:
        raise BadInput(
            f"{', '.join(map(str, paths))}: no service and no server was found.",
            evidence="; ".join(drafted.left_out),
            next_step="name a Compose file, or manifests with Deployments",
        )
    with unredacted():  # the draft has passed the gate value by value; it needs the names of users and databases
        if output == _STANDARD_OUTPUT:
            click.echo(drafted.text, nl=False)
        else:
            write_output(output, drafted.text)
    parse_topology(drafted.text, str(output))  # after writing: what the team's files got wrong can be corrected there
    if output != _STANDARD_OUTPUT:
        _print_summary(drafted, output, _remember(output, paths, units, applies=not composed))


def _copy_example(name: str) -> None:
    line = click.get_current_context()
    if any(
        line.get_parameter_source(option) is ParameterSource.COMMANDLINE for option in line.params.keys() - {"example"}
    ):
        raise BadInput("--example takes no PATH and no other option.", next_step=f"sim init --example {name}")
    is_of_scenarios = name == "scenarios"
    source = Path(scenarios.__path__[0], "examples") if is_of_scenarios else manual_folder() / "docs/examples" / name
    copy = Path(name)
    files = [file.relative_to(source) for file in source.rglob("*") if file.is_file()]
    try:
        copy.mkdir()
        for file in (file for file in files if _NOT_COPIED.isdisjoint(file.parts)):
            (copy / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(source / file, copy / file)  # without its mode: an installation may be read-only
    except FileExistsError as error:
        raise BadInput(f"{copy} exists.", next_step="run this in another folder") from error
    except OSError as error:
        raise BadInput(f"{copy} cannot be written ({error.strerror}).", next_step="try another folder") from error
    click.echo(f"{copy}/ is a copy of the example.\nNext: cd {copy} && {_EXAMPLES[name]}")


def _units(paths: Sequence[Path], values: tuple[Path, ...], *, has_compose: bool) -> list[Unit]:
    """The one to draft from first. Beside a Compose file there may be none."""
    if has_compose and not (len(paths) == 1 and paths[0].is_dir() and has_manifests(paths[0])):
        return []
    units = chosen(find_units(paths, ChartOptions(values), "", Path.cwd()), ())
    if len(units) > 1 and not has_compose:
        say(wrapped(f"{len(units)} units; the topology is drafted from {units[0].name}", "", "  "))
    return units


def _from_manifests(unit: Unit) -> list[PlatformPart]:
    unread = unit.manifests.unread
    for problem in unread[:_LISTED]:
        say(wrapped(f"not read: {problem.location.relative_to(unit.base)}: {problem.message}", "", "  "))
    if len(unread) > _LISTED:
        say(f"and {len(unread) - _LISTED} more, which sim verify lists")
    return read_workloads(unit.inventory)


def _remember(topology: Path | None, paths: Sequence[Path], units: Sequence[Unit], *, applies: bool = False) -> bool:
    """Write ``sim.toml`` unless the project has settings. Returns whether a bare command then reads ``topology``."""
    present = project.find_project()
    if present.file is not None or Path(project.FILE).exists():
        return (
            present.topology is not None and topology is not None and present.topology.resolve() == topology.resolve()
        )
    settings = {
        "topology": topology and os.path.relpath(topology),
        "verify": [os.path.relpath(path) for path in paths if units],
    }
    lines = [f"{key} = {json.dumps(value, ensure_ascii=False)}\n" for key, value in settings.items() if value]
    if units and topology and not applies:
        lines += [
            "# The topology is that of the Compose file, so sim verify does not compare the manifests with it.\n",
            "compare = false\n",
        ]
    if len(units) > 1:
        lines += ["# sim verify checks these, and its live steps run on the first.\n", "units = [\n"]
        lines += [*(f"  {json.dumps(unit.name, ensure_ascii=False)},\n" for unit in units), "]\n"]
    write_output(Path(project.FILE), "".join(lines))
    with_units = f", with {len(units)} units" if len(units) > 1 else ""
    click.echo(f"{project.FILE}: the project's settings{with_units}")
    return True


def _print_summary(drafted: Drafted, output: Path, remembered: bool) -> None:
    click.echo(f"{output}: {drafted.guesses} guesses to check, each in a comment")
    rows = [("Services", ", ".join(drafted.services) or "none"), ("Servers", ", ".join(drafted.servers) or "none")]
    for title, text in (*rows, *(("Skipped", note) for note in drafted.left_out)):
        click.echo(wrapped(text, f"{title:<13}", " " * 13))
    named = "" if remembered else f" --topology {shlex.quote(str(output))}"
    one = next((key for key in drafted.services if key != "gateway"), "")
    if one:
        click.echo(f"Try one      sim up{named} --only {one}")
    click.echo(f"Start all    sim up{named}")
