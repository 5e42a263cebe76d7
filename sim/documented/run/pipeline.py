"""One run, from the request to the report: :func:`run_scenarios`."""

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
from sim.documented.record import BrokenPromise, LeftOut, Record, Shard
from sim.documented.report.write import PAGE_FILE
from sim.documented.run.batches import Batch, Division, divide
from sim.documented.run.execution import Keep, Output, Run
from sim.documented.run.expectation import Accepted, broken_promises, entries_of
from sim.documented.run.placement import StackPlacement, assign, places_for
from sim.documented.run.remaining_time import RemainingTime
from sim.documented.run.scheduler import Scheduler
from sim.documented.run.sharding import split
from sim.documented.run.skipping import skipped
from sim.documented.run.verdict_feed import VerdictFeed
from sim.documented.topology.promises import given_up
from sim.errors import BadInput
from sim.not_checked import NotChecked
from sim.report.folders import new_run_directory
from sim.scenario import Scenario
from sim.support.shard_choice import ShardChoice
from sim.support.wording import Say
from sim.topology.load import TopologyFile, read_topology_file
from sim.topology.model import Topology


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
    shard: ShardChoice | None = None
    named: frozenset[str] = frozenset()
    essential: bool = False
    whole: bool = False
    accepted: Accepted = field(default_factory=Accepted)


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


def selection_for(request: RunRequest, say: Say) -> Selection:
    """For a run and for its ``--dry-run``. It only reads. Raises BadInput."""
    backend = BACKENDS[request.backend] if isinstance(request.backend, str) else request.backend
    topology_path = request.options.topology_path
    running = backend.find(request.stack, topology_path, say) if request.reuse else None
    file = running.file if running else read_topology_file(topology_path, say)

    chosen, not_essential = _chosen(request, file.topology)
    places = places_for(backend, file, request.options, running)
    assigned, left_out = assign(chosen, places)
    broken = broken_promises(file.topology, chosen, left_out, request.accepted, whole=request.whole)
    if not (assigned or broken or any(one.name in request.named or not one.not_checked for one in left_out)):
        raise BadInput(
            f"None of the matching scenarios can run on this {places[0].noun}.",
            evidence="; ".join(dict.fromkeys(one.reason for one in left_out)),
            next_step=f"other scenarios (sim list), or a {places[0].noun} that has what they need",
        )

    division, shards = Division(request.jobs, request.keep, request.serial, request.watched), tuple[Shard, ...]()
    if request.shard:
        shards = split(chosen, request.shard.count, file.topology, places[0].options.environment)
        own = shards[request.shard.number - 1].scenarios
        say(f"shard {request.shard.number}/{request.shard.count}: {len(own)} of {len(chosen)} scenarios")
        division = replace(division, shard=frozenset(own))
    batches, without_stack = divide(assigned, division, say)
    scenarios = _in_order(chosen, batches)
    everywhere = tuple(scenario for _, some in assigned for scenario in some) if shards else scenarios
    skips = [one for one in (*left_out, *without_stack) if division.runs(one.name)]
    left_out = tuple(replace(one, named=one.name in request.named) for one in (*skips, *not_essential))
    main = assigned[0][0] if assigned else places[0]
    return Selection(file, scenarios, batches, left_out, main, everywhere, shards, broken)


def _chosen(request: RunRequest, topology: Topology) -> tuple[Sequence[Scenario], list[LeftOut]]:
    """The scenarios to place, and those that ``--essential`` leaves out although they were named."""
    matching = request.choose(topology)
    if not request.essential:
        return matching, []
    chosen = [scenario for scenario in matching if scenario.essential]
    dropped = [scenario for scenario in matching if not scenario.essential]
    return chosen, [skipped(one, "it is not essential", NotChecked.LEFT_OUT, "omit --essential") for one in dropped]


def run_scenarios(request: RunRequest, output: Output) -> Record:
    """Run the requested scenarios and write the report into ``request.reports``/``run_id``.

    Raises BadInput before anything starts. A stack that cannot be started or removed raises SimError, and Ctrl-C
    KeyboardInterrupt, after the report of what has run.
    """
    chosen = selection_for(request, output.say)
    with _new_run(request, chosen, output) as run:
        # Not the run's clock, which is simulated in memory: the user waits in real time.
        verdicts = VerdictFeed(len(chosen.scenarios), RemainingTime(chosen.batches), time.monotonic, output.verdict)
        scheduler = Scheduler(run, output, verdicts, request.worker)
        scheduler.execute(chosen.batches)
        record = scheduler.report()
    for note in request.accepted.notes(record, _promise_keys(chosen)):
        output.say(note)
    return record


def _promise_keys(chosen: Selection) -> list[str]:
    """All that the topology gives up, also where no selected scenario tests it."""
    return [one.key for one in given_up(chosen.file.topology)] + [one.key for one in chosen.broken_promises]


def _in_order(chosen: Sequence[Scenario], batches: Sequence[Batch]) -> tuple[Scenario, ...]:
    """The scenarios as they will run, in the order of the request."""
    running = {scenario.name: scenario for batch in batches for scenario in batch.scenarios}
    return tuple(running[scenario.name] for scenario in chosen if scenario.name in running)


@contextmanager
def _new_run(request: RunRequest, chosen: Selection, output: Output) -> Iterator[Run]:
    """The run with its seed, clock and folder. The folder is removed if nothing was written there."""
    file, scenarios, batches, main = chosen.file, chosen.scenarios, chosen.batches, chosen.main
    left_out = (*chosen.left_out, *request.untested(file.topology, chosen.everywhere))
    seed = secrets.randbelow(2**32) if request.seed is None else request.seed
    output.say(f"seed {seed}")
    run = Run(
        document=file,
        environment=main.options.environment,
        scenarios=scenarios,
        seed=seed,
        runtime=main.backend.runtime,
        strict=request.strict,
        directory=new_run_directory(request.reports, datetime.now(UTC)),
        clock=main.backend.clock(free_running=request.watched or any(len(batch.stacks) > 1 for batch in batches)),
        announce=output.announce,
        listen=output.listen,
        left_out=left_out,
        entries=entries_of(scenarios, left_out, chosen.broken_promises, request.accepted),
        broken_promises=chosen.broken_promises,
        options=request.to_repeat,
        shard=request.shard.number if request.shard else 0,
        shards=chosen.shards,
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
