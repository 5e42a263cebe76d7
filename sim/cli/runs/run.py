"""``sim run``: runs scenarios on a stack of its own and writes a report; ``--keep`` leaves the stack up."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import click
from rich.console import Console

from sim import acceptance
from sim.cli import context_options, options
from sim.cli.grouped_help import GroupedHelp
from sim.cli.runs.known_scenarios import given_folders, known_scenarios, scenarios_option
from sim.cli.runs.quiet_view import quiet_output
from sim.cli.runs.run_view import run_output
from sim.cli.runs.runtime import runtime_option
from sim.cli.terminal.spinner import is_animated, say
from sim.cluster.shared.limits import RunLimits
from sim.documented.backends.preparing import StackOptions
from sim.documented.checks.judging import exit_code
from sim.documented.kubernetes.shared.backend import NamedContext
from sim.documented.record import LeftOut
from sim.documented.report.summary import leaves_verdict_to_others
from sim.documented.report.terminal import print_record
from sim.documented.report.write import PAGE_FILE
from sim.documented.run.execution import Keep
from sim.documented.run.expectation import Accepted
from sim.documented.run.pipeline import RunRequest, run_scenarios
from sim.documented.run.policy_options import given_policies
from sim.documented.run.selection import lasting, on_nodes_of_the_target, select
from sim.errors import BadInput
from sim.scenario import Scenario
from sim.scenarios import coverage
from sim.support.shard_choice import ShardChoice
from sim.topology.load import read_topology_file
from sim.topology.model import EnvironmentName, Topology
from sim.topology.plan.resolver import by_deployment

_OPTION_NAMES = {
    "topology_path": "--topology",
    "environment": "--env",
    "images": "--image",
    "no_policies": "--no-policies",
}
_WHICH_STACK = ("limits", "images", "policies", "no_policies", "only", "reuse", "stack", "project")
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
_NOT_ON_A_CONTEXT = (*_WHICH_STACK, "keep", "jobs", "runtime")
_WORKER = "sim.cli.worker"
"""The module that the processes of ``--jobs`` run."""


@click.command(
    cls=GroupedHelp,
    groups={
        "Scenarios": "--essential --scenarios --minutes --seed --strict --accepted",
        "Platform": "--topology --env --only --image --limits --policies --no-policies --server-versions",
        "Where it runs": "--on --runtime --reuse --stack --compose --keep",
        "Speed": "--jobs --shard --serial",
        "Your cluster": "--context --dry-run --print-role --disposable --time-limit --probe-image --probe-user",
        "Output": "--report --verbose",
    },
    common="--essential --only --image --topology --env --reuse --keep --jobs --seed --verbose",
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
@click.option("--reuse", is_flag=True, help="Run on a stack that is up (sim up) instead of starting one.")
@options.stack_option
@click.option(
    "--compose",
    "project",
    metavar="PROJECT",
    help="Run on a Compose project that is up: its folder, or its name (docker compose ls).",
)
@context_options.context_options
@click.option(
    "--keep",
    type=click.Choice(("never", "on-failure", "always")),
    default="never",
    show_default=True,
    help="Leave this run's stack up afterwards.",
)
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
def run(
    context: click.Context,
    *,
    patterns: tuple[str, ...],
    on: str,
    topology_path: Path | None,
    environment: EnvironmentName,
    limits: str,
    images: tuple[str, ...],
    policies: Path | None,
    no_policies: bool,
    only: tuple[str, ...],
    essential: bool,
    reuse: bool,
    stack: str | None,
    project: str | None,
    context_name: str | None,
    dry_run: bool,
    print_role: bool,
    disposable: tuple[str, ...],
    time_limit: float,
    probe_image: str,
    probe_user: int | None,
    keep: str,
    minutes: float | None,
    jobs: int | None,
    shard: str | None,
    serial: bool,
    seed: int | None,
    runtime: str,
    strict: bool,
    accepted: Path | None,
    reports: Path,
    verbose: bool,
) -> None:
    """Run the scenarios that match (all by default), evaluate the results and write a report."""
    context_options.refuse_misuse(context_name, _NOT_ON_A_CONTEXT)
    _reject_conflicting_options(reuse=reuse, stack=stack, runtime=runtime, compose=project is not None, jobs=jobs or 1)
    if on == "kubernetes" and (runtime != "docker" or project is not None):
        other = f"--runtime {runtime}" if project is None else "--compose"
        raise BadInput("--on kubernetes names the platform to run on.", next_step=f"omit {other} or --on")
    _reject_unused_options(context, reuse=reuse, compose=project is not None)

    def choose(topology: Topology) -> Sequence[Scenario]:
        known = known_scenarios(topology)
        chosen = select(known, patterns, essential_only=essential)
        if not chosen:
            raise BadInput("None of the matching scenarios is essential.", next_step="omit --essential")
        # One that is named stays, so that the run says why it is skipped.
        not_essential = [one for name, one in known.items() if name in patterns and one not in chosen]
        return (*map(on_nodes_of_the_target, lasting(chosen, minutes)), *not_essential)

    request = RunRequest(
        choose=choose,
        options=StackOptions(
            topology_path,
            environment,
            options.split_names(*only),
            environment_limits=limits == "environment",
            enforce_limits=limits != "none",
            images=_images(images, topology_path),
            enforce_policies=not no_policies,
            policies=given_policies(policies, say, none=no_policies),
        ),
        reports=reports,
        seed=seed,
        backend="compose" if project is not None else on if on == "kubernetes" else runtime,
        strict=strict,
        keep=Keep(keep),
        jobs=jobs,
        worker=_WORKER,
        serial=serial,
        reuse=reuse or project is not None,
        stack=stack if project is None else project,
        untested=_untested_alerts,
        to_repeat=tuple(_options_to_repeat(context)),
        shard=None if shard is None else ShardChoice.parse(shard),
        named=frozenset(patterns),
        essential=essential,
        whole=not patterns,
        accepted=Accepted.read(accepted),
    )
    if context_name or print_role:
        backend = NamedContext(
            environment, RunLimits(time_limit, probe_image=probe_image, probe_user=probe_user), say, disposable
        )
        request = replace(request, backend=backend, reuse=True, stack=context_name)
        if dry_run or print_role:
            from sim.cli.runs import run_on_context  # noqa: PLC0415 - loads the drivers

            (run_on_context.print_role if print_role else run_on_context.print_dry_run)(backend, request)
            return
    is_quiet = not (verbose or is_animated())
    with quiet_output() if is_quiet else run_output() as output:
        record = run_scenarios(request, output)
    print_record(Console(), record, reports / record.run_id / PAGE_FILE, announced=True, brief=is_quiet)
    context.exit(0 if leaves_verdict_to_others(record) else exit_code(record.verdict))


def _options_to_repeat(context: click.Context) -> Iterator[str]:
    """Yields the options that choose the platform.

    Without these, the report's command would try another platform, where the claim may well hold.
    """
    for folder in given_folders():
        yield from ("--scenarios", click.format_filename(folder))
    for option in context.command.params:
        name = str(option.name)
        if name in _REPEATED and context.get_parameter_source(name) is click.core.ParameterSource.COMMANDLINE:
            given = context.params[name]
            for value in given if option.multiple else (given,):
                yield from option.opts[:1] if value is True else (option.opts[0], click.format_filename(value))


def _untested_alerts(topology: Topology, chosen: Sequence[Scenario]) -> tuple[LeftOut, ...]:
    """Prints which alerts of the topology are triggered, and returns those that no scenario triggers."""
    alerts = coverage(topology, chosen)
    if alerts is None:
        return ()
    say(str(alerts))
    return alerts.left_out()


def _reject_conflicting_options(*, reuse: bool, stack: str | None, runtime: str, compose: bool, jobs: int) -> None:
    """Rejects contradicting options: each of these says where to run."""
    if stack and not reuse:
        raise BadInput("--stack names a stack that is up.", next_step="add --reuse")
    if reuse and jobs > 1:
        raise BadInput("--jobs starts stacks of its own, and --reuse has one.", next_step="omit --jobs or --reuse")
    if compose and (reuse or runtime != "docker" or jobs > 1):
        other = "--reuse" if reuse else "--jobs" if jobs > 1 else f"--runtime {runtime}"
        raise BadInput("--compose names the one platform to run on.", next_step=f"omit {other}")


def _reject_unused_options(context: click.Context, *, reuse: bool, compose: bool) -> None:
    """Rejects options that would have no effect, instead of ignoring them."""
    fixed = ("environment", "limits", "images", "policies", "no_policies", "only") if reuse or compose else ()
    document = ("topology_path",) if reuse else ()  # a Compose project does not contain its topology
    unused = ("keep",) if reuse or compose else ()
    for name in (*fixed, *document, *unused):
        if context.get_parameter_source(name) is click.core.ParameterSource.COMMANDLINE:
            option = _OPTION_NAMES.get(name, f"--{name}")
            why = "the project that is up decides it" if compose else "the stack that is up decides it"
            raise BadInput(f"{option} would change nothing here: {why}.", next_step=f"omit {option}")


def _images(given: Sequence[str], topology_path: Path | None) -> Mapping[str, str]:
    """Deployment → image, from ``--image``."""
    return by_deployment(options.named_images(given), read_topology_file(topology_path).topology) if given else {}
