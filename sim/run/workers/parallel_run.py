"""``sim run --jobs``: spreads one run over several stacks of its own."""

from __future__ import annotations

import secrets
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace

from sim.backends.containers.startup import Progress
from sim.backends.preparing import StackOptions, TopologyFile, prepare_images
from sim.errors import BadInput
from sim.record import Record
from sim.run.execution import Keep, Output, Run
from sim.run.workers.coordinator import Coordinator
from sim.run.workers.messages import Assignment
from sim.run.workers.sizing import sized_stacks, useful_stacks
from sim.run.workers.worker import Worker, workers
from sim.scenario import Scenario
from sim.servers.planning.budget import budget
from sim.topology.plan.model import Plan
from sim.topology.resolved_image import ResolvedImage


@dataclass(frozen=True, slots=True)
class Parallel:
    """``worker`` is the module that each process runs; it knows the table of scenarios."""

    stacks: int
    keep: Keep
    worker: str


def default_jobs(document: TopologyFile, chosen: Sequence[Scenario], options: StackOptions, planned: Plan) -> int:
    """One stack, and small ones beside it where they shorten the run and fit into the free memory."""
    stacks = useful_stacks(chosen)
    if stacks == 1:
        return 1
    from sim.backends.containers.engine import connect  # noqa: PLC0415 - drivers are imported only when needed
    from sim.backends.containers.host import available_memory_bytes  # noqa: PLC0415

    beside = [plan for _, plan in sized_stacks(document, chosen, options, planned, stacks)[:-1]]
    return stacks if budget(planned, *available_memory_bytes(connect()), beside).fits else 1


def stacks_for(chosen: Sequence[Scenario], jobs: int, keep: Keep, say: Callable[[str], None]) -> int:
    """How many of the requested stacks these scenarios can use. Raises BadInput for options that exclude several."""
    if jobs == 1:
        return 1
    together = [scenario for scenario in chosen if not scenario.exclusive]
    used = max(1, min(jobs, len(together)))
    if used == 1:
        say("one stack: these scenarios cannot use more")
    elif keep.policy != "never" and len(together) < len(chosen):
        raise BadInput(
            "A stack that is kept would disturb the scenarios that need the machine to themselves.",
            next_step="leave out --keep, or run them (sim list) by themselves",
        )
    return used


def run_parallel(run: Run, options: StackOptions, planned: Plan, request: Parallel, output: Output) -> Record:
    """Run on several new stacks, each with its own worker process. ``planned``: a whole one's, without images."""
    fake = run.runtime == "fake"
    sized = sized_stacks(run.document, run.remaining, options, planned, request.stacks)
    began_s = time.monotonic()
    images = {} if fake else _images(run.document, options, [plan for _, plan in sized], output)
    durations = {} if fake else {"images_s": round(time.monotonic() - began_s, 3)}
    stem = "fake" if fake else secrets.token_hex(4)

    @contextmanager
    def show(worker: Worker) -> Iterator[Progress]:
        _, plan = sized[worker.assignment.number - 1]
        part = f", {len(plan.servers)} of the {len(planned.servers)} servers" if worker.small else ""
        output.say(f"{worker.label} of {request.stacks}: {worker.stack}{part}")
        with output.startup(tuple(server.name for server in plan.servers)) as progress:
            yield progress

    assignments = [
        Assignment(
            number=number,
            topology=run.document.text,
            wanted=replace(wanted, name=f"{stem}-{number}"),
            images=images,
            seed=run.seed,
            runtime=run.runtime,
            clock=run.clock,
            history=run.directory.resolve() / f"history-{number}.jsonl",
            keep_on_failure=request.keep.policy != "never",
            small=len(plan.servers) < len(planned.servers),
        )
        for number, (wanted, plan) in enumerate(sized, start=1)
    ]
    with workers(request.worker, assignments) as opened:
        return Coordinator(run, opened, output.announce, show, output.say, request.keep.after).run_all(durations)


def _images(
    document: TopologyFile, options: StackOptions, plans: Sequence[Plan], output: Output
) -> Mapping[str, ResolvedImage]:
    from sim.backends.containers.engine import connect  # noqa: PLC0415 - drivers are imported only when needed

    return prepare_images(connect(), document, options, output.say, plans[-1], beside=plans[:-1])
