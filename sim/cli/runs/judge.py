"""``sim judge DIR…``: evaluates a finished run again from its files alone, and merges the folders of its shards."""
# ruff: noqa: PLC0415 - the checks of sim run and of sim verify each take a second to load, and a folder needs one

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import click

from sim.cli.loading import loading
from sim.cli.runs.known_scenarios import scenarios_option
from sim.report.folders import find_run
from sim.support.stored_files import HISTORY_FILE

_VERIFICATION_FILE = "verify.json"


@click.command()
@click.argument("directories", metavar="DIR…", nargs=-1, required=True, type=click.Path(path_type=Path))
@scenarios_option
@click.option(
    "--strict",
    is_flag=True,
    help="Also count skipped scenarios, known contradictions, and what these images cannot prove.",
)
@click.option("--json", "as_json", is_flag=True, help="Print one JSON document.")
@click.option("--all", "everything", is_flag=True, help="Print every finding of a verification in full.")
@click.option(
    "--report",
    "reports",
    type=click.Path(path_type=Path, file_okay=False),
    metavar="DIR",
    help="Where the merged report of shards goes.  [default: reports or reports/verify, if there are several]",
)
@click.pass_context
def judge(
    context: click.Context,
    directories: tuple[Path, ...],
    *,
    strict: bool,
    as_json: bool,
    everything: bool,
    reports: Path | None,
) -> None:
    """Re-evaluate the run or verification in DIR from its files. It needs no container engine and changes no file.

    The folders of --shard are merged into one report, in which a missing shard is UNKNOWN.
    """
    runs = [find_run(directory) for directory in directories]
    if len(runs) > 1:
        runs = _without_unfinished(runs)
    if any((run / _VERIFICATION_FILE).is_file() for run in runs):
        with loading():
            from sim.cli.runs.judge_verification import judge_verification, merge_verifications

        if len(directories) == 1 and reports is None:
            context.exit(judge_verification(runs[0], strict=strict, as_json=as_json, everything=everything))
        reports = reports or Path("reports/verify")
        context.exit(merge_verifications(runs, reports, strict=strict, as_json=as_json, everything=everything))

    with loading():
        from sim.cli.runs.judge_scenarios import judge_scenarios

    if len(directories) > 1:
        reports = reports or Path("reports")
    context.exit(judge_scenarios(runs, reports, strict=strict, as_json=as_json))


def _without_unfinished(runs: Sequence[Path]) -> list[Path]:
    """Skips the shards that were killed, which have a history and no results. The others are still merged."""
    unfinished = [run for run in runs if (run / HISTORY_FILE).exists() and not _has_results(run)]
    if len(unfinished) == len(runs):
        return list(runs)
    for run in unfinished:
        click.echo(f"{run} is skipped: its run ended before it wrote its results.", err=True)
    return [run for run in runs if run not in unfinished]


def _has_results(run: Path) -> bool:
    from sim.documented.record import RECORD_FILE

    return (run / RECORD_FILE).exists() or (run / _VERIFICATION_FILE).exists()
