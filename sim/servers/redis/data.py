"""How a reset empties Redis."""

from __future__ import annotations

from collections.abc import Sequence

from sim.servers.data_parts import DataPart
from sim.servers.log_agent.configuration import STREAM
from sim.servers.redis.client import RedisServer


class CachePart(DataPart[RedisServer]):
    """Canary: a key. Only the canary is compared: services add other keys through normal use.

    Collected logs stay: they are about what happened, and the engine's own logs survive a reset as well.
    """

    kind = "cache"
    mark = ""

    def record(self) -> None:
        """Nothing: a cache starts empty."""

    def add_canary(self, mark: str) -> bool:
        self.mark = mark
        self.client.set(mark, "canary")
        return True

    def differences(self) -> Sequence[str]:
        return (self.mark,) if self.mark and self.client.get(self.mark) is not None else ()

    def restore(self) -> tuple[int, int]:
        return self.client.clear(keep=STREAM), 0
