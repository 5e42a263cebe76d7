"""``python -m tests.recordings add|pin|durations``, which ``nox -s record`` and ``nox -s durations`` run."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

import click

from sim.documented.record import RECORD_FILE, read_record
from sim.documented.run.durations import MEASURED_FILE, Measured
from sim.errors import BadInput
from sim.report.folders import find_run
from sim.scenarios import SCENARIOS
from tests.recordings.archive import RECORDINGS, SUFFIX, read_archive, read_run, recorded_names, write_archive
from tests.recordings.durations import measured_in, update_table
from tests.recordings.pins import pins_of
from tests.recordings.scrubbing import leaks_in, scrubbed


@click.group()
@click.option("--into", type=click.Path(path_type=Path, file_okay=False, exists=True), default=RECORDINGS)
@click.pass_context
def main(context: click.Context, into: Path) -> None:
    """Writes the recordings and their pins. Read the difference of the pins before you commit it."""
    context.obj = into


@main.command()
@click.argument("runs", metavar="[NAME=]FOLDER…", nargs=-1, required=True)
@click.pass_obj
def add(recordings: Path, runs: Sequence[str]) -> None:
    """Record the folders of sim run or sim verify, by default under their own names."""
    for run in runs:
        given_name, _, path = run.rpartition("=")
        _add(recordings, given_name or Path(path).name, Path(path))


@main.command()
@click.pass_obj
def pin(recordings: Path) -> None:
    """Pin what today's checks make of the recordings that are there."""
    for name in recorded_names(recordings):
        pins = pins_of(read_archive(recordings / f"{name}{SUFFIX}"))
        (recordings / f"{name}.txt").write_text(pins, encoding="utf-8")


@main.command()
@click.argument("folders", metavar="FOLDER…", nargs=-1, required=True, type=click.Path(path_type=Path))
@click.option("--table", type=click.Path(path_type=Path, dir_okay=False, exists=True), default=MEASURED_FILE)
def durations(folders: Sequence[Path], table: Path) -> None:
    """Update the scenarios' measured durations from folders of sim run. The last measurement counts."""
    measured: dict[str, Measured] = {}
    for folder in folders:
        try:
            found = measured_in(read_record(find_run(folder) / RECORD_FILE))
        except BadInput as error:
            raise click.UsageError(str(error)) from error
        if not found:
            raise click.UsageError(f"{folder} has no usable duration. Give a finished run that passed on real servers.")
        measured |= found
    rows = update_table(table, measured)
    click.echo(f"{len(measured)} updated; {rows} of {len(SCENARIOS)} scenarios have a measured duration")


def _add(recordings: Path, name: str, folder: Path) -> None:
    if not re.fullmatch(r"[a-z][a-z0-9-]*", name) or name == "latest":
        raise click.UsageError(f"{name!r} is no name for a recording. Try: main-job-busy={folder}")
    original = read_run(folder)
    try:
        pins = pins_of(original)
    except BadInput as error:
        raise click.UsageError(f"{folder} is not the folder of a finished run: {error.what}") from error
    files = {file: scrubbed(text) for file, text in original.items()}
    if leaks := [f"{leak} in {file}" for file, text in files.items() for leak in leaks_in(text)]:
        raise click.ClickException(f"{folder} is not recorded, because it has {', '.join(leaks)}.")
    scrubbed_pins = pins_of(files)
    if sorted(scrubbed_pins.splitlines()) != sorted(scrubbed(pins).splitlines()):
        raise click.ClickException(f"{folder} is not recorded: without this machine's paths it is judged differently.")
    archive = recordings / f"{name}{SUFFIX}"
    write_archive(archive, files)
    (recordings / f"{name}.txt").write_text(scrubbed_pins, encoding="utf-8")
    click.echo(f"{name}: {pins.splitlines()[0].removeprefix('# ')}, {archive.stat().st_size / 1024:.0f} KiB")


if __name__ == "__main__":
    main()
