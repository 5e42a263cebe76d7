"""How a reset records, compares and restores the definitions and messages of the RabbitMQ cluster."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from sim.documented.servers.rabbitmq.client import RabbitCluster
from sim.history import Outcome
from sim.servers.data_parts import DataPart

_DEAD_LETTERS = ".dead-letter"
_CONFIRM_TIMEOUT_S = 30.0


class BrokerPart(DataPart[RabbitCluster]):
    """Canaries: a separate queue with one message, and a message in a documented queue that has no consumer."""

    kind = "broker"

    def record(self) -> None:
        self.fresh.broker = self.client.definitions()

    def add_canary(self, mark: str) -> bool:
        self.client.declare_queue(mark)
        queues = self.recorded(self.fresh.broker)["queues"]
        unread = sorted(q["name"] for q in queues if q["name"].endswith(_DEAD_LETTERS))[:1]
        publisher = self.client.publisher(0)
        try:
            return all(
                publisher.publish("", queue, b"canary", timeout_s=_CONFIRM_TIMEOUT_S).outcome is Outcome.OK
                for queue in (mark, *unread)
            )
        finally:
            publisher.close()

    def release(self, spared: Collection[str]) -> Sequence[str]:
        held = self.client.release(spared)
        if not held:  # the last call of a reset
            self.client.restore_access(self.recorded(self.fresh.broker))
        return held

    def differences(self) -> Sequence[str]:
        return self.client.differences(self.recorded(self.fresh.broker))

    def restore(self) -> tuple[int, int]:
        return self.client.restore(self.recorded(self.fresh.broker))
