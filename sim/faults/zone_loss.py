"""Zone loss: kills every pod of one zone at once, as a power failure would. Its pods are not rescheduled elsewhere."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from sim.faults.kill import Kill
from sim.faults.together import CombinedFaultHandle, Together
from sim.scenario import ScenarioContext


@dataclass(frozen=True, slots=True)
class ZoneLoss:
    """``servers`` are the pods of ``zone`` (:mod:`sim.topology.plan.zones`).

    ``ready`` returns whether one of them serves again.
    """

    zone: str
    servers: tuple[str, ...]
    ready: Callable[[str], bool]
    ready_deadline_s: float = 120.0
    name: str = "zone loss"

    @property
    def target(self) -> str:
        return ",".join(self.servers)

    def inject(self, context: ScenarioContext) -> CombinedFaultHandle:
        kills = tuple(
            Kill(server, partial(self.ready, server), self.ready_deadline_s, name=f"{self.name} ({self.zone})")
            for server in self.servers
        )
        return Together(kills, self.name).inject(context)
