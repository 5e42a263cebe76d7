"""``sim compare``: whether a change made something worse than the noise explains; for people and for CI."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import click
from rich.console import Console
from rich.text import Text

from sim.cli import options
from sim.cli.output_file import write_output
from sim.cli.performance.compare_builds import BuildComparison, is_build, try_builds
from sim.documented.backends.preparing import StackOptions
from sim.documented.checks.judging import exit_code
from sim.documented.comparison.judgement import FEWEST_REPEATS, USUAL_REPEATS, compare
from sim.documented.comparison.model import LEAST_CHANGE, MUST_SEE, Comparison, ComparisonRequest
from sim.documented.comparison.runs import read_build
from sim.documented.report.comparison import ComparisonRow, document, heads, render_comparison_junit, rows
from sim.documented.report.comparison_page import render_comparison_html
from sim.documented.report.write import JUNIT_FILE, PAGE_FILE
from sim.errors import BadInput
from sim.topology.model import EnvironmentName

DOCUMENT_FILE = "comparison.json"
_OPTION_NAMES = {"topology_path": "--topology", "environment": "--env", "reports": "--report"}
_STYLES = {"pass": "green", "fail": "bold red", "unknown": "yellow"}
_ASCII = {"✗": "x", "↑": "+", "=": "=", "?": "?"}
_METRIC_COLUMNS = 20


@click.command(name="compare")
@click.argument("before", metavar="BEFORE")
@click.argument("after", metavar="AFTER")
@click.option(
    "--scenario",
    "scenarios",
    multiple=True,
    metavar="NAME",
    help="For runs: compare only this one. For builds: run this one. Repeatable.",
)
@click.option("--metric", "metrics", multiple=True, metavar="NAME", help="Compare only this metric; repeatable.")
@click.option(
    "--must-see",
    type=click.FloatRange(1, 500),
    default=100 * MUST_SEE,
    show_default=True,
    metavar="PERCENT",
    help="The smallest regression that must be detected.",
)
@click.option("--junit", type=click.Path(path_type=Path, dir_okay=False), metavar="FILE", help="Also write JUnit XML.")
@click.option(
    "--html", type=click.Path(path_type=Path, dir_okay=False), metavar="FILE", help="Also write an HTML report."
)
@options.json_option
@click.option(
    "--repeats",
    type=click.IntRange(FEWEST_REPEATS, 1000),
    default=USUAL_REPEATS,
    show_default=True,
    metavar="N",
    help="For builds: how often each is run.",
)
@click.option(
    "--only", multiple=True, metavar="NAME,…", help="For builds: start only these services, and their dependencies."
)
@options.topology_option
@options.environment_option
@options.limits_option
@options.server_versions_option
@click.option(
    "--seed", type=click.IntRange(min=0), metavar="N", help="For builds: the random seed, to repeat a comparison."
)
@click.option(
    "--report",
    "reports",
    type=click.Path(path_type=Path, file_okay=False),
    default=Path("reports"),
    show_default=True,
    metavar="DIR",
    help="For builds: where the folder of the comparison goes.",
)
@click.pass_context
def compare_runs(
    context: click.Context,
    *,
    before: str,
    after: str,
    scenarios: tuple[str, ...],
    metrics: tuple[str, ...],
    must_see: float,
    junit: Path | None,
    html: Path | None,
    as_json: bool,
    repeats: int,
    only: tuple[str, ...],
    topology_path: Path | None,
    environment: EnvironmentName,
    limits: str,
    seed: int | None,
    reports: Path,
) -> None:
    """Compare two builds: a difference counts only if it exceeds the noise between repeats.

    BEFORE and AFTER are images of a service, or of several; they are run alternately, on a stack of their own, and
    compared pair by pair. Nothing after = means the service's default image:

    \b
    sim compare products-service= products-service=registry/products:1.3
    sim compare api-gateway=gw:1 api-gateway=gw:2 --scenario throughput/gateway

    Or each is a run's folder, or a folder of repeated runs: sim compare old new. Alternating runs are compared
    pair by pair, too.

    Exit 0: nothing got worse by --must-see or more; 1: something got worse; 3: inconclusive.
    """  # noqa: D301 - the control character makes click keep the line breaks below it
    question = ComparisonRequest(scenarios, metrics, min(LEAST_CHANGE, must_see / 100), must_see / 100)
    directory: Path | None = None
    if is_build(before) and is_build(after):
        wanted = StackOptions(
            topology_path,
            environment,
            options.split_names(*only),
            environment_limits=limits == "environment",
            enforce_limits=limits != "none",
        )
        old, new, directory = try_builds(
            before,
            after,
            BuildComparison(wanted=wanted, scenarios=scenarios, repeats=repeats, seed=seed, reports=reports),
        )
        question = replace(question, scenarios=())  # these were patterns; compare every scenario that ran
    else:
        _reject_unused_options(context, before, after)
        old = read_build(Path(before))
        new = read_build(Path(after))
    found = compare(old, new, question)
    if directory is not None:
        write_output(directory / JUNIT_FILE, render_comparison_junit(found))
        write_output(directory / PAGE_FILE, render_comparison_html(found))
        write_output(directory / DOCUMENT_FILE, _document(found))
    for path, render in ((junit, render_comparison_junit), (html, render_comparison_html)):
        if path is not None:
            write_output(path, render(found))
    if as_json:
        click.echo(_document(found), nl=False)
    else:
        print_comparison(Console(), found)
        if directory is not None:
            click.echo(f"Report: {directory / PAGE_FILE}")
    context.exit(exit_code(found.status))


def _reject_unused_options(context: click.Context, before: str, after: str) -> None:
    """Rejects options for new runs when the given runs already exist."""
    if is_build(before) != is_build(after):
        raise BadInput(
            f"One of {before!r} and {after!r} is a build, the other is not.", next_step="two builds, or two runs"
        )
    for name in ("repeats", "only", "topology_path", "environment", "limits", "seed", "reports"):
        if context.get_parameter_source(name) is click.core.ParameterSource.COMMANDLINE:
            option = _OPTION_NAMES.get(name, f"--{name}")
            raise BadInput(f"{option} applies only to builds, not to finished runs.", next_step=f"omit {option}")


def _document(found: Comparison) -> str:
    return json.dumps(document(found), sort_keys=True, indent=2, ensure_ascii=False) + "\n"


def print_comparison(console: Console, comparison: Comparison) -> None:
    """Prints the figures by scenario, within 80 columns. Every result except "no change" comes with its reason."""
    for name, value in heads(comparison):
        _line(console, Text(f"{name:<8}{value}"))
    last = ""
    for row in rows(comparison):
        if row.scenario != last:
            _line(console, Text(f"\n{row.scenario}", style="bold"))
            _line(console, Text(f"  {'':<{_METRIC_COLUMNS}} {'before':>9} {'after':>9} {'worse by':>9}", style="dim"))
            last = row.scenario
        _line(console, _figure(console, row))
        if row.kind != "pass":
            _line(console, Text(f"    {row.call.value}: {row.why}", style=_STYLES[row.kind]))
    status = comparison.status.value
    _line(console, Text(f"\n{status}", style=_STYLES[status.lower()]).append(f"  {comparison.sentence}", "default"))
    if any(0 < len(change.before) < FEWEST_REPEATS for change in comparison.changes):
        _line(
            console,
            Text(f"To separate a change from noise, run each {FEWEST_REPEATS} times or more; see sim compare --help."),
        )


def _figure(console: Console, row: ComparisonRow) -> Text:
    symbol = _ASCII[row.symbol] if console.options.ascii_only else row.symbol
    text = Text(f"{symbol} ", style=_STYLES[row.kind])
    text.append(f"{row.metric:<{_METRIC_COLUMNS}} {row.before:>9} {row.after:>9} {row.change:>9}", "default")
    return text.append(f"  {row.interval}", "dim")


def _line(console: Console, text: Text) -> None:
    encoding = console.encoding or "ascii"
    text.plain = text.plain.encode(encoding, "replace").decode(encoding)
    console.print(text, highlight=False)
