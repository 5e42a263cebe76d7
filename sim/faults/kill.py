"""``kill -9``: the server's process ends at once; the kernel closes its sockets, and its disk stays as it was.

This is not a power failure: data that was written but not yet synced survives in the kernel's cache.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from sim.faults.fault import ActiveFaultHandle, FaultStep, fault_handle
from sim.faults.recovery import exited, started
from sim.scenario import ScenarioContext
from sim.stacks.undo import UndoStep

_EXIT_OF_SIGKILL = 137


@dataclass(frozen=True, slots=True)
class Kill:
    """``ready`` returns whether the server answers by its protocol; healing starts the server and waits for that."""

    target: str
    ready: Callable[[], bool]
    ready_deadline_s: float = 90.0
    name: str = "kill -9"

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        return fault_handle(
            context,
            self.name,
            self.target,
            FaultStep(
                lambda control: control.kill(self.target, "SIGKILL"),
                lambda control: exited(control, self.target, _EXIT_OF_SIGKILL),
            ),
            started(self.target, self.ready, self.ready_deadline_s),
            (UndoStep("start", self.target),),
        )
