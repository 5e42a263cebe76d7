"""Memory limit: lowered to slightly more than the server uses, so that any growth may get it killed."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle
from sim.faults.recovery import serving
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.stacks.undo import UndoStep, apply_all

_LEAST_BYTES = 8 * 2**20
"""Engines refuse limits under 6 MiB."""


@dataclass(frozen=True, slots=True)
class MemorySqueeze:
    """Lowers the limit to ``share`` of the current usage and restores the earlier one.

    A server that the kernel kills in the meantime is started again. A share below 1 evicts page cache first. When the
    kernel cannot free enough memory it refuses the limit, and the fault has no effect.
    """

    target: str
    ready: Callable[[], bool]
    share: float = 1.05
    ready_deadline_s: float = 90.0
    name: str = "memory squeeze"

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        before = context.control.state(self.target).memory_limit_bytes
        wanted: list[int] = []
        undo_steps = (UndoStep("limit", self.target, memory_bytes=before), UndoStep("start", self.target))

        def squeeze(control: Control) -> None:
            held = control.usage(self.target).memory_bytes
            wanted[:] = [max(_LEAST_BYTES, round(held * self.share)), held]
            control.limit(self.target, memory_bytes=wanted[0])

        def squeezed(control: Control) -> EffectCheck:
            state = control.state(self.target)
            return EffectCheck(
                bool(wanted) and state.memory_limit_bytes == wanted[0],
                f"limited to {state.memory_limit_bytes} bytes where it held {wanted[1] if wanted else '?'}, "
                f"before that {before or 'unlimited'}; container {state.state}",
                {"limit_bytes": state.memory_limit_bytes},
            )

        def released(control: Control) -> EffectCheck:
            state = control.state(self.target)
            back = state.memory_limit_bytes == before if before else state.memory_limit_bytes not in wanted[:1]
            seen = serving(control, self.target, self.ready)
            killed = ", OOMKilled meanwhile" if state.oom_killed else ""
            return EffectCheck(
                back and seen.seen,
                f"limited to {state.memory_limit_bytes} bytes again, {seen.evidence}{killed}",
                {"oom_killed": state.oom_killed},
                seen.starting,
            )

        return fault_handle(
            context,
            self.name,
            self.target,
            FaultStep(squeeze, squeezed),
            FaultStep(lambda control: apply_all(undo_steps, control), released, self.ready_deadline_s),
            undo_steps,
        )
