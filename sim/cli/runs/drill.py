"""``sim drill``: runs one failover drill with live output and writes a runbook for the engineer on call."""

from __future__ import annotations

import shutil
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

import click
from rich.console import Console

from sim.cli import options
from sim.cli.runs.drill_choice import OF_A_SERVICE, DrillPlace, aimed_drill, drills_of, short_name
from sim.cli.runs.run_view import DRILLS, run_output
from sim.cli.runs.running_stack import is_on_kubernetes, note_running_stack, running_stack_option
from sim.cli.runs.runtime import runtime_option
from sim.cli.terminal.spinner import say
from sim.documented.backends.preparing import StackOptions
from sim.documented.checks.judging import exit_code
from sim.documented.record import RECORD_FILE, Record, read_record
from sim.documented.report.runbook import runbook
from sim.documented.report.summary import in_memory
from sim.documented.report.terminal import print_record
from sim.documented.report.write import PAGE_FILE
from sim.documented.run.expectation import Accepted
from sim.documented.run.pipeline import RunRequest, run_scenarios
from sim.errors import BadInput
from sim.exercises.incident import known_incidents
from sim.history import last_attempt, read_history
from sim.report.printable import shortened
from sim.report.runbook_files import HTML_FILE, MARKDOWN_FILE, as_html, as_markdown
from sim.scenario import Scenario
from sim.scenarios import SCENARIOS, scenarios_for
from sim.support.durations import estimate_text
from sim.support.gated_output import write_gated
from sim.support.quantities import format_duration
from sim.support.stored_files import HISTORY_FILE, TOPOLOGY_FILE, read_text
from sim.support.wrapping import wrapped
from sim.topology.load import parse_topology
from sim.verdict import Status

_RUNS_READ = 20
_LONGEST_FAULT_S = 600.0
"""A customer's token lasts 15 minutes."""
_LONGEST_EXERCISE_S = 8 * 3600.0
_HEADINGS = {
    "Your services": (OF_A_SERVICE,),
    "Start here": ("broker-leader ", "mysql-commits ", "shop-gateway "),
    "RabbitMQ and its clients": ("broker-", "consumer-"),
    "MySQL, Redis, object store": ("mysql-", "cache-", "object-store-"),
    "Impact on customers": ("shop-",),
    "The whole platform": ("",),
}
"""Heading → how the names below it begin, followed by a space. A drill stands below the first heading that fits."""


