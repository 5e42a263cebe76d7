"""Runs scenarios on a stack that is up, judges their observations, and writes the run's report."""

from __future__ import annotations

import itertools
import os
from collections.abc import Callable, Container, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Protocol

from sim import __version__
from sim.checks.operations import RESET, RIG_FAULT
from sim.clock import Clock
from sim.cluster.protocol import OPERATOR_PARTS
from sim.documented.backends.stack_under_test import StackUnderTest
from sim.documented.checks.closing import closed
from sim.documented.checks.corrections import must_change
from sim.documented.checks.judging import judge_history
from sim.documented.containers.startup import Progress
from sim.documented.record import BrokenPromise, ContradictionRow, ImageRow, LeftOut, Record, ScenarioResult, Shard
from sim.documented.report.write import write_run
from sim.documented.run.attempts import images_of
from sim.documented.run.lanes import Step
from sim.documented.run.live_verdict import LiveVerdict, VerdictUpdate
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.documented.run.session import StackSession
from sim.engine.host import describe_without_engine
from sim.engine.host_facts import Host
from sim.engine.images.server_versions import chosen_versions
from sim.history import History, Observation, Outcome, read_history
from sim.report.folders import point_latest
from sim.scenario import LoadTargets, Scenario
from sim.stacks.server_rows import ServerRow, StartupSpan
from sim.support.stored_files import HISTORY_FILE, TOPOLOGY_FILE
from sim.topology.load import TopologyFile
from sim.topology.plan.model import Plan
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Entry, Status


class StartupDisplay(Progress, Protocol):
    """Shows servers that start; closed before other output follows."""

    def close(self) -> None: ...


class Announce(Protocol):
    """Called before each scenario, with the stack's label if there are several."""

    def __call__(self, scenario: Scenario, number: int, total: int, stack: str = "", /) -> None: ...


@dataclass(frozen=True, slots=True)
class Output:
    """The callbacks that display a run's progress.

    ``startup`` shows these servers while they start; ``listen`` gets observations, and ``verdict`` each verdict.
    """

    say: Callable[[str], None]
    announce: Announce
    startup: Callable[[tuple[str, ...]], AbstractContextManager[StartupDisplay]]
    listen: Callable[[Observation], None] | None = None
    verdict: Callable[[VerdictUpdate], None] = lambda _: None


@dataclass(frozen=True, slots=True)
class Keep:
    """When a run's own stack stays up: ``never``, ``on-failure`` or ``always``."""

    policy: str = "never"

    def after(self, verdict: Status) -> bool:
        return self.policy == "always" or (self.policy == "on-failure" and verdict is not Status.PASS)


@dataclass(frozen=True, slots=True)
class StackResult:
    """What a report contains about one stack and the scenarios that ran there.

    ``logs``: server → log, for the servers that may explain a failure. ``secrets`` are passed along so that the report
    can redact them.
    """

    stack: str
    plan: Plan
    secrets: Mapping[str, str]
    host: Host
    timeline: tuple[StartupSpan, ...]
    results: tuple[ScenarioResult, ...]
    servers: tuple[ServerRow, ...] = ()
    logs: Mapping[str, str] = field(default_factory=dict)
    runtime: str = ""

    def labelled_with_stack(self) -> StackResult:
        """A copy with the stack's name on every server.

        For reports on several stacks, which have servers of the same names.
        """
        return replace(
            self,
            timeline=tuple(replace(span, stack=self.stack) for span in self.timeline),
            results=tuple(replace(result, stack=self.stack) for result in self.results),
            servers=tuple(replace(server, stack=self.stack) for server in self.servers),
            logs={f"{self.stack}.{name}": text for name, text in self.logs.items()},
        )


def result_of(stack: StackUnderTest, runtime: str, results: tuple[ScenarioResult, ...]) -> StackResult:
    """Collects the current state of each server, and the logs that help to explain these results."""
    servers = stack.rows()
    return StackResult(
        stack=stack.id,
        plan=stack.plan,
        secrets=stack.secrets,
        host=stack.machine(),
        timeline=stack.timeline(),
        results=results,
        servers=servers,
        logs={name: stack.logs(name) for name in _servers_with_relevant_logs(results, servers)},
        runtime=runtime,
    )


