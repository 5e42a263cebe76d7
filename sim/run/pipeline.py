"""One run, from the request to the report.

topology → plan → running stack → observations → verdicts → report: :func:`run_scenarios` takes the steps in this order.
"""

from __future__ import annotations

import secrets
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING

from sim.backends.preparing import (
    StackOptions,
    TopologyFile,
    available_kinds,
    check_names,
    complete_plan,
    fake_stack,
    missing_optional_images,
    prepare,
    read_topology_file,
)
from sim.clock import Clock, ScaledClock, SteppedClock, SystemClock
from sim.errors import BadInput, RigError
from sim.record import KUBERNETES, LeftOut, Record
from sim.report.write import PAGE_FILE, new_run_directory
from sim.run.compose_run import open_project, supported_scenarios
from sim.run.execution import Keep, Output, Run
from sim.run.kubernetes_selection import without_cluster
from sim.run.own_stack import after_own_stack, set_apart
from sim.run.policy_options import check_policies
from sim.run.selection import applicable, needed_kinds
from sim.run.workers.parallel_run import Parallel, default_jobs, run_parallel, stacks_for
from sim.scenario import Scenario
from sim.servers.kinds import KINDS
from sim.topology.load import parse_topology
from sim.topology.model import Topology
from sim.topology.names import chosen_environment
from sim.topology.plan.model import Plan, ServerKind

if TYPE_CHECKING:
    from sim.backends.containers.stack import LiveStack

FAKE_SPEED = 20.0
"""A run in memory has no real servers to wait for, so its time can pass faster."""


@dataclass(frozen=True, slots=True)
class RunRequest:
    """What the user asked for.

    ``choose`` returns the requested scenarios for a topology, ``untested`` what the report lists beside them. They run
    on a stack of their own with these ``options``, or on ``jobs`` of them (None: sim decides), whose processes run the
    module ``worker``; with ``reuse`` on the stack ``stack`` that is up, with ``project`` on that Compose project.
    ``watched``: a run in memory is slowed down, so that the user can follow it. ``to_repeat``: the options that a
    repetition needs. ``on_kubernetes``: on a cluster instead, as when all the scenarios need one.
    """

    choose: Callable[[Topology], Sequence[Scenario]]
    options: StackOptions
    reports: Path
    seed: int | None = None
    runtime: str = "docker"
    strict: bool = False
    keep: Keep = field(default_factory=Keep)
    jobs: int | None = 1
    worker: str = ""
    reuse: bool = False
    stack: str | None = None
    project: str | None = None
    watched: bool = False
    untested: Callable[[Topology, Sequence[Scenario]], tuple[LeftOut, ...]] = lambda *_: ()
    to_repeat: tuple[str, ...] = ()
    on_kubernetes: bool = False


@dataclass(frozen=True, slots=True)
class _Selected:
    """The scenarios that can run, and the others with the reason."""

    file: TopologyFile
    environment: str
    scenarios: tuple[Scenario, ...]
    left_out: tuple[LeftOut, ...]


def run_scenarios(request: RunRequest, output: Output) -> Record:
    """Run the requested scenarios and write the report into ``request.reports``/``run_id``.

    Raises BadInput before anything starts, SimError when a stack cannot be started or removed.
    """
    named = request.options.environment
    running: Plan | None = None
    if request.reuse and request.on_kubernetes:
        return _on_kubernetes(request, None, output)
    if request.reuse:
        file, running = running_topology(request.stack)
        named = running.environment
    else:
        file = read_topology_file(request.options.topology_path, output.say)
    chosen = request.choose(file.topology)
    anywhere = not request.reuse and request.project is None and request.runtime != "fake"
    if request.on_kubernetes or (anywhere and all(scenario.cluster for scenario in chosen)):
        return _on_kubernetes(request, file, output)
    chosen, elsewhere = without_cluster(chosen)
    if request.project is not None:
        project = open_project(request.project, file)
        kept, left_out = supported_scenarios(project, chosen, file)
        selected = _Selected(file, project.project.environment, kept, (*left_out, *elsewhere))
        with _new_run(request, output, selected) as run:
            return run.on(project, {})
    environment = chosen_environment(file.topology, named)
    kinds = available_kinds(file.topology, environment)
    if running is not None:
        kinds -= unrequested_kinds(running)
    platform = "stack" if running is not None else "topology"
    kept, left_out = applicable(chosen, file.topology, environment, kinds, platform=platform)
    selected = _Selected(file, environment, kept, (*left_out, *elsewhere))
    if request.reuse:
        with _new_run(request, output, selected) as run:
            return _on_running_stack(run, request.stack)
    return _on_new_stacks(request, selected, replace(request.options, environment=environment), output)


