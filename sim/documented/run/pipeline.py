"""One run of ``sim run``, from the request to the report: :func:`run_scenarios`.

It chooses the scenarios, assigns each to a backend and an environment (:mod:`.placement`), divides them into batches
of stacks (:mod:`.batches`), runs those (:mod:`.scheduler`), and writes the report (:mod:`.execution`).
"""

from __future__ import annotations

import secrets
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from pathlib import Path

from sim.documented.backends.interface import Backend
from sim.documented.backends.preparing import StackOptions
from sim.documented.backends.table import BACKENDS
from sim.documented.journeys.declared import journeys_left_to_manifests
from sim.documented.record import BrokenPromise, LeftOut, Record, Shard
from sim.documented.report.write import PAGE_FILE
from sim.documented.run.batches import Batch, Division, divide
from sim.documented.run.execution import Keep, Output, Run
from sim.documented.run.expectation import Accepted, broken_promises, entries_of
from sim.documented.run.load_targets import earlier_run, has_objective, objectives_for, unmeasurable
from sim.documented.run.placement import Assigned, StackPlacement, assign, places_for
from sim.documented.run.remaining_time import RemainingTime
from sim.documented.run.scheduler import Scheduler
from sim.documented.run.sharding import split
from sim.documented.run.skipping import skipped
from sim.documented.run.verdict_feed import VerdictFeed
from sim.documented.topology.promises import given_up
from sim.errors import BadInput
from sim.load.journeys.unknown_placeholders import unknown_placeholders
from sim.not_checked import NotChecked
from sim.report.folders import new_run_directory
from sim.scenario import LoadTargets, Scenario
from sim.support.settings.project import Project
from sim.support.shard_choice import ShardChoice
from sim.support.wording import Say
from sim.topology.load import TopologyFile, read_topology_file
from sim.topology.model import Topology
from sim.topology.programs import with_images


@dataclass(frozen=True, slots=True)
class RunRequest:
    """What the user asked for.

    ``choose`` returns the requested scenarios for a topology, ``untested`` what the report lists beside them. They run
    on new stacks of the ``backend`` with these ``options``, ``jobs`` at a time (None: sim decides), whose processes run
    the module ``worker``; or with ``reuse`` on its ``stack`` that is up. ``serial``: one scenario at a time on each
    stack. ``watched``: somebody follows the run. ``to_repeat``: the options that a repetition needs. ``shard``: only
    that part of the scenarios runs.

    ``named``: the scenarios that were asked for by their exact name. ``essential``: only the essential ones of those
    chosen run. ``whole``: no pattern narrows the run, so it answers for every promise of the document.

    The load tests are held to the objectives of the ``project``, and compared with the report ``against``.
    """

    choose: Callable[[Topology], Sequence[Scenario]]
    options: StackOptions
    reports: Path
    seed: int | None = None
    backend: Backend | str = "docker"
    strict: bool = False
    keep: Keep = field(default_factory=Keep)
    jobs: int | None = 1
    serial: bool = False
    worker: str = ""
    reuse: bool = False
    stack: str | None = None
    watched: bool = False
    untested: Callable[[Topology, Sequence[Scenario]], tuple[LeftOut, ...]] = lambda *_: ()
    to_repeat: tuple[str, ...] = ()
    drill_arguments: tuple[str, ...] = ()
    shard: ShardChoice | None = None
    named: frozenset[str] = frozenset()
    essential: bool = False
    whole: bool = False
    accepted: Accepted = field(default_factory=Accepted)
    project: Project = field(default_factory=Project)
    against: Path | None = None


@dataclass(frozen=True, slots=True)
class Selection:
    """What a request comes to: the ``scenarios`` that run, in the order of the request, and what is left out.

    ``main`` is the run's place, and ``everywhere`` are its scenarios, for all ``shards`` together.
    """

    file: TopologyFile
    scenarios: tuple[Scenario, ...]
    batches: Sequence[Batch]
    left_out: tuple[LeftOut, ...]
    main: StackPlacement
    everywhere: tuple[Scenario, ...]
    shards: tuple[Shard, ...]
    broken_promises: tuple[BrokenPromise, ...]
    targets: LoadTargets


