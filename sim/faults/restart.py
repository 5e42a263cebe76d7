"""Restart: SIGTERM and an immediate start, as by an operator or a kubelet; healed when the server serves again."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle
from sim.faults.recovery import started
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.stacks.undo import UndoStep


@dataclass(frozen=True, slots=True)
class Restart:
    """Active from the restart until the server serves again. ``ready`` checks that by the server's protocol."""

    target: str
    ready: Callable[[], bool]
    ready_deadline_s: float = 90.0
    name: str = "restart"
    _began: list[str] = field(default_factory=list, compare=False)

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        return fault_handle(
            context,
            self.name,
            self.target,
            FaultStep(self._restart, self._anew),
            started(self.target, self.ready, self.ready_deadline_s),
            (UndoStep("start", self.target),),
        )

    def _restart(self, control: Control) -> None:
        self._began[:] = [control.state(self.target).started_at]
        control.stop(self.target)
        control.start(self.target)

    def _anew(self, control: Control) -> EffectCheck:
        state = control.state(self.target)
        return EffectCheck(
            state.state == "running" and state.started_at != self._began[0],
            f"container {state.state}, started {state.started_at}, before that {self._began[0]}",
        )