def _on_kubernetes(request: RunRequest, file: TopologyFile | None, output: Output) -> Record:
    """Without ``file``: on the cluster that is up."""
    from sim.run.kubernetes_run import OwnClusters, ReusedCluster  # noqa: PLC0415 - drivers are imported only when needed

    if (request.jobs or 1) > 1:
        raise BadInput("A run on Kubernetes has one cluster at a time.", next_step="leave out --jobs")
    if file is None:
        clusters: OwnClusters | ReusedCluster = ReusedCluster.named(request.stack)
    else:
        environment = chosen_environment(file.topology, request.options.environment)
        clusters = OwnClusters(file, replace(request.options, environment=environment), request.keep)
    file = clusters.file
    selected = _Selected(file, clusters.environment, *clusters.select(request.choose(file.topology)))
    with _new_run(replace(request, runtime=KUBERNETES), output, selected) as run:
        return clusters.run(run, output)


def _on_new_stacks(request: RunRequest, selected: _Selected, given: StackOptions, output: Output) -> Record:
    file, fake = selected.file, request.runtime == "fake"
    # --keep and --only describe a single stack, and a run in memory does not wait in real time.
    single = request.keep.policy != "never" or bool(given.only) or fake

    def plan(scenarios: Sequence[Scenario]) -> tuple[Sequence[Scenario], Sequence[Scenario], StackOptions, Plan]:
        apart = () if single else set_apart(scenarios)
        rest = [scenario for scenario in scenarios if scenario not in apart]
        options = replace(given, kinds=needed_kinds(rest, watched=request.watched))
        return apart, rest, options, check_names(file, options, fake=fake)

    apart, rest, options, planned = plan(selected.scenarios)
    if options.policies is not None:
        check_policies(options.policies, planned, complete_plan(file, given.environment), output.say)
    kinds = {server.kind for server in planned.servers} | needed_kinds(apart, watched=False)
    if not fake and (missing := missing_optional_images(file.topology, kinds, output.say)):
        selected = _without_kinds(selected, missing, output)
        apart, rest, options, planned = plan(selected.scenarios)
    jobs = request.jobs or (1 if single else default_jobs(file, rest, options, planned))
    stacks = stacks_for(rest, jobs, request.keep, output.say)
    with ExitStack() as opened:
        run = opened.enter_context(_new_run(request, output, selected, stacks))
        if apart:
            # The user's images and policies are for the platform, which does not run there.
            own = replace(given, kinds=needed_kinds(apart, watched=False), images={}, policies=None)
            first = _started(file, own, check_names(file, own), Keep(), output)
            run = opened.enter_context(after_own_stack(run, apart, first, output.say))
        if stacks > 1:
            return run_parallel(run, options, planned, Parallel(stacks, request.keep, request.worker), output)
        if fake:
            return replace(run, resets=True).on(fake_stack(file.topology, options, run.clock, run.seed, planned), {})
        return _on_one_stack(run, options, planned, request.keep, output)


def _without_kinds(selected: _Selected, missing: Mapping[ServerKind, RigError], output: Output) -> _Selected:
    """Leave out the scenarios that need a kind without an image. Raises that kind's error when none remains."""
    lacking = {s.name: missing[kind] for s in selected.scenarios for kind in s.needs if kind in missing}
    kept = tuple(s.without_optional(missing) for s in selected.scenarios if s.name not in lacking)
    if not kept:
        raise next(iter(missing.values()))
    for kind, error in missing.items():
        output.say(f"The scenarios that need {kind} are left out, or run without it. To get it: {error.next_step}")
    left_out = (
        LeftOut(s.name, s.claim, s.section, lacking[s.name].what) for s in selected.scenarios if s.name in lacking
    )
    return replace(selected, scenarios=kept, left_out=(*selected.left_out, *left_out))


