"""``sim judge DIR…``: evaluates a finished run again from its files alone, and merges the folders of its shards."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import zip_longest
from pathlib import Path

import click
from rich.console import Console

from sim.cli.runs.known_scenarios import known_scenarios, scenarios_option
from sim.documented.checks.judging import exit_code, judge_run, same_result
from sim.documented.checks.merging import ShardFolder, check_mergeable, merge
from sim.documented.record import RECORD_FILE, Record, ScenarioResult, plain, read_record
from sim.documented.report.merged import write_merged
from sim.documented.report.terminal import print_record
from sim.documented.report.write import PAGE_FILE
from sim.report.folders import find_run
from sim.scenario import Scenario
from sim.scenarios import scenarios_for
from sim.support.stored_files import HISTORY_FILE, TOPOLOGY_FILE, read_text
from sim.support.wording import some
from sim.topology.load import parse_topology

_NAMED = 3
_OF_A_VERIFICATION = "verify.json"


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
    if any((run / _OF_A_VERIFICATION).is_file() for run in runs):
        from sim.cli.runs.judge_verification import judge_verification, merge_verifications  # noqa: PLC0415 - slow to load

        if len(directories) == 1 and reports is None:
            context.exit(judge_verification(runs[0], strict=strict, as_json=as_json, everything=everything))
        reports = reports or Path("reports/verify")
        context.exit(merge_verifications(runs, reports, strict=strict, as_json=as_json, everything=everything))
    if len(directories) > 1:
        reports = reports or Path("reports")
    recorded = [read_record(run / RECORD_FILE) for run in runs]
    shards = []
    if reports is not None or recorded[0].shard:
        shards = [
            ShardFolder(run, record, read_text(run / TOPOLOGY_FILE)) for run, record in zip(runs, recorded, strict=True)
        ]
        check_mergeable(shards)
    known = known_scenarios()
    judged = [
        judge_run(run, known, strict=True if strict else None, added=lambda topology: scenarios_for(topology).values())
        for run in runs
    ]
    changes = [change for pair in zip(recorded, judged, strict=True) for change in differences(*pair)]
    reworded = [entry for pair in zip(recorded, judged, strict=True) for entry in rewordings(*pair)]
    not_judged = [name for run, record in zip(runs, recorded, strict=True) for name in _unknown_in(run, record, known)]
    again, before = judged[0], recorded[0].verdict
    page = runs[0] / PAGE_FILE if (runs[0] / PAGE_FILE).exists() else None
    if shards:
        before = merge(shards, known).verdict
        again = _merge_shards(
            [replace(shard, record=record) for shard, record in zip(shards, judged, strict=True)], known, reports
        )
        page = reports and reports / again.run_id / PAGE_FILE
    if as_json:
        document = {
            "run_id": again.run_id,
            "verdict": again.verdict,
            "recorded_verdict": before,
            "strict": again.strict,
            "scenarios": plain(again.scenarios),
            "left_out": plain(again.left_out),
            "open": [entry.name for entry in again.entries if entry.is_open],
            "broken_promises": plain(again.broken_promises),
            "differences": changes,
            "reworded": reworded,
            "as_recorded": not_judged,
        }
        if again.shards:
            document |= {
                "missing_shards": [shard.number for shard in again.missing_shards],
                "report": page and str(page),
            }
        click.echo(json.dumps(document, sort_keys=True, indent=2, ensure_ascii=False))
    else:
        _print(again, page, changes, reworded)
        if not_judged:
            click.echo(
                f"As recorded, because sim has no scenario of that name: {some(not_judged, _NAMED)}."
                " Load your own with --scenarios DIR."
            )
    context.exit(exit_code(again.verdict))


def _unknown_in(run: Path, record: Record, known: Mapping[str, Scenario]) -> list[str]:
    """The run's scenarios that are neither known nor defined by its topology."""
    names = [result.name for result in record.scenarios if result.name not in known]
    if not names:
        return []
    of_its_topology = scenarios_for(parse_topology(read_text(run / TOPOLOGY_FILE), str(run / TOPOLOGY_FILE)))
    return [name for name in names if name not in of_its_topology]


def _without_unfinished(runs: Sequence[Path]) -> list[Path]:
    """A shard that was killed leaves a history without a record. It is missing, and the others are still merged."""
    unfinished = [run for run in runs if (run / HISTORY_FILE).exists() and not _has_results(run)]
    if len(unfinished) == len(runs):
        return list(runs)
    for run in unfinished:
        click.echo(f"{run} is skipped: its run ended before it wrote its results.", err=True)
    return [run for run in runs if run not in unfinished]


def _has_results(run: Path) -> bool:
    return (run / RECORD_FILE).exists() or (run / _OF_A_VERIFICATION).exists()


def _merge_shards(shards: Sequence[ShardFolder], known: Mapping[str, Scenario], reports: Path | None) -> Record:
    topology = parse_topology(shards[0].topology, str(shards[0].path / TOPOLOGY_FILE))
    record = merge(shards, {**scenarios_for(topology), **known})
    return record if reports is None else write_merged(reports, record, shards, topology)


def _print(
    record: Record, page: Path | None, changes: Sequence[Mapping[str, str]], reworded: Sequence[Mapping[str, str]]
) -> None:
    console = Console()
    print_record(console, record, page)
    for change in changes:
        console.print(
            f"{change['name']}: recorded {change['recorded']}, now {change['now']} ({change['reason']})",
            markup=False,
            highlight=False,
        )
    if changes:
        console.print(
            "The verdicts differ from the recorded ones: this version of sim evaluates differently, or files changed."
        )
    if reworded:
        console.print(_reworded_line([entry["name"] for entry in reworded]), markup=False, highlight=False)


def differences(recorded: Record, again: Record) -> list[dict[str, str]]:
    """The scenarios whose new result differs from the recorded one in more than wording."""
    return [
        {
            "name": now.name,
            "recorded": before.verdict.value,
            "now": now.verdict.value,
            "reason": "same verdict, other evidence or numbers" if before.verdict is now.verdict else now.reason,
        }
        for before, now in zip(recorded.scenarios, again.scenarios, strict=True)
        if not same_result(before, now)
    ]


def rewordings(recorded: Record, again: Record) -> list[dict[str, str]]:
    """The scenarios whose result differs only in its text, each with the first line that differs.

    A newer sim may word a reason otherwise, but so does an edited history that leads to the same verdict and numbers.
    """
    changes = []
    for before, now in zip(recorded.scenarios, again.scenarios, strict=True):
        if same_result(before, now) and _text(before) != _text(now):
            lines = zip_longest(_text(before), _text(now), fillvalue="")
            changes.append(next({"name": now.name, "recorded": old, "now": new} for old, new in lines if old != new))
    return changes


def _text(result: ScenarioResult) -> tuple[str, ...]:
    """What follows from the history, without empty lines. The claim and its source do not."""
    return tuple(filter(None, (result.reason, *result.evidence)))


def _reworded_line(names: Sequence[str]) -> str:
    more = f" and {len(names) - _NAMED} more" if len(names) > _NAMED else ""
    return (
        f"Same verdict and numbers, but different wording than recorded: {', '.join(names[:_NAMED])}{more}."
        " This version of sim words them differently, or files changed; --json shows both texts."
    )