def selection_for(request: RunRequest, say: Say) -> Selection:
    """Decides which scenarios run, and on which stacks. It changes nothing, so ``--dry-run`` uses it too.

    Raises BadInput.
    """
    backend = BACKENDS[request.backend] if isinstance(request.backend, str) else request.backend
    topology_path = request.options.topology_path
    running = backend.find(request.stack, topology_path, say) if request.reuse else None
    file = running.file if running else read_topology_file(topology_path, say)

    with_users_images = with_images(file.topology, running.plan.users_images if running else request.options.images)
    chosen, not_essential = _choose(request, with_users_images)
    if for_manifests := journeys_left_to_manifests(file.topology):
        say(f"left to sim verify, since they name nothing in the topology: the journeys {', '.join(for_manifests)}")
    for journey in (journey for journey in request.project.journeys if journey.name not in for_manifests):
        for unknown in unknown_placeholders(journey):
            say(f"warning: journey {journey.name}: {unknown}")
    places = places_for(backend, file, request.options, running)
    objectives = objectives_for(request.project, file.topology, places[0].options.environment, say)
    required = request.named | {one.name for one in chosen if has_objective(one, objectives, file.topology)}
    assigned, without_place = assign(chosen, places)
    broken = broken_promises(file.topology, chosen, without_place, request.accepted, whole=request.whole)
    if not (assigned or broken):
        _require_reportable_skip(without_place, required, places[0].noun)

    main = assigned[0][0] if assigned else places[0]
    earlier = None
    if request.against is not None:
        placed = _all_scenarios(assigned)
        earlier = earlier_run(request.against, placed, main.backend.runtime, main.options.environment, say)

    division = Division(request.jobs, request.keep, request.serial, request.watched)
    shards: tuple[Shard, ...] = ()
    if request.shard:
        shards = split(chosen, request.shard.count, file.topology, places[0].options.environment)
        names = shards[request.shard.number - 1].scenarios
        say(f"shard {request.shard.number}/{request.shard.count}: {len(names)} of {len(chosen)} scenarios")
        division = replace(division, shard=frozenset(names))
    batches, without_stack = divide(assigned, division, say)

    scenarios = _in_requested_order(chosen, batches)
    skips = [skip for skip in (*without_place, *without_stack) if division.runs(skip.name)]
    skips += unmeasurable(objectives, file.topology, request.named)
    return Selection(
        file=file,
        scenarios=scenarios,
        batches=batches,
        left_out=tuple(replace(skip, named=skip.name in required) for skip in (*skips, *not_essential)),
        main=main,
        everywhere=_all_scenarios(assigned) if shards else scenarios,
        shards=shards,
        broken_promises=broken,
        targets=LoadTargets(objectives, earlier),
    )


def _choose(request: RunRequest, topology: Topology) -> tuple[Sequence[Scenario], list[LeftOut]]:
    """Returns the scenarios to place, and those that ``--essential`` leaves out although they were named."""
    chosen, left_out = [], []
    for scenario in request.choose(topology):
        if scenario.essential or not request.essential:
            chosen.append(scenario)
        else:
            left_out.append(skipped(scenario, "it is not essential", NotChecked.LEFT_OUT, "omit --essential"))
    return chosen, left_out


def _require_reportable_skip(skips: Sequence[LeftOut], named: frozenset[str], noun: str) -> None:
    """For a run without a scenario: raises BadInput unless a skipped one makes its verdict UNKNOWN."""
    if any(skip.name in named or not skip.not_checked for skip in skips):
        return
    raise BadInput(
        f"None of the matching scenarios can run on this {noun}.",
        evidence="; ".join(dict.fromkeys(skip.reason for skip in skips)),
        next_step=f"other scenarios (sim list), or a {noun} that has what they need",
    )


def _all_scenarios(assigned: Assigned) -> tuple[Scenario, ...]:
    scenarios: list[Scenario] = []
    for _place, of_place in assigned:
        scenarios += of_place
    return tuple(scenarios)


def _in_requested_order(chosen: Sequence[Scenario], batches: Sequence[Batch]) -> tuple[Scenario, ...]:
    """Returns the batches' scenarios, which are fitted to their stacks, in the order of ``chosen``."""
    fitted: dict[str, Scenario] = {}
    for batch in batches:
        fitted |= {scenario.name: scenario for scenario in batch.scenarios}
    return tuple(fitted[scenario.name] for scenario in chosen if scenario.name in fitted)


def run_scenarios(request: RunRequest, output: Output) -> Record:
    """Runs the requested scenarios and writes the report into ``request.reports``/``run_id``.

    Raises BadInput before anything starts. A stack that cannot be started or removed raises SimError, and Ctrl-C
    KeyboardInterrupt, after the report of what has run.
    """
    selection = selection_for(request, output.say)
    with _new_run(request, selection, output) as run:
        remaining_time = RemainingTime(selection.batches)
        # Not the run's clock, which tests simulate: the user waits in real time.
        verdicts = VerdictFeed(len(selection.scenarios), remaining_time, time.monotonic, output.verdict)
        scheduler = Scheduler(run, output, verdicts, request.worker)
        scheduler.execute(selection.batches)
        record = scheduler.report()
    for note in request.accepted.notes(record, _promise_keys(selection)):
        output.say(note)
    return record


def _promise_keys(selection: Selection) -> list[str]:
    """Returns the keys of all promises that the topology gives up, also where no selected scenario tests them."""
    keys = [promise.key for promise in given_up(selection.file.topology)]
    return keys + [promise.key for promise in selection.broken_promises]


@contextmanager
def _new_run(request: RunRequest, selection: Selection, output: Output) -> Iterator[Run]:
    """Creates the run with its seed, clock and folder. Removes the folder afterwards if it is still empty."""
    file, scenarios, batches, main = selection.file, selection.scenarios, selection.batches, selection.main
    left_out = (*selection.left_out, *request.untested(file.topology, selection.everywhere))
    seed = secrets.randbelow(2**32) if request.seed is None else request.seed
    output.say(f"seed {seed}")
    has_workers = any(len(batch.stacks) > 1 for batch in batches)
    run = Run(
        document=file,
        environment=main.options.environment,
        scenarios=scenarios,
        seed=seed,
        runtime=main.backend.runtime,
        strict=request.strict,
        directory=new_run_directory(request.reports, datetime.now(UTC)),
        clock=main.backend.clock(free_running=request.watched or has_workers),
        announce=output.announce,
        listen=output.listen,
        left_out=left_out,
        entries=entries_of(scenarios, left_out, selection.broken_promises, request.accepted),
        broken_promises=selection.broken_promises,
        options=request.to_repeat,
        drill_arguments=request.drill_arguments,
        shard=request.shard.number if request.shard else 0,
        shards=selection.shards,
        targets=selection.targets,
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
