"""``sim judge DIR``: evaluates a finished run again from its files alone, without changing them."""

from __future__ import annotations

import json
from collections.abc import Sequence
from itertools import zip_longest
from pathlib import Path

import click
from rich.console import Console

from sim.checks.judging import exit_code, judge_run, same_result
from sim.cli.known_scenarios import known_scenarios, scenarios_option
from sim.record import RECORD_FILE, Record, ScenarioResult, plain, read_record
from sim.report.terminal import print_record
from sim.report.write import PAGE_FILE, find_run
from sim.scenarios import scenarios_for

_NAMED = 3
_OF_A_VERIFICATION = "verify.json"


@click.command()
@click.argument("directory", metavar="DIR", type=click.Path(path_type=Path))
@scenarios_option
@click.option("--strict", is_flag=True, help="Count what these images cannot show, and known contradictions.")
@click.option("--json", "as_json", is_flag=True, help="Print one JSON document.")
@click.option("--all", "everything", is_flag=True, help="Print every finding of a verification in full.")
@click.pass_context
def judge(context: click.Context, directory: Path, *, strict: bool, as_json: bool, everything: bool) -> None:
    """Judge the run or the verification in DIR again from its files; no engine is needed and nothing is rewritten."""
    run = find_run(directory)
    if (run / _OF_A_VERIFICATION).is_file():
        from sim.cli.judge_verification import judge_verification  # noqa: PLC0415 - slow to load

        context.exit(judge_verification(run, strict=strict, as_json=as_json, everything=everything))
    recorded = read_record(run / RECORD_FILE)
    again = judge_run(
        run, known_scenarios(), strict=True if strict else None, added=lambda topology: scenarios_for(topology).values()
    )
    changes, reworded = differences(recorded, again), rewordings(recorded, again)
    if as_json:
        click.echo(
            json.dumps(
                {
                    "run_id": again.run_id,
                    "verdict": again.verdict,
                    "recorded_verdict": recorded.verdict,
                    "strict": again.strict,
                    "scenarios": plain(again.scenarios),
                    "differences": changes,
                    "reworded": reworded,
                },
                sort_keys=True,
                indent=2,
                ensure_ascii=False,
            )
        )
    else:
        console = Console()
        page = run / PAGE_FILE
        print_record(console, again, page if page.exists() else None)
        for change in changes:
            console.print(
                f"{change['name']}: recorded {change['recorded']}, now {change['now']} ({change['reason']})",
                markup=False,
                highlight=False,
            )
        if changes:
            console.print("The verdicts differ from the recorded ones: this sim judges differently, or files changed.")
        if reworded:
            console.print(_reworded_line([entry["name"] for entry in reworded]), markup=False, highlight=False)
    context.exit(exit_code(again.verdict))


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
    return [
        next(
            {"name": now.name, "recorded": old, "now": new}
            for old, new in zip_longest(_text(before), _text(now), fillvalue="")
            if old != new
        )
        for before, now in zip(recorded.scenarios, again.scenarios, strict=True)
        if same_result(before, now) and _text(before) != _text(now)
    ]


def _text(result: ScenarioResult) -> tuple[str, ...]:
    """What follows from the history, without empty lines. The claim and its source do not."""
    return tuple(filter(None, (result.reason, *result.evidence)))


def _reworded_line(names: Sequence[str]) -> str:
    more = f" and {len(names) - _NAMED} more" if len(names) > _NAMED else ""
    return (
        f"Same verdict and numbers, but other words than recorded: {', '.join(names[:_NAMED])}{more}."
        " This sim words them otherwise, or files changed; --json shows both texts."
    )