def running_topology(stack: str | None) -> tuple[TopologyFile, Plan]:
    """The topology and the plan of a stack that is up."""
    from sim.backends.containers import state  # noqa: PLC0415 - drivers are imported only when needed
    from sim.backends.containers.inventory import resolve_stack_id  # noqa: PLC0415

    name = resolve_stack_id(stack)
    saved = state.load(name)
    topology = parse_topology(saved.topology, f"the topology of stack {name}")
    return TopologyFile(saved.topology, topology), saved.plan


def unrequested_kinds(running: Plan) -> set[ServerKind]:
    """The kinds that run on request only, and that nobody requested for this running stack."""
    return {kind for kind, row in KINDS.items() if row.on_request and not running.of_kind(kind)}


@contextmanager
def _new_run(request: RunRequest, output: Output, selected: _Selected, stacks: int = 1) -> Iterator[Run]:
    """The run with its seed, clock and folder. The folder is removed if nothing was written there."""
    untested = request.untested(selected.file.topology, selected.scenarios)
    seed = secrets.randbelow(2**32) if request.seed is None else request.seed
    output.say(f"seed {seed}")
    run = Run(
        document=selected.file,
        environment=selected.environment,
        scenarios=selected.scenarios,
        seed=seed,
        runtime=request.runtime,
        strict=request.strict,
        directory=new_run_directory(request.reports, datetime.now(UTC)),
        clock=_clock(request, stacks),
        announce=output.announce,
        listen=output.listen,
        left_out=(*selected.left_out, *untested),
        options=request.to_repeat,
    )
    try:
        yield run
    except KeyboardInterrupt:
        page = run.directory / PAGE_FILE
        if page.exists():
            output.say(f"Report of the interrupted run: {page}")
        raise
    finally:
        if not any(run.directory.iterdir()):
            run.directory.rmdir()


def _clock(request: RunRequest, stacks: int) -> Clock:
    """The in-memory clock advances only while the scenario waits, so a busy machine changes no verdict.

    With several stacks the workers share one clock, which therefore has to run by itself.
    """
    if request.runtime != "fake":
        return SystemClock()
    return ScaledClock(FAKE_SPEED) if stacks > 1 or request.watched else SteppedClock()


def _on_one_stack(run: Run, options: StackOptions, planned: Plan, keep: Keep, output: Output) -> Record:
    """Start a stack for this run alone, and remove it unless it is to be kept."""
    with _started(run.document, options, planned, keep, output) as (stack, durations):
        record = replace(run, resets=True).on(stack, durations)
        stack.keep = keep.after(record.verdict)
        if stack.keep:
            output.say(f"kept: stack {stack.id} (sim down --stack {stack.id})")
    return record


@contextmanager
def _started(
    file: TopologyFile, options: StackOptions, planned: Plan, keep: Keep, output: Output
) -> Iterator[tuple[LiveStack, Mapping[str, float]]]:
    """A new stack, and how long its images and its start took."""
    from sim.backends.containers.engine import connect  # noqa: PLC0415 - drivers are imported only when needed
    from sim.backends.containers.lifecycle import start_stack  # noqa: PLC0415

    client = connect()
    began_s = time.monotonic()
    spec = prepare(client, file, options, output.say, planned)
    prepared_s = time.monotonic()
    with (
        output.startup(tuple(server.name for server in planned.servers)) as progress,
        start_stack(client, spec, progress, keep_on_failure=keep.policy != "never") as stack,
    ):
        progress.close()
        yield stack, {"images_s": round(prepared_s - began_s, 3), "up_s": round(time.monotonic() - prepared_s, 3)}


def _on_running_stack(run: Run, stack: str | None) -> Record:
    """Use a stack that is up, and leave it up."""
    from sim.backends.containers import freshness, state  # noqa: PLC0415
    from sim.backends.containers.engine import connect  # noqa: PLC0415
    from sim.backends.containers.inventory import resolve_stack_id  # noqa: PLC0415
    from sim.backends.containers.stack import open_and_heal_stack  # noqa: PLC0415
    from sim.backends.containers.watchdog import start_watchdog  # noqa: PLC0415

    found = open_and_heal_stack(connect(), resolve_stack_id(stack))
    freshness.refuse_half_reset(found.id)
    # If this process dies, the watchdog heals its faults; the stack stays up.
    with state.ownership(found.id), start_watchdog(found.id) as watchdog:
        record = replace(run, environment=found.plan.environment).on(found, {})
        watchdog.release()
    return record
