"""Node drain: evicts the pods of a node, as far as each application's disruption budget allows.

Follows the Eviction API (Kubernetes, "API-initiated Eviction"): an eviction that would leave fewer available pods than
the application's PodDisruptionBudget requires is refused, and the pod stays. A pod that is not ready may be evicted
while the others satisfy the budget. An evicted pod gets SIGTERM; its replacement starts when the drain is healed, as on
another node.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from sim.checks.operations import EVICTION
from sim.errors import SimError
from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle, heal_by
from sim.faults.recovery import all_serving
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.stacks.undo import UndoStep
from sim.topology.cluster import DisruptionBudget


@dataclass(frozen=True, slots=True)
class Drain:
    """``budgets``: application → its disruption budget. ``ready`` returns whether a server serves."""

    node: str
    servers: tuple[str, ...]
    budgets: Mapping[str, DisruptionBudget]
    ready: Callable[[str], bool]
    ready_deadline_s: float = 120.0
    name: str = "drain"
    _evicted: list[str] = field(default_factory=list, compare=False)

    @property
    def target(self) -> str:
        return ",".join(self.servers)

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        undo_steps = [UndoStep("start", server) for server in self.servers]
        return fault_handle(
            context,
            f"{self.name} ({self.node})",
            self.target,
            FaultStep(lambda control: self._evict_all(context, control), self._drained, deadline_s=15.0),
            heal_by(undo_steps, self._back, self.ready_deadline_s),
            undo_steps,
        )

    def _evict_all(self, context: ScenarioContext, control: Control) -> None:
        self._evicted.clear()
        for server in self.servers:
            app = context.plan.server(server).app
            replicas = [spec.name for spec in context.plan.servers if spec.app == app]
            available = {replica for replica in replicas if self._available(control, replica)}
            ready, budget = server in available, self.budgets.get(app)
            granted = budget is None or budget.allows_eviction(len(available), ready=ready)
            if granted:
                control.stop(server)
                self._evicted.append(server)
            context.record(
                EVICTION,
                server,
                Outcome.OK if granted else Outcome.FAILED,
                actor="fault",
                app=app,
                ready=ready,
                available=len(available),
                least=budget.min_available if budget else 0,
                budgeted=budget is not None,
            )

    def _available(self, control: Control, server: str) -> bool:
        try:
            return control.state(server).state == "running" and self.ready(server)
        except SimError:
            return False

    def _drained(self, control: Control) -> EffectCheck:
        gone = [server for server in self._evicted if control.state(server).state == "exited"]
        kept = [server for server in self.servers if server not in self._evicted]
        summary = f"{len(gone)} of {len(self.servers)} pods evicted" + (f", kept: {', '.join(kept)}" if kept else "")
        return EffectCheck(
            bool(self.servers) and len(gone) == len(self._evicted), summary, {"evicted": gone, "kept": kept}
        )

    def _back(self, control: Control) -> EffectCheck:
        return all_serving(control, self.servers, self.ready)