@click.command()
@click.argument("name", required=False, metavar="[DRILL]")
@click.argument("workloads", nargs=-1, metavar="[SERVER]…")
@running_stack_option
@click.option(
    "--on",
    default="containers",
    show_default=True,
    metavar=f"[{'|'.join(options.BACKEND_NAMES)}]",
    help="Start plain containers, or a Kubernetes cluster with the rendered overlay.",
)
@click.option(
    "--exercise",
    is_flag=True,
    help="Cause an incident on a running stack that stays until you repair it. DRILL may name one; else it is drawn.",
)
@click.option(
    "--for",
    "lasting_s",
    callback=options.duration_s,
    metavar="DURATION",
    help="How long the fault lasts, at most 10m. An exercise ends after this time, by default 1h.",
)
@click.option("--yes", is_flag=True, help="Do not ask before injecting faults into a running stack.")
@click.option("--seed", type=click.IntRange(min=0), metavar="N", help="The random seed, to repeat a drill.")
@runtime_option
@click.option(
    "--report",
    "reports",
    type=click.Path(path_type=Path, file_okay=False),
    default=Path("reports"),
    show_default=True,
    metavar="DIR",
    help="Where the run's folder goes; the runbook is in it.",
)
@options.topology_option
@options.server_versions_option
@click.pass_context
def drill(
    context: click.Context,
    /,
    *,
    name: str | None,
    workloads: tuple[str, ...],
    stack: str | None,
    on: str,
    exercise: bool,
    lasting_s: float | None,
    yes: bool,
    seed: int | None,
    runtime: str,
    reports: Path,
    topology_path: Path | None,
) -> None:
    """Inject a fault and watch its effect on clients. Without DRILL: list the drills.

    \b
    sim drill broker-leader
    sim drill mysql-commits orders     on that database
    sim drill kill rabbitmq --for 30s  any fault of sim fault list
    sim drill --exercise               train the person on call

    On a stack of sim up PATH the drills are those of sim verify.
    """  # noqa: D301 - the control character makes click keep the line breaks below it
    from sim.stacks.inventory import meant_manifests, resolve_stack_id  # noqa: PLC0415 - slow to load

    stack, backend = _place(context, stack, on, runtime)
    _require_sensible(lasting_s, workloads, backend, exercise=exercise)
    if exercise:
        from sim.cli.runs.exercise import run_exercise  # noqa: PLC0415

        context.exit(run_exercise(stack, name, limit_s=lasting_s, seed=seed, reports=reports, yes=yes))
    if backend == "docker" and (own := meant_manifests(stack)):
        from sim.cli.manifests.drill import is_drill, list_drills, run_drill  # noqa: PLC0415

        if name is None:
            list_drills(own)
            return
        if stack or is_drill(name) or (workloads and f"{DRILLS}/{name}" not in SCENARIOS):
            folder = reports / "verify"
            context.exit(run_drill(own, name, workloads, lasting_s=lasting_s, seed=seed, reports=folder, yes=yes))
    if stack and backend == "docker":
        resolve_stack_id(stack)  # before any complaint about a drill that this stack may have had
    if name is None:
        _list(reports, drills_of(topology_path, stack, backend))
        return
    chosen, only, aim = aimed_drill(name, workloads, lasting_s, DrillPlace(topology_path, stack, backend))
    if stack and not yes:
        _ask(chosen, stack)
    say(wrapped(f"{chosen.name}: {chosen.claim}", "", "  "))
    length = ("--for", f"{lasting_s:g}s") if lasting_s else ()
    with run_output(announces=False) as output:
        request = RunRequest(
            choose=lambda topology: (aim(scenarios_for(topology).get(chosen.name, chosen)),),
            options=StackOptions(topology_path, "", only),
            reports=reports,
            seed=seed,
            backend=backend,
            reuse=stack is not None,
            stack=stack,
            watched=True,
            to_repeat=_to_repeat(stack, backend, only, topology_path),
            drill_arguments=(name, *workloads, *length) if workloads or length else (),
            named=frozenset({chosen.name}),
            accepted=Accepted.read(),
        )
        record = run_scenarios(request, output)
    directory = reports / record.run_id
    print_record(Console(), record, directory / PAGE_FILE)
    if record.scenarios:
        _write_runbook(directory, record, chosen)
        click.echo(f"Runbook: {directory / MARKDOWN_FILE}")
    context.exit(exit_code(record.verdict))


def _require_sensible(lasting_s: float | None, servers: Sequence[str], backend: str, *, exercise: bool) -> None:
    longest_s = _LONGEST_EXERCISE_S if exercise else _LONGEST_FAULT_S
    if lasting_s is not None and not 1 <= lasting_s <= longest_s:
        raise BadInput("--for is out of range.", next_step=f"1s to {format_duration(longest_s)}")
    if exercise and servers:
        raise BadInput("An exercise draws its server.", next_step="omit it; another --seed may draw another")
    if exercise and (backend != "docker" or options.names_topology()):
        what = "An exercise needs a stack of sim up or sim up PATH, whose data sim can give back."
        raise BadInput(what, next_step="omit --on and --topology, or name another --stack")


def _place(context: click.Context, stack: str | None, on: str, runtime: str) -> tuple[str | None, str]:
    """Returns the running stack, if one is named, and the backend. Raises BadInput for options that contradict."""
    if on not in options.BACKEND_NAMES:  # in release 0.7.0, --on named the stack
        if stack:
            raise BadInput(f"--on takes {' or '.join(options.BACKEND_NAMES)}, not {on!r}.", next_step="omit --on")
        stack, on = note_running_stack(context, click.Option(["--on"]), on), "containers"
    if stack and (runtime != "docker" or options.names_topology()):
        what = "--topology" if runtime == "docker" else f"--runtime {runtime}"
        raise BadInput(f"{what} would change nothing on a stack that is up.", next_step=f"omit {what} or --stack")
    if on == "kubernetes" and runtime != "docker":
        raise BadInput("--on kubernetes names the platform to run on.", next_step=f"omit --runtime {runtime} or --on")
    return stack, "kubernetes" if on == "kubernetes" or (stack and is_on_kubernetes(stack)) else runtime


