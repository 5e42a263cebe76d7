"""CPU limit: the server runs on a small fraction of a core, as next to a noisy neighbour or under a low limit."""

from __future__ import annotations

import math
from dataclasses import dataclass

from sim.errors import BadInput
from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle, heal_by
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.stacks.undo import UndoStep


@dataclass(frozen=True, slots=True)
class CpuSqueeze:
    """Lowers the limit to ``cores`` and restores the earlier one.

    The healing's record has the number of throttled periods.
    """

    target: str
    cores: float = 0.05
    name: str = "CPU squeeze"

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        host = context.control.host()
        if host is not None and self.cores > host.cpus:
            raise BadInput(
                f"A limit of {self.cores:g} cores is more than the {host.cpus} that the engine has.",
                next_step=f"--cores {host.cpus} at most",
            )
        before = context.control.state(self.target).cpu_limit_cores
        throttled: list[int] = []
        undo_steps = (UndoStep("limit", self.target, cpu_cores=before),)

        def squeeze(control: Control) -> None:
            throttled.append(control.usage(self.target).throttled_periods)
            control.limit(self.target, cpu_cores=self.cores)

        def squeezed(control: Control) -> EffectCheck:
            now = control.state(self.target).cpu_limit_cores
            return EffectCheck(
                math.isclose(now, self.cores, abs_tol=1e-9),
                f"limited to {now:g} cores, before that {_described(before)}",
            )

        def released(control: Control) -> EffectCheck:
            now = control.state(self.target).cpu_limit_cores
            held = control.usage(self.target).throttled_periods - (throttled[0] if throttled else 0)
            # The engine cannot remove a limit, and sets it to all cores instead.
            unlimited = now != self.cores or (host is not None and now == host.cpus)
            return EffectCheck(
                now == before if before else unlimited,
                f"limited to {now:g} cores again; throttled in {held} periods meanwhile",
                {"throttled_periods": held},
            )

        return fault_handle(
            context, self.name, self.target, FaultStep(squeeze, squeezed), heal_by(undo_steps, released), undo_steps
        )


def _described(cores: float) -> str:
    return f"{cores:g}" if cores else "unlimited"
