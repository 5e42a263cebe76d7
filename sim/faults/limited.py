"""Limits: restarts a server with other memory and CPU limits, to see how it runs in an environment with these."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle
from sim.faults.recovery import serving
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.stacks.undo import UndoStep, apply_all

_STOP_DEADLINE_S = 40.0


@dataclass(frozen=True, slots=True)
class Limited:
    """Applies both limits from the server's start, as for a pod.

    Healing restores the earlier limits and restarts it if it died.
    """

    target: str
    memory_bytes: int
    cpu_cores: float
    ready: Callable[[], bool]
    ready_deadline_s: float = 120.0
    name: str = "limits"

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        before = context.control.state(self.target)
        undo_steps = (
            UndoStep("limit", self.target, memory_bytes=before.memory_limit_bytes, cpu_cores=before.cpu_limit_cores),
            UndoStep("start", self.target),
        )

        def limit(control: Control) -> None:
            control.stop(self.target)
            control.limit(self.target, memory_bytes=self.memory_bytes, cpu_cores=self.cpu_cores)
            control.start(self.target)

        def limited(control: Control) -> EffectCheck:
            """Checks only that the limits apply; whether the server survives them is for the scenario to judge."""
            now = control.state(self.target)
            seen = now.memory_limit_bytes == self.memory_bytes and now.cpu_limit_cores == self.cpu_cores
            return EffectCheck(
                seen, f"{now.memory_limit_bytes >> 20} MiB and {now.cpu_limit_cores:g} cores, {now.state}"
            )

        return fault_handle(
            context,
            self.name,
            self.target,
            FaultStep(limit, limited, _STOP_DEADLINE_S),
            FaultStep(
                lambda control: apply_all(undo_steps, control),
                lambda control: serving(control, self.target, self.ready),
                self.ready_deadline_s,
            ),
            undo_steps,
        )
