"""Backlog: messages pile up in a queue without a consumer, as when its consumers are gone or too slow."""

from __future__ import annotations

from dataclasses import dataclass

from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle
from sim.scenario import ScenarioContext
from sim.stacks.control import Control

_UNUSED_MS = 30 * 60 * 1000
"""If nothing heals the fault, the broker deletes the queue by itself after this time without use."""
_AT_ONCE = 256
_TIMEOUT_S = 10.0
_DEADLINE_S = 60.0


@dataclass(frozen=True, slots=True)
class Backlog:
    """Puts ``messages`` into a temporary queue of that name, which healing deletes."""

    queue: str
    messages: int
    name: str = "backlog"

    @property
    def target(self) -> str:
        return self.queue

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        broker = context.servers.broker()

        def fill(_: Control) -> None:
            broker.declare_queue(self.queue, {"x-expires": _UNUSED_MS})
            pipeline = broker.pipeline(context.rng.getrandbits(32))
            for number in range(self.messages):
                pipeline.send("", self.queue, b"waits", id=f"{number}", persistent=True, timeout_s=_TIMEOUT_S)
                if pipeline.in_flight >= _AT_ONCE:
                    pipeline.settled(_TIMEOUT_S)
            pipeline.finish(_TIMEOUT_S)

        def filled(_: Control) -> EffectCheck:
            waiting = broker.depths().get(self.queue, 0)
            return EffectCheck(waiting >= self.messages, f"{waiting} messages wait")

        def gone(_: Control) -> EffectCheck:
            found = broker.queue(self.queue)
            return EffectCheck(found is None, "the queue is gone" if found is None else "the queue is still there")

        return fault_handle(
            context,
            self.name,
            self.target,
            FaultStep(fill, filled, _DEADLINE_S),
            FaultStep(lambda _: broker.delete_queue(self.queue), gone, _DEADLINE_S),
        )
