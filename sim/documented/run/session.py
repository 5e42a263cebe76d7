"""Runs the scenarios of a run on one running stack, in this process or in a worker's."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, field, replace

from sim.clock import Clock
from sim.documented.failed_requests.monitoring import record_signals
from sim.documented.run.lanes import Step, run_together
from sim.documented.run.live_verdict import LiveVerdict
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.engine.contention.meter import metering
from sim.scenario import Scenario
from sim.support.contention import MOST_ATTEMPTS


@dataclass(slots=True)
class StackSession:
    """Runs steps one after another, and resets the stack before a step where the one before has changed it.

    A scenario that contention has left undecided is repeated after its step. ``conclude`` gets each scenario's verdict
    as soon as no further attempt can follow, and before the next step begins.
    """

    runner: ScenarioRunner
    conclude: Callable[[LiveVerdict], None] | None = None
    _changed_by: str = ""
    begun: list[Scenario] = field(default_factory=list)
    _opened: ExitStack = field(default_factory=ExitStack)

    def start_metering(self, run_pid: int) -> None:
        """Measures contention until the session is closed. ``run_pid``: the run's process, a worker's parent."""
        stack = self.runner.stack
        if not stack.servers.modelled and stack.control.host() is not None:
            meter = self._opened.enter_context(metering(stack.id, run_pid, self.runner.origin_s))
            self.runner = replace(self.runner, meter=meter)

    def run(self, step: Step, announce: Callable[[Scenario], None]) -> bool:
        """Runs the scenarios of one step. Returns False when sim itself failed, so that servers may be missing."""
        runner = self.runner
        is_single = len(step) == 1
        self.begun += step
        if is_single:
            announce(step[0])
        if self._changed_by and not runner.reset_before(self._changed_by, *step):
            for scenario in step:
                self._conclude(scenario)
            return False

        if is_single:
            completed = runner.run_one(step[0])
            self._conclude_if_decided(step[0])
        else:
            completed = run_together(
                step, runner.stack, runner.clock, announce, self._run_beside_others, on_end=self._conclude_if_decided
            )
        self._changed_by = self._last_to_change_stack(step, completed=completed)

        for scenario in step:
            if scenario.name in runner.undecided:
                completed = self._repeat_while_undecided(scenario, completed=completed)
                self._conclude(scenario)
        return completed

    def _last_to_change_stack(self, step: Step, *, completed: bool) -> str:
        """Returns the name of the step's last scenario after which the stack needs a reset; empty if there is none."""
        for scenario in reversed(step):
            if name := self.runner.reset_reason(scenario, completed=completed):
                return name
        return ""

    def _conclude_if_decided(self, scenario: Scenario) -> None:
        if scenario.name not in self.runner.undecided:
            self._conclude(scenario)

    def _conclude(self, scenario: Scenario) -> None:
        if self.conclude is not None:
            self.conclude(self.runner.live_verdict(scenario))

    def _repeat_while_undecided(self, scenario: Scenario, *, completed: bool) -> bool:
        """Repeats a scenario that contention has left undecided. Returns False when sim itself failed.

        Each further attempt has the stack to itself, in the state that the first one found. A stack that may not be
        reset is in that state only if the attempt before has undone all that it did.
        """
        runner = self.runner
        for attempt in range(2, MOST_ATTEMPTS + 1):
            shortage = runner.undecided.pop(scenario.name, "")
            can_start_afresh = completed or runner.resets
            if not shortage or scenario.runs_first or not can_start_afresh:
                break
            if runner.resets and runner.reset_after(scenario.name):
                self._changed_by = scenario.name
                return False
            completed = runner.run_again(scenario, attempt, shortage)
            self._changed_by = runner.reset_reason(scenario, completed=completed)
        return completed

    def _run_beside_others(self, scenario: Scenario, clock: Clock) -> bool:
        return replace(self.runner, clock=clock, beside_others=True).run_one(scenario)

    def record_signals(self) -> None:
        """Records what dashboards and alerts showed while requests failed. Call it after the last step."""
        runner = self.runner
        record_signals(runner.stack, runner.topology, runner.clock, runner.history, runner.origin_s)

    def close(self) -> None:
        try:
            self._opened.close()
            self.runner.stack.control.release()
        finally:
            self.runner.history.close()
