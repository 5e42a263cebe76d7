"""The second half of a run: observations on a running stack → verdicts → report."""

from __future__ import annotations

import itertools
import os
from collections.abc import Callable, Mapping, Sequence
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
from sim.scenario import Scenario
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
    """Collect the current state of each server, and the logs that help to explain these results."""
    servers = stack.rows()
    return StackResult(
        stack=stack.id,
        plan=stack.plan,
        secrets=stack.secrets,
        host=stack.machine(),
        timeline=stack.timeline(),
        results=results,
        servers=servers,
        logs={name: stack.logs(name) for name in _suspects(results, servers)},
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
    shard: int = 0
    shards: tuple[Shard, ...] = ()
    conclude: Callable[[LiveVerdict], None] | None = None
    entries: tuple[Entry, ...] = ()
    broken_promises: tuple[BrokenPromise, ...] = ()

    @property
    def history(self) -> Path:
        return self.directory / HISTORY_FILE

    def on(self, stack: StackUnderTest, durations: Mapping[str, float]) -> Record:
        """Run the scenarios, judge them and write the report.

        On Ctrl-C, the observations so far are judged and reported before the interrupt is raised again.
        """
        started_at, numbers, total = datetime.now(UTC), itertools.count(1), len(self.scenarios)
        steps = [(scenario,) for scenario in self.scenarios]
        result, spent, interrupt = self.observe(stack, steps, lambda one: self.announce(one, next(numbers), total))
        record = self.report((result,), started_at, {**durations, **spent}, interrupted=interrupt is not None)
        if interrupt is not None:
            raise interrupt
        return record

    def observe(
        self, stack: StackUnderTest, steps: Sequence[Step], announce: Callable[[Scenario], None], from_s: float = 0.0
    ) -> tuple[StackResult, Mapping[str, float], KeyboardInterrupt | None]:
        """Run and judge these steps. Also returns how long that took, and the interrupt that ended it early.

        The history's times go on from ``from_s``, so that those of two batches do not overlap.
        """
        self.begin()
        began_s, history = self.clock.now_s(), History(self.history, self.listen)
        runner = ScenarioRunner(
            self.document.topology, stack, self.clock, self.seed, history, began_s - from_s, self.resets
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
        resets_s = sum(float(o.detail.get("took_s", 0.0)) for o in history.of(RESET))
        spent = {"scenarios_s": round(self.clock.now_s() - began_s, 3), "resets_s": round(resets_s, 3)}
        history.forget()  # the judges read the file, and two copies would set the peak of memory
        results = self.judged(self.history, [scenario for step in steps for scenario in step], images_of(stack.plan))
        return result_of(stack, self.runtime, results), spent, interrupt

    def record_rig_fault(self, scenarios: Sequence[Scenario], message: str, t_s: float) -> None:
        """Record why these scenarios did not run."""
        history = History(self.history)
        for scenario in scenarios:
            history.append(Observation(t_s, scenario.name, "rig", RIG_FAULT, "", Outcome.FAILED, {"message": message}))
        history.close()

    def begin(self) -> None:
        """Write the files that a run's folder has from the start."""
        (self.directory / TOPOLOGY_FILE).write_text(self.document.text, encoding="utf-8")

    def judged(
        self, history: Path, scenarios: Sequence[Scenario], images: Mapping[str, ResolvedImage]
    ) -> tuple[ScenarioResult, ...]:
        """Judge these scenarios by the history that they wrote on a stack with these images."""
        return judge_history(history, scenarios, self.document.topology, self.environment, images)

    def report(
        self,
        accounts: Sequence[StackResult],
        started_at: datetime,
        durations: Mapping[str, float],
        *,
        interrupted: bool = False,
    ) -> Record:
        """Write the record and the report of all stacks. Scenarios that ran on none of them are UNKNOWN.

        The run's history must be closed and complete. ``latest`` stays with the last run that was not interrupted.
        """
        labelled = [account.labelled_with_stack() for account in accounts] if len(accounts) > 1 else list(accounts)
        largest = max(labelled, key=lambda one: (self._elsewhere(one) == ("", ""), len(one.plan.servers)), default=None)
        leading = [largest] if largest else []
        images = {name: image for account in (*labelled, *leading) for name, image in images_of(account.plan).items()}
        played = {
            result.name: replace(result, runtime=runtime, environment=environment)
            for account in labelled
            for runtime, environment in (self._elsewhere(account),)
            for result in account.results
        }
        asked = {part for scenario in self.scenarios if scenario.name in played for part in scenario.stand_ins}
        images = {name: image for name, image in images.items() if name in asked or name not in OPERATOR_PARTS}
        unplayed = [scenario for scenario in self.scenarios if scenario.name not in played]
        if unplayed:
            played |= {result.name: result for result in self.judged(self.history, unplayed, images)}
        results = tuple(played[scenario.name] for scenario in self.scenarios)
        departures = dict.fromkeys(one for account in (*leading, *labelled) for one in account.plan.departures)
        record = Record(
            run_id=self.directory.name,
            started_at=started_at.isoformat(timespec="seconds"),
            environment=self.environment,
            seed=self.seed,
            runtime=self.runtime,
            host=largest.host if largest else replace(describe_without_engine(), engine=""),
            images=tuple(ImageRow.of(image) for _, image in sorted(images.items())),
            scenarios=results,
            verdict=Status.UNKNOWN,
            strict=self.strict,
            stack=largest.stack if largest else "",
            stacks=tuple(account.stack for account in labelled) if len(labelled) > 1 else (),
            platform=largest.plan.platform if largest else self.document.topology.name,
            version=__version__,
            servers=tuple(server for account in labelled for server in account.servers),
            timeline=tuple(span for account in labelled for span in account.timeline),
            departures=tuple(departures),
            contradictions=tuple(
                ContradictionRow.of(entry, must_change=must_change(entry.id, self.document.topology))
                for entry in self.document.topology.contradictions
            ),
            durations=durations,
            left_out=self.left_out,
            interrupted=interrupted,
            options=self.options,
            minutes={s.name: s.parameters["minutes"] for s in self.scenarios if "minutes" in s.parameters},
            server_versions=chosen_versions(),
            shard=self.shard,
            shards=self.shards,
            entries=self.entries,
            broken_promises=self.broken_promises,
        )
        written = write_run(
            self.directory,
            closed(record),
            read_history(self.history),
            {name: text for account in labelled for name, text in account.logs.items()},
            [secret for account in labelled for secret in account.secrets.values()],
            topology=self.document.topology,
        )
        if not interrupted:
            point_latest(self.directory.parent, self.directory)
        return written

    def _elsewhere(self, account: StackResult) -> tuple[str, str]:
        """The stack's runtime and environment; each empty where it is the run's."""
        runtime, environment = account.runtime, account.plan.environment
        return "" if runtime == self.runtime else runtime, "" if environment == self.environment else environment


def _suspects(results: tuple[ScenarioResult, ...], servers: tuple[ServerRow, ...]) -> tuple[str, ...]:
    """Servers whose logs may explain a failure: those that do not run, and all of a kind that a failed claim needs.

    So may those of a claim that was repeated: a stall that contention excuses can still be the server's own.
    """
    kinds: set[str] = set()
    for result in results:
        if (result.verdict is Status.FAIL and not result.shows_corrected_damage) or result.attempts > 1:
            kinds.update(result.needs)
    return tuple(s.name for s in servers if s.kind in kinds or s.state not in {"ready", "running"})
