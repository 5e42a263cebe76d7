"""The scenarios of a run on one running stack, in this process or in a worker's."""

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
        """Measure contention until the session is closed. ``run_pid``: the run's process, a worker's parent."""
        stack = self.runner.stack
        if not stack.servers.modelled and stack.control.host() is not None:
            meter = self._opened.enter_context(metering(stack.id, run_pid, self.runner.origin_s))
            self.runner = replace(self.runner, meter=meter)

    def run(self, step: Step, announce: Callable[[Scenario], None]) -> bool:
        """False when sim failed on the way, so that servers may be missing."""
        runner = self.runner
        self.begun += step
        if len(step) == 1:
            announce(step[0])
        if self._changed_by and not runner.reset_before(self._changed_by, *step):
            for scenario in step:
                self._conclude(scenario)
            return False
        if len(step) == 1:
            whole = runner.run_one(step[0])
            self._conclude_if_decided(step[0])
        else:
            whole = run_together(
                step, runner.stack, runner.clock, announce, self._run_beside_others, on_end=self._conclude_if_decided
            )
        reasons = (runner.reset_reason(scenario, whole=whole) for scenario in reversed(step))
        self._changed_by = next(filter(None, reasons), "")
        for scenario in step:
            if scenario.name in runner.undecided:
                whole = self._repeat_while_undecided(scenario, whole=whole)
                self._conclude(scenario)
        return whole

    def _conclude_if_decided(self, scenario: Scenario) -> None:
        if scenario.name not in self.runner.undecided:
            self._conclude(scenario)

    def _conclude(self, scenario: Scenario) -> None:
        if self.conclude is not None:
            self.conclude(self.runner.live_verdict(scenario))

    def _repeat_while_undecided(self, scenario: Scenario, *, whole: bool) -> bool:
        """Each further attempt has the stack to itself, in the state that the first one found.

        A stack that may not be reset is in that state only if the attempt before has undone all that it did.
        """
        runner = self.runner
        for attempt in range(2, MOST_ATTEMPTS + 1):
            shortage = runner.undecided.pop(scenario.name, "")
            if not shortage or scenario.runs_first or not (whole or runner.resets):
                break
            if runner.resets and runner.reset_after(scenario.name):
                self._changed_by = scenario.name
                return False
            whole = runner.run_again(scenario, attempt, shortage)
            self._changed_by = runner.reset_reason(scenario, whole=whole)
        return whole

    def _run_beside_others(self, scenario: Scenario, clock: Clock) -> bool:
        return replace(self.runner, clock=clock, beside_others=True).run_one(scenario)

    def record_signals(self) -> None:
        """After the last step: what boards and alerts showed while requests failed."""
        runner = self.runner
        record_signals(runner.stack, runner.topology, runner.clock, runner.history, runner.origin_s)

    def close(self) -> None:
        try:
            self._opened.close()
            self.runner.stack.control.release()
        finally:
            self.runner.history.close()
