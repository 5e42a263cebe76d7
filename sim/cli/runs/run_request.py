"""Turns the options of ``sim run`` into a request, runs it and prints the result."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from rich.console import Console

from sim.cli import options
from sim.cli.runs.known_scenarios import known_scenarios
from sim.cli.runs.quiet_view import quiet_output
from sim.cli.runs.run_view import run_output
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
from sim.errors import EXIT_PASS, BadInput
from sim.scenario import Scenario
from sim.scenarios import coverage
from sim.support.settings.project import find_project
from sim.support.shard_choice import ShardChoice
from sim.topology.load import read_topology_file
from sim.topology.model import EnvironmentName, Topology
from sim.topology.plan.resolver import by_deployment

_WORKER = "sim.cli.worker"
"""The module that the processes of ``--jobs`` run."""


def run_and_report(
    to_repeat: tuple[str, ...],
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
    against: Path | None,
    reports: Path,
    verbose: bool,
) -> int:
    """Returns the exit code. ``to_repeat`` are the options for the report's command that repeats the run."""
    stack_options = StackOptions(
        topology_path,
        environment,
        options.split_names(*only),
        environment_limits=limits == "environment",
        enforce_limits=limits != "none",
        images=_images_by_deployment(images, topology_path),
        enforce_policies=not no_policies,
        policies=given_policies(policies, say, none=no_policies),
    )
    if project is not None:
        backend, reuse, stack = "compose", True, project
    elif on == "kubernetes":
        backend = "kubernetes"
    else:
        backend = runtime
    request = RunRequest(
        choose=partial(_choose_scenarios, patterns=patterns, essential=essential, minutes=minutes),
        options=stack_options,
        reports=reports,
        seed=seed,
        backend=backend,
        strict=strict,
        keep=Keep(keep),
        jobs=jobs,
        worker=_WORKER,
        serial=serial,
        reuse=reuse,
        stack=stack,
        untested=_untested_alerts,
        to_repeat=to_repeat,
        shard=None if shard is None else ShardChoice.parse(shard),
        named=frozenset(patterns),
        essential=essential,
        whole=not patterns,
        accepted=Accepted.read(accepted),
        project=find_project(),
        against=against,
    )
    if context_name or print_role:
        run_limits = RunLimits(time_limit, probe_image=probe_image, probe_user=probe_user)
        users_cluster = NamedContext(environment, run_limits, say, disposable)
        request = replace(request, backend=users_cluster, reuse=True, stack=context_name)
        if dry_run or print_role:
            _preview(users_cluster, request, print_role=print_role)
            return EXIT_PASS
    return _run(request, verbose=verbose)


def _run(request: RunRequest, *, verbose: bool) -> int:
    is_quiet = not (verbose or is_animated())
    with quiet_output() if is_quiet else run_output() as output:
        record = run_scenarios(request, output)
    page = request.reports / record.run_id / PAGE_FILE
    print_record(Console(), record, page, announced=True, brief=is_quiet)
    return EXIT_PASS if leaves_verdict_to_others(record) else exit_code(record.verdict)


def _preview(cluster: NamedContext, request: RunRequest, *, print_role: bool) -> None:
    """Prints the permissions that the run needs on the user's cluster, or else what it would do there."""
    from sim.cli.runs import run_on_context  # noqa: PLC0415 - loads the drivers

    if print_role:
        run_on_context.print_role(cluster, request)
    else:
        run_on_context.print_dry_run(cluster, request)


def _choose_scenarios(
    topology: Topology, *, patterns: Sequence[str], essential: bool, minutes: float | None
) -> Sequence[Scenario]:
    """Returns the scenarios that match the patterns. Raises BadInput when there are none."""
    scenarios = known_scenarios(topology)
    chosen = select(scenarios, patterns, essential_only=essential)
    if not chosen:
        raise BadInput("None of the matching scenarios is essential.", next_step="omit --essential")
    # One that is named stays, so that the run says why it is skipped.
    not_essential = [scenario for name, scenario in scenarios.items() if name in patterns and scenario not in chosen]
    return (*map(on_nodes_of_the_target, lasting(chosen, minutes)), *not_essential)


def _untested_alerts(topology: Topology, chosen: Sequence[Scenario]) -> tuple[LeftOut, ...]:
    """Prints which alerts of the topology are triggered, and returns those that no scenario triggers."""
    alerts = coverage(topology, chosen)
    if alerts is None:
        return ()
    say(str(alerts))
    return alerts.left_out()


def _images_by_deployment(given: Sequence[str], topology_path: Path | None) -> Mapping[str, str]:
    """Parses the values of ``--image``."""
    if not given:
        return {}
    return by_deployment(options.named_images(given), read_topology_file(topology_path).topology)
