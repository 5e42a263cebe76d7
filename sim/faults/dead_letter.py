"""A dead letter: a consumer rejects a message, as when it cannot process it."""

from __future__ import annotations

from dataclasses import dataclass

from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle
from sim.scenario import ScenarioContext
from sim.stacks.control import Control

_EXPIRY = {"x-expires": 30 * 60 * 1000}
"""If nothing heals the fault, the broker deletes the queues by itself."""
_TIMEOUT_S = 10.0
_DEADLINE_S = 60.0


@dataclass(frozen=True, slots=True)
class DeadLetter:
    """Rejects one message of a temporary queue of that name, which has its own dead-letter queue."""

    target: str
    name: str = "dead letter"

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        broker, dead_letters = context.servers.broker(), f"{self.target}.rejected"

        def publish(_: Control) -> None:
            broker.declare_queue(dead_letters, _EXPIRY)
            routing = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead_letters}
            broker.declare_queue(self.target, _EXPIRY | routing)
            pipeline = broker.pipeline(context.rng.getrandbits(32))
            pipeline.send("", self.target, b"rejected", id="1", persistent=True, timeout_s=_TIMEOUT_S)
            pipeline.finish(_TIMEOUT_S)

        def rejected(_: Control) -> EffectCheck:
            broker.get(self.target, acknowledge=False)
            waiting = broker.waiting(dead_letters)
            return EffectCheck(waiting > 0, f"its dead-letter queue has {waiting}")

        def delete(_: Control) -> None:
            broker.delete_queue(self.target)
            broker.delete_queue(dead_letters)

        def gone(_: Control) -> EffectCheck:
            is_gone = broker.queue(dead_letters) is None
            return EffectCheck(is_gone, "the queues are gone" if is_gone else "the queues are still there")

        injection, healing = FaultStep(publish, rejected, _DEADLINE_S), FaultStep(delete, gone, _DEADLINE_S)
        return fault_handle(context, self.name, self.target, injection, healing)
