"""``sim run``: runs scenarios on a stack of its own and writes a report; ``--keep`` leaves the stack up."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from sim import acceptance
from sim.cli import context_options, options
from sim.cli.loading import loading
from sim.cli.runs.keeping import KeepsStacks, keep_options, keep_policy
from sim.cli.runs.known_scenarios import given_folders, scenarios_option
from sim.cli.runs.running_stack import default_running_stack, is_on_kubernetes, running_stack_option
from sim.cli.runs.runtime import runtime_option
from sim.errors import BadInput

_OPTION_NAMES = {
    "topology_path": "--topology",
    "environment": "--env",
    "images": "--image",
    "no_policies": "--no-policies",
    "keep_on_failure": "--keep-on-failure",
}
_WHICH_STACK = ("limits", "images", "policies", "no_policies", "only", "project")
_REPEATED = (
    "topology_path",
    *_WHICH_STACK,
    "context_name",
    "disposable",
    "probe_image",
    "probe_user",
    "on",
    "strict",
    "accepted",
)
_NOT_ON_A_CONTEXT = (*_WHICH_STACK, "reuse", "stack", "keep", "keep_on_failure", "jobs", "runtime")


@click.command(
    cls=KeepsStacks,
    groups={
        "Scenarios": "--essential --scenarios --minutes --seed --strict --accepted --against",
        "Platform": "--topology --env --only --image --limits --policies --no-policies --server-versions",
        "Where it runs": "--stack --on --compose --keep --keep-on-failure",
        "Speed": "--jobs --shard --serial",
        "Your cluster": "--context --dry-run --print-role --disposable --time-limit --probe-image --probe-user",
        "Output": "--report --verbose",
    },
    common="--essential --only --image --topology --env --stack --keep --jobs --seed --verbose",
)
@click.argument("patterns", nargs=-1, metavar="[PATTERN]…")
@scenarios_option
@options.on_option
@options.topology_option
@options.environment_option
@options.limits_option
@options.server_versions_option
@options.image_option
@options.policies_option
@click.option(
    "--only", multiple=True, metavar="NAME,…", help="Start only these services or servers, and their dependencies."
)
@click.option("--essential", is_flag=True, help="Run only the essential ones of the matching scenarios.")
@running_stack_option
@click.option("--reuse", is_flag=True, hidden=True)
@click.option(
    "--compose",
    "project",
    metavar="PROJECT",
    help="Run on a Compose project that is up: its folder, or its name (docker compose ls).",
)
@context_options.context_options
@keep_options
@click.option(
    "--minutes",
    type=click.FloatRange(min=0, min_open=True),
    metavar="N",
    help="Duration of scenarios that have an adjustable one (failover/game-day, alerts/calm).",
)
@click.option(
    "--jobs",
    type=click.IntRange(min=1),
    metavar="N",
    help="Run on N stacks in parallel; load-sensitive scenarios (see sim list) run last, alone."
    " Default: one, plus more for long waits (alerts, certificates) as far as the memory allows.",
)
@click.option(
    "--shard",
    metavar="I/N",
    help="Run only part I of N, split by the scenarios' durations, for N machines; sim judge merges their folders.",
)
@click.option(
    "--serial", is_flag=True, help="Run one scenario at a time on each stack, even those that could run concurrently."
)
@click.option("--seed", type=click.IntRange(min=0), metavar="N", help="The random seed, to repeat a run.")
@runtime_option
@click.option(
    "--strict",
    is_flag=True,
    help="Also count skipped scenarios, known contradictions, and what these images cannot prove.",
)
@click.option(
    "--accepted",
    type=click.Path(path_type=Path, exists=True, dir_okay=False),
    metavar="FILE",
    show_default=acceptance.FILE,
    help="The file of accepted findings.",
)
@click.option(
    "--against",
    type=click.Path(path_type=Path),
    metavar="REPORT",
    help="Fail if the throughput is clearly worse than in this run's folder, such as reports/latest.",
)
@click.option(
    "--report",
    "reports",
    type=click.Path(path_type=Path, file_okay=False),
    default=Path("reports"),
    show_default=True,
    metavar="DIR",
    help="Where run folders go.",
)
@click.option("--verbose", is_flag=True, help="Without a terminal: print each server, scenario and fault, too.")
@click.pass_context
def run(context: click.Context, /, **arguments: Any) -> None:
    """Run the scenarios that match (all by default), evaluate the results and write a report."""
    reuse, compose = arguments["reuse"] or bool(arguments["stack"]), arguments["project"] is not None
    context_options.refuse_misuse(arguments["context_name"], _NOT_ON_A_CONTEXT)
    _reject_conflicting_options(
        on=arguments["on"],
        runtime=arguments["runtime"],
        running="--stack" if arguments["stack"] else "--reuse" if reuse else "",
        compose=compose,
        jobs=arguments["jobs"] or 1,
    )
    _reject_unused_options(context, reuse=reuse, compose=compose)
    if reuse:
        arguments |= _running_stack(context)
    arguments["keep"] = keep_policy(arguments["keep"], on_failure=arguments.pop("keep_on_failure"))
    with loading():
        from sim.cli.runs.run_request import run_and_report  # noqa: PLC0415 - not for --help or a wrong option

    context.exit(run_and_report(_options_to_repeat(context, arguments["stack"]), **arguments))


def _running_stack(context: click.Context) -> dict[str, Any]:
    """Returns the arguments that select the running stack: its name, and the backend that it is up on."""
    stack, on = context.params["stack"], context.params["on"]
    if context.params["runtime"] == "docker":
        stack = stack or default_running_stack(on)
        if not _is_on_command_line(context, "on") and is_on_kubernetes(stack):
            on = "kubernetes"
    return {"reuse": True, "stack": stack, "on": on}


def _options_to_repeat(context: click.Context, stack: str | None) -> tuple[str, ...]:
    """Returns the words of the command line that choose the platform.

    Without these, the report's command would run on another platform, where the scenario may well pass.
    """
    words = []
    for folder in given_folders():
        words += ["--scenarios", click.format_filename(folder)]
    for option in context.command.params:
        name = str(option.name)
        if name not in _REPEATED or not _is_on_command_line(context, name):
            continue
        values = context.params[name] if option.multiple else [context.params[name]]
        for value in values:
            words.append(option.opts[0])
            if value is not True:  # a flag has no value
                words.append(click.format_filename(value))
    if against := context.params["against"]:
        # This run moves the link reports/latest.
        folder = against.parent / against.readlink() if against.is_symlink() else against
        words += ["--against", click.format_filename(folder)]
    if stack:
        words += ["--stack", stack]
    return tuple(words)


def _reject_conflicting_options(*, on: str, runtime: str, running: str, compose: bool, jobs: int) -> None:
    """Raises BadInput for options that name different places to run.

    ``running``: the option that selects a running stack, if one is given.
    """
    if running and jobs > 1:
        raise BadInput(
            f"--jobs starts stacks of its own, and {running} selects one.", next_step=f"omit --jobs or {running}"
        )
    if compose:
        is_given = {running: bool(running), "--jobs": jobs > 1, f"--runtime {runtime}": runtime != "docker"}
        for option, given in is_given.items():
            if given:
                raise BadInput("--compose names the one platform to run on.", next_step=f"omit {option}")
    if on == "kubernetes" and (compose or runtime != "docker"):
        option = "--compose" if compose else f"--runtime {runtime}"
        raise BadInput("--on kubernetes names the platform to run on.", next_step=f"omit {option} or --on")


def _reject_unused_options(context: click.Context, *, reuse: bool, compose: bool) -> None:
    """Raises BadInput for options that a running stack or Compose project has decided, instead of ignoring them."""
    if not (reuse or compose):
        return
    decided = ["environment", "limits", "images", "policies", "no_policies", "only"]
    if reuse:  # a Compose project does not contain its topology
        decided.append("topology_path")
    decided += ["keep", "keep_on_failure"]
    for name in decided:
        if _is_on_command_line(context, name):
            option = _OPTION_NAMES.get(name, f"--{name}")
            why = "the project that is up decides it" if compose else "the stack that is up decides it"
            raise BadInput(f"{option} would change nothing here: {why}.", next_step=f"omit {option}")


def _is_on_command_line(context: click.Context, name: str) -> bool:
    return context.get_parameter_source(name) is click.core.ParameterSource.COMMANDLINE
