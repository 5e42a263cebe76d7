"""``sim judge`` for a folder of ``sim verify``, or those of its shards."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime
from pathlib import Path

import click

from sim.cli.verify.output import print_report
from sim.documented.checks.judging import exit_code
from sim.errors import EXIT_INTERRUPTED, BadInput, RigError
from sim.report.folders import new_run_directory, point_latest
from sim.report.printable import one_line
from sim.result import Result
from sim.verdict import Status
from sim.verify.report.formats.document import JSON_FILE, render_json, stored_steps
from sim.verify.report.write import PAGE_FILE, write_report
from sim.verify.saved.folder import judge_folder
from sim.verify.saved.merging import merge_folders
from sim.verify.saved.writing import save


def judge_verification(folder: Path, *, strict: bool, as_json: bool, everything: bool = False) -> int:
    """Judges the folder again, prints the report and what differs from the recorded one. Returns the exit code."""
    report = judge_folder(folder, strict=strict)
    recorded = [result for run in stored_steps(folder / JSON_FILE) for result in run.results]
    changes = differences(recorded, report.results)
    if report.shards and not report.shards.is_merged:  # a pattern that matches only one folder must not pass
        report = merge_folders([folder], strict=strict).report()
    if as_json:
        verdict = json.loads((folder / JSON_FILE).read_bytes()).get("verdict")
        document = json.loads(render_json(report, folder)) | {"recorded_verdict": verdict, "differences": changes}
        click.echo(json.dumps(document, indent=2, ensure_ascii=False))
    else:
        print_report(report, folder / PAGE_FILE, everything=everything)
        for change in changes:
            click.echo(one_line(f"{change['name']}: recorded {change['recorded']}, now {change['now']}"))
        if changes:
            click.echo(
                "The results differ from the recorded ones: this version of sim evaluates differently, or "
                "files changed."
            )
    return EXIT_INTERRUPTED if report.interrupted else exit_code(report.status)


def merge_verifications(
    folders: Sequence[Path], reports: Path, *, strict: bool, as_json: bool, everything: bool
) -> int:
    """Writes one report of these shards into a new folder of ``reports``, and prints it. Returns the exit code."""
    for folder in folders:
        if not (folder / JSON_FILE).is_file():
            raise BadInput(f"{folder} is no verification, so it cannot be merged with one.", next_step="leave it out")
    merged = merge_folders(folders, strict=strict)
    report = merged.report()
    folder = new_run_directory(reports, datetime.now(UTC))
    try:
        save(folder, merged.saved, merged.evidence, merged.topology_text)
    except OSError as error:
        raise RigError(f"The shards could not be merged into {folder}.", evidence=str(error)) from error
    files = write_report(report, folder)
    point_latest(reports, folder)
    if as_json:
        click.echo(files[JSON_FILE], nl=False)
    else:
        print_report(report, folder / PAGE_FILE, everything=everything)
    return exit_code(report.status)


def differences(recorded: Iterable[Result], again: Iterable[Result]) -> list[dict[str, str]]:
    """The results whose status or severity differs, or that only one side has."""
    before = _outcomes(recorded)
    now = _outcomes(again)
    return [
        {"name": name, "recorded": before.get(name, "nothing"), "now": now.get(name, "nothing")}
        for name in sorted(before.keys() | now.keys())
        if before.get(name) != now.get(name)
    ]


def _outcomes(results: Iterable[Result]) -> dict[str, str]:
    """The severity of each failure and the status of each other result, by the result's name."""
    outcomes = defaultdict(list)
    for result in results:
        name = " ".join(filter(None, result.key))
        outcomes[name].append(result.severity if result.status is Status.FAIL else result.status)
    return {name: ", ".join(sorted(words)) for name, words in outcomes.items()}
