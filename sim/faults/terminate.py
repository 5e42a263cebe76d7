"""SIGTERM: the server may finish its current work, and is killed when its grace period is over."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from sim.faults.fault import ActiveFaultHandle, FaultStep, fault_handle
from sim.faults.recovery import exited, started
from sim.scenario import ScenarioContext
from sim.stacks.undo import UndoStep


@dataclass(frozen=True, slots=True)
class Terminate:
    """``ready`` returns whether the server answers by its protocol; healing starts the server and waits for that."""

    target: str
    ready: Callable[[], bool]
    ready_deadline_s: float = 90.0
    name: str = "SIGTERM"

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        return fault_handle(
            context,
            self.name,
            self.target,
            FaultStep(lambda control: control.stop(self.target), lambda control: exited(control, self.target)),
            started(self.target, self.ready, self.ready_deadline_s),
            (UndoStep("start", self.target),),
        )