def _to_repeat(stack: str | None, backend: str, only: Sequence[str], topology_path: Path | None) -> tuple[str, ...]:
    """The options with which ``sim run`` tries the drill in the same place."""
    if stack:
        return "--stack", stack
    topology = ("--topology", str(topology_path)) if topology_path and options.names_topology() else ()
    on = ("--on", backend) if backend == "kubernetes" else ()
    return *on, *topology, *(("--only", ",".join(only)) if only else ())


def _list(reports: Path, drills: Mapping[str, Scenario]) -> None:
    """Lists the drills by what they break, each with its duration and its claim, cut to the terminal's width."""
    left = {short_name(name): scenario for name, scenario in drills.items()}
    measured_s = _last_durations_s(reports)
    width = max(map(len, left))
    for heading, beginnings in _HEADINGS.items():
        if not any(f"{name} ".startswith(beginnings) for name in left):
            continue
        click.echo(f"{click.style(heading.ljust(width + 2), bold=True)} {'about':>6}")
        for name in [name for name in left if f"{name} ".startswith(beginnings)]:
            scenario = left.pop(name)
            duration = estimate_text(measured_s.get(scenario.name) or scenario.expected_duration_s)
            claim = shortened(scenario.claim, max(24, _columns() - width - 11))
            click.echo(f"  {name:<{width}} {duration:>6}  {claim}")
    click.echo("\nDurations: as last measured here, else on two cores; without the stack's start.")
    click.echo("sim drill DRILL starts a stack of its own; --stack NAME uses one that is up.")
    click.echo(wrapped(f"Incidents for sim drill --exercise: {', '.join(known_incidents())}.", "", ""))


def _last_durations_s(reports: Path) -> dict[str, float]:
    """Scenario → how long it took when it last passed on real servers, in the newest runs below ``reports``."""
    found: dict[str, float] = {}
    for file in sorted(reports.glob(f"[0-9]*/{RECORD_FILE}"))[-_RUNS_READ:]:
        with suppress(BadInput):  # a damaged run only has no durations
            record = read_record(file)
            if not in_memory(record):
                passed = (result for result in record.scenarios if result.verdict is Status.PASS)
                found |= {result.name: result.ended_s - result.began_s for result in passed}
    return found


def _columns() -> int:
    return shutil.get_terminal_size((80, 24)).columns


def _ask(scenario: Scenario, stack: str) -> None:
    """Asks for confirmation. Raises BadInput without a terminal, or if the answer is no."""
    if not sys.stdin.isatty():
        raise BadInput(f"No terminal to confirm fault injection on stack {stack}.", next_step="add --yes")
    kinds = ", ".join(scenario.needs)
    if not click.confirm(
        f"{scenario.name} injects faults into stack {stack} ({kinds}) and heals them afterwards. Continue?"
    ):
        raise BadInput("No fault was injected.", next_step="answer y, or drill a stack of its own: omit --stack")


def _write_runbook(directory: Path, record: Record, scenario: Scenario) -> None:
    result = next(result for result in record.scenarios if result.name == scenario.name)
    path = directory / TOPOLOGY_FILE
    history = read_history(directory / HISTORY_FILE)
    seen = last_attempt([observation for observation in history if observation.scenario == scenario.name])
    sections = runbook(record, result, seen, parse_topology(read_text(path), str(path)))
    title = f"Runbook: {scenario.name}"
    write_gated(directory / MARKDOWN_FILE, as_markdown(title, sections))
    write_gated(directory / HTML_FILE, as_html(title, sections))
