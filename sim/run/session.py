"""The scenarios of a run on one running stack, in this process or in a worker's."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, replace

from sim.actions.failed_requests.monitoring import record_signals
from sim.clock import Clock
from sim.run.lanes import Step, run_together
from sim.run.scenario_runner import ScenarioRunner
from sim.scenario import Scenario


@dataclass(slots=True)
class Session:
    """Runs steps one after another, and resets the stack before a step where the one before has changed it."""

    runner: ScenarioRunner
    _changed_by: str = ""
    begun: list[Scenario] = field(default_factory=list)

    def run(self, step: Step, announce: Callable[[Scenario], None]) -> bool:
        """False when sim failed on the way, so that servers may be missing."""
        runner = self.runner
        self.begun += step
        if len(step) == 1:
            announce(step[0])
        if self._changed_by and not runner.reset_before(self._changed_by, *step):
            return False
        if len(step) == 1:
            whole = runner.run_one(step[0])
        else:
            whole = run_together(step, runner.stack, runner.clock, announce, self._run_beside_others)
        reasons = (runner.reset_reason(scenario, whole=whole) for scenario in reversed(step))
        self._changed_by = next(filter(None, reasons), "")
        return whole

    def _run_beside_others(self, scenario: Scenario, clock: Clock) -> bool:
        return replace(self.runner, clock=clock, beside_others=True).run_one(scenario)

    def record_signals(self) -> None:
        """After the last step: what boards and alerts showed while requests failed."""
        runner = self.runner
        record_signals(runner.stack, runner.topology, runner.clock, runner.history, runner.origin_s)

    def close(self) -> None:
        try:
            self.runner.stack.control.release()
        finally:
            self.runner.history.close()