@dataclass(frozen=True, slots=True)
class Run:
    """The settings of one run.

    ``directory`` is the run's own folder; ``clock`` is the platform's. ``listen`` is called with each observation as it
    is made. ``resets``: the platform belongs to this run, and is reset after scenarios that change it. ``conclude`` is
    called with each verdict as it is reached. ``left_out``, ``options``, ``shard``, ``shards``, ``entries`` and
    ``broken_promises`` are those of the record.
    """

    document: TopologyFile
    environment: str
    scenarios: tuple[Scenario, ...]
    seed: int
    runtime: str
    strict: bool
    directory: Path
    clock: Clock
    announce: Callable[[Scenario, int, int], None]
    listen: Callable[[Observation], None] | None = None
    resets: bool = False
    left_out: tuple[LeftOut, ...] = ()
    options: tuple[str, ...] = ()
    drill_arguments: tuple[str, ...] = ()
    shard: int = 0
    shards: tuple[Shard, ...] = ()
    conclude: Callable[[LiveVerdict], None] | None = None
    entries: tuple[Entry, ...] = ()
    broken_promises: tuple[BrokenPromise, ...] = ()
    targets: LoadTargets = field(default_factory=LoadTargets)

    @property
    def history(self) -> Path:
        return self.directory / HISTORY_FILE

    def on(self, stack: StackUnderTest, durations: Mapping[str, float]) -> Record:
        """Runs the scenarios, judges them and writes the report.

        On Ctrl-C, the observations so far are judged and reported before the interrupt is raised again.
        """
        started_at, numbers = datetime.now(UTC), itertools.count(1)

        def announce(scenario: Scenario) -> None:
            self.announce(scenario, next(numbers), len(self.scenarios))

        steps = [(scenario,) for scenario in self.scenarios]
        result, spent, interrupt = self.observe(stack, steps, announce)
        record = self.report((result,), started_at, {**durations, **spent}, interrupted=interrupt is not None)
        if interrupt is not None:
            raise interrupt
        return record

    def observe(
        self, stack: StackUnderTest, steps: Sequence[Step], announce: Callable[[Scenario], None], from_s: float = 0.0
    ) -> tuple[StackResult, Mapping[str, float], KeyboardInterrupt | None]:
        """Runs and judges these steps. Also returns how long that took, and the interrupt that ended it early.

        The history's times go on from ``from_s``, so that those of two batches do not overlap.
        """
        self.begin()
        began_s, history = self.clock.now_s(), History(self.history, self.listen)
        runner = ScenarioRunner(
            self.document.topology, stack, self.clock, self.seed, history, began_s - from_s, self.resets, self.targets
        )
        session = StackSession(runner, self.conclude)
        interrupt: KeyboardInterrupt | None = None
        try:
            session.start_metering(os.getpid())
            for step in steps:
                session.run(step, announce)
            session.record_signals()
        except KeyboardInterrupt as error:
            interrupt = error
        finally:
            session.close()
        resets_s = sum(float(reset.detail.get("took_s", 0.0)) for reset in history.of(RESET))
        spent = {"scenarios_s": round(self.clock.now_s() - began_s, 3), "resets_s": round(resets_s, 3)}
        history.forget()  # the judges read the file, and two copies would set the peak of memory
        scenarios = list(itertools.chain.from_iterable(steps))
        results = self.judged(self.history, scenarios, images_of(stack.plan))
        return result_of(stack, self.runtime, results), spent, interrupt

    def record_rig_fault(self, scenarios: Sequence[Scenario], message: str, t_s: float) -> None:
        """Records why these scenarios did not run."""
        history = History(self.history)
        for scenario in scenarios:
            history.append(Observation(t_s, scenario.name, "rig", RIG_FAULT, "", Outcome.FAILED, {"message": message}))
        history.close()

    def begin(self) -> None:
        """Writes the files that a run's folder has from the start."""
        (self.directory / TOPOLOGY_FILE).write_text(self.document.text, encoding="utf-8")

    def judged(
        self, history: Path, scenarios: Sequence[Scenario], images: Mapping[str, ResolvedImage]
    ) -> tuple[ScenarioResult, ...]:
        """Judges these scenarios by the history that they wrote on a stack with these images."""
        return judge_history(history, scenarios, self.document.topology, self.environment, images)

    def report(
        self,
        stack_results: Sequence[StackResult],
        started_at: datetime,
        durations: Mapping[str, float],
        *,
        interrupted: bool = False,
    ) -> Record:
        """Writes the record and the report of all stacks. Scenarios that ran on none of them are UNKNOWN.

        The run's history must be closed and complete. ``latest`` stays with the last run that was not interrupted.
        """
        stacks = list(stack_results)
        if len(stacks) > 1:
            stacks = [stack.labelled_with_stack() for stack in stacks]
        main = self._main_stack(stacks)
        results = self._results_by_name(stacks)
        images = self._images_in_use(stacks, main, results)
        if not_run := [scenario for scenario in self.scenarios if scenario.name not in results]:
            results |= {result.name: result for result in self.judged(self.history, not_run, images)}
        record = self._record(stacks, main, results, images, started_at)
        record = closed(replace(record, durations=durations, interrupted=interrupted))

        logs: dict[str, str] = {}
        secrets: list[str] = []
        for stack in stacks:
            logs |= stack.logs
            secrets += stack.secrets.values()
        history = read_history(self.history)
        written = write_run(self.directory, record, history, logs, secrets, topology=self.document.topology)
        if not interrupted:
            point_latest(self.directory.parent, self.directory)
        return written

    def _main_stack(self, stacks: Sequence[StackResult]) -> StackResult | None:
        """Returns the stack that stands for the run: the largest, preferably of the run's runtime and environment."""

        def rank(stack: StackResult) -> tuple[bool, int]:
            return not any(self._other_place(stack)), len(stack.plan.servers)

        return max(stacks, key=rank, default=None)

    def _other_place(self, stack: StackResult) -> tuple[str, str]:
        """Returns the stack's runtime and environment, each empty where it is the run's."""
        runtime = "" if stack.runtime == self.runtime else stack.runtime
        environment = "" if stack.plan.environment == self.environment else stack.plan.environment
        return runtime, environment

    def _results_by_name(self, stacks: Sequence[StackResult]) -> dict[str, ScenarioResult]:
        results = {}
        for stack in stacks:
            runtime, environment = self._other_place(stack)
            for result in stack.results:
                results[result.name] = replace(result, runtime=runtime, environment=environment)
        return results

    def _images_in_use(
        self, stacks: Sequence[StackResult], main: StackResult | None, have_run: Container[str]
    ) -> dict[str, ResolvedImage]:
        """Returns the images of all stacks by component. An operator's is listed only if a scenario has used it."""
        images: dict[str, ResolvedImage] = {}
        for stack in stacks:
            images |= images_of(stack.plan)
        if main:  # where stacks differ, its images count
            images |= images_of(main.plan)
        used_operators: set[str] = set()
        for scenario in self.scenarios:
            if scenario.name in have_run:
                used_operators.update(scenario.stand_ins)
        return {name: image for name, image in images.items() if name in used_operators or name not in OPERATOR_PARTS}

    def _record(
        self,
        stacks: Sequence[StackResult],
        main: StackResult | None,
        results: Mapping[str, ScenarioResult],
        images: Mapping[str, ResolvedImage],
        started_at: datetime,
    ) -> Record:
        """Assembles the record, still without its verdict and durations."""
        topology = self.document.topology
        departures = list(main.plan.departures) if main else []
        servers: list[ServerRow] = []
        timeline: list[StartupSpan] = []
        for stack in stacks:
            departures += stack.plan.departures
            servers += stack.servers
            timeline += stack.timeline
        contradictions = tuple(
            ContradictionRow.of(contradiction, must_change=must_change(contradiction.id, topology))
            for contradiction in topology.contradictions
        )
        minutes = {
            scenario.name: scenario.parameters["minutes"]
            for scenario in self.scenarios
            if "minutes" in scenario.parameters
        }
        return Record(
            run_id=self.directory.name,
            started_at=started_at.isoformat(timespec="seconds"),
            environment=self.environment,
            seed=self.seed,
            runtime=self.runtime,
            host=main.host if main else replace(describe_without_engine(), engine=""),
            images=tuple(ImageRow.of(images[component]) for component in sorted(images)),
            scenarios=tuple(results[scenario.name] for scenario in self.scenarios),
            verdict=Status.UNKNOWN,
            strict=self.strict,
            stack=main.stack if main else "",
            stacks=tuple(stack.stack for stack in stacks) if len(stacks) > 1 else (),
            platform=main.plan.platform if main else topology.name,
            version=__version__,
            servers=tuple(servers),
            timeline=tuple(timeline),
            departures=tuple(dict.fromkeys(departures)),
            contradictions=contradictions,
            left_out=self.left_out,
            options=self.options,
            drill_arguments=self.drill_arguments,
            minutes=minutes,
            server_versions=chosen_versions(),
            shard=self.shard,
            shards=self.shards,
            entries=self.entries,
            broken_promises=self.broken_promises,
        )


def _servers_with_relevant_logs(results: tuple[ScenarioResult, ...], servers: tuple[ServerRow, ...]) -> list[str]:
    """Returns the servers that do not run, and those of each kind that a failed or repeated scenario needs.

    A repeated one counts because a stall that contention excuses can still be the server's own.
    """
    kinds: set[str] = set()
    for result in results:
        has_failed = result.verdict is Status.FAIL and not result.shows_corrected_damage
        if has_failed or result.attempts > 1:
            kinds.update(result.needs)
    return [server.name for server in servers if server.kind in kinds or server.state not in {"ready", "running"}]
