"""``sim judge`` for the folders of ``sim run``: judges their histories again, and compares with the record."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import zip_longest
from pathlib import Path

import click
from rich.console import Console

from sim.cli.runs.known_scenarios import known_scenarios
from sim.documented.checks.judging import exit_code, judge_run, same_result
from sim.documented.checks.merging import ShardFolder, check_mergeable, merge
from sim.documented.record import RECORD_FILE, Record, ScenarioResult, plain, read_record
from sim.documented.report.merged import write_merged
from sim.documented.report.terminal import print_record
from sim.documented.report.write import PAGE_FILE
from sim.scenario import Scenario
from sim.scenarios import possible_scenarios
from sim.support.stored_files import TOPOLOGY_FILE, read_text
from sim.support.wording import some
from sim.topology.load import parse_topology
from sim.topology.model import Topology
from sim.verdict import Status

_NAMED = 3


@dataclass(slots=True)
class _Changes:
    """How the new results relate to the recorded ones. ``not_judged`` names scenarios that sim does not have."""

    differences: list[dict[str, str]] = field(default_factory=list)
    rewordings: list[dict[str, str]] = field(default_factory=list)
    not_judged: list[str] = field(default_factory=list)


def judge_scenarios(runs: Sequence[Path], reports: Path | None, *, strict: bool, as_json: bool) -> int:
    """Judges one run or the shards of one, and returns the exit code. With ``reports``, it writes a merged report."""
    recorded = [read_record(run / RECORD_FILE) for run in runs]
    shards = []
    if reports is not None or recorded[0].shard:
        for run, record in zip(runs, recorded, strict=True):
            shards.append(ShardFolder(run, record, read_text(run / TOPOLOGY_FILE)))
        check_mergeable(shards)

    scenarios = known_scenarios()
    judged, changes = [], _Changes()
    for run, record in zip(runs, recorded, strict=True):
        # Without --strict, None leaves the run its own setting.
        again = judge_run(run, scenarios, strict=strict or None, added=_scenarios_of)
        judged.append(again)
        changes.differences += _differences(record, again)
        changes.rewordings += _rewordings(record, again)
        changes.not_judged += _unknown_scenarios(run, record, scenarios)

    if shards:
        recorded_verdict = merge(shards, scenarios).verdict
        judged_shards = [replace(shard, record=record) for shard, record in zip(shards, judged, strict=True)]
        result = _merge_shards(judged_shards, scenarios, reports)
        page = reports / result.run_id / PAGE_FILE if reports else None
    else:
        recorded_verdict, result = recorded[0].verdict, judged[0]
        page = runs[0] / PAGE_FILE if (runs[0] / PAGE_FILE).exists() else None

    if as_json:
        _print_json(result, recorded_verdict, page, changes)
    else:
        _print(result, page, changes)
    return exit_code(result.verdict)


def _scenarios_of(topology: Topology) -> Iterable[Scenario]:
    return possible_scenarios(topology).values()


def _unknown_scenarios(run: Path, record: Record, scenarios: Mapping[str, Scenario]) -> list[str]:
    """Returns the names of the run's scenarios that are neither among these nor defined by its topology."""
    names = [result.name for result in record.scenarios if result.name not in scenarios]
    if not names:
        return []
    of_its_topology = possible_scenarios(parse_topology(read_text(run / TOPOLOGY_FILE), str(run / TOPOLOGY_FILE)))
    return [name for name in names if name not in of_its_topology]


def _merge_shards(shards: Sequence[ShardFolder], scenarios: Mapping[str, Scenario], reports: Path | None) -> Record:
    topology = parse_topology(shards[0].topology, str(shards[0].path / TOPOLOGY_FILE))
    record = merge(shards, {**possible_scenarios(topology), **scenarios})
    return record if reports is None else write_merged(reports, record, shards, topology)


def _print_json(record: Record, recorded_verdict: Status, page: Path | None, changes: _Changes) -> None:
    document = {
        "run_id": record.run_id,
        "verdict": record.verdict,
        "recorded_verdict": recorded_verdict,
        "strict": record.strict,
        "scenarios": plain(record.scenarios),
        "left_out": plain(record.left_out),
        "open": [entry.name for entry in record.entries if entry.is_open],
        "broken_promises": plain(record.broken_promises),
        "differences": changes.differences,
        "reworded": changes.rewordings,
        "as_recorded": changes.not_judged,
    }
    if record.shards:
        document["missing_shards"] = [shard.number for shard in record.missing_shards]
        document["report"] = str(page) if page else None
    click.echo(json.dumps(document, sort_keys=True, indent=2, ensure_ascii=False))


def _print(record: Record, page: Path | None, changes: _Changes) -> None:
    console = Console()
    print_record(console, record, page)
    for change in changes.differences:
        line = f"{change['name']}: recorded {change['recorded']}, now {change['now']} ({change['reason']})"
        console.print(line, markup=False, highlight=False)
    if changes.differences:
        console.print(
            "The verdicts differ from the recorded ones: this version of sim evaluates differently, or files changed."
        )
    if changes.rewordings:
        console.print(_reworded_line([change["name"] for change in changes.rewordings]), markup=False, highlight=False)
    if changes.not_judged:
        click.echo(
            f"As recorded, because sim has no scenario of that name: {some(changes.not_judged, _NAMED)}."
            " Load your own with --scenarios DIR."
        )


def _differences(recorded: Record, again: Record) -> list[dict[str, str]]:
    """Lists the scenarios whose new result differs from the recorded one in more than wording."""
    differences = []
    for before, now in zip(recorded.scenarios, again.scenarios, strict=True):
        if same_result(before, now):
            continue
        reason = "same verdict, other evidence or numbers" if before.verdict is now.verdict else now.reason
        differences.append(
            {"name": now.name, "recorded": before.verdict.value, "now": now.verdict.value, "reason": reason}
        )
    return differences


def _rewordings(recorded: Record, again: Record) -> list[dict[str, str]]:
    """Lists the scenarios whose result differs only in its text, each with the first line that differs.

    A newer sim may word a reason otherwise, but so does an edited history that leads to the same verdict and numbers.
    """
    rewordings = []
    for before, now in zip(recorded.scenarios, again.scenarios, strict=True):
        if not same_result(before, now):
            continue
        for old_line, new_line in zip_longest(_text(before), _text(now), fillvalue=""):
            if old_line != new_line:
                rewordings.append({"name": now.name, "recorded": old_line, "now": new_line})
                break
    return rewordings


def _text(result: ScenarioResult) -> tuple[str, ...]:
    """Returns the lines that follow from the history: the reason and the evidence, without empty ones."""
    return tuple(filter(None, (result.reason, *result.evidence)))


def _reworded_line(names: Sequence[str]) -> str:
    more = f" and {len(names) - _NAMED} more" if len(names) > _NAMED else ""
    return (
        f"Same verdict and numbers, but different wording than recorded: {', '.join(names[:_NAMED])}{more}."
        " This version of sim words them differently, or files changed; --json shows both texts."
    )
