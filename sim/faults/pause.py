"""Pause: freezes the server's processes. Its sockets stay open but do not answer; it is neither dead nor cut off."""

from __future__ import annotations

from dataclasses import dataclass

from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle, heal_by
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.stacks.undo import UndoStep


@dataclass(frozen=True, slots=True)
class Pause:
    """Lasts as long as the ``with`` block."""

    target: str
    name: str = "pause"

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        undo_steps = (UndoStep("unpause", self.target),)
        return fault_handle(
            context,
            self.name,
            self.target,
            FaultStep(lambda control: control.pause(self.target), lambda control: self._is(control, "paused")),
            heal_by(undo_steps, lambda control: self._is(control, "running"), deadline_s=5.0),
            undo_steps,
        )

    def _is(self, control: Control, wanted: str) -> EffectCheck:
        state = control.state(self.target).state
        return EffectCheck(state == wanted, f"container {state}")
