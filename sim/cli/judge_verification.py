"""``sim judge`` for a folder of ``sim verify``."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path

import click

from sim.checks.judging import exit_code
from sim.cli.verify_output import print_report
from sim.errors import EXIT_INTERRUPTED
from sim.report.printable import one_line
from sim.result import Result
from sim.verdict import Status
from sim.verify.report.document import render_json, stored_steps
from sim.verify.report.write import JSON_FILE, PAGE_FILE
from sim.verify.saved.folder import judge_folder


def judge_verification(folder: Path, *, strict: bool, as_json: bool, everything: bool = False) -> int:
    """Returns the exit code that the run had."""
    report = judge_folder(folder, strict=strict)
    recorded = [each for run in stored_steps(folder / JSON_FILE) for each in run.results]
    changes = differences(recorded, report.results)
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


def differences(recorded: Iterable[Result], again: Iterable[Result]) -> list[dict[str, str]]:
    """The results whose status or severity differs, or that only one side has."""

    def outcomes(results: Iterable[Result]) -> dict[str, str]:
        found = defaultdict(list)
        for each in results:
            found[" ".join(filter(None, each.key))].append(each.severity if each.status is Status.FAIL else each.status)
        return {name: ", ".join(sorted(own)) for name, own in found.items()}

    before, now = outcomes(recorded), outcomes(again)
    return [
        {"name": name, "recorded": before.get(name, "nothing"), "now": now.get(name, "nothing")}
        for name in sorted(before.keys() | now.keys())
        if before.get(name) != now.get(name)
    ]
