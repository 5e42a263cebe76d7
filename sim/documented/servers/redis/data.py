"""How a reset empties Redis."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from sim.servers.data_parts import DataPart
from sim.servers.redis.client import RedisServer


class CachePart(DataPart[RedisServer]):
    """Canary: a key. Only the canary is compared: services add other keys through normal use.

    Collected logs stay: they are about what happened, and the engine's own logs survive a reset as well.
    """

    kind = "cache"
    restart_unlocks = True  # after CLIENT PAUSE, a script that never ends, or a change of the operator's user
    mark = ""

    def record(self) -> None:
        """Nothing: a cache starts empty."""

    def add_canary(self, mark: str) -> bool:
        self.mark = mark
        self.client.set(mark, "canary")
        return True

    def release(self, spared: Collection[str]) -> Sequence[str]:
        return self.client.release(spared)

    def differences(self) -> Sequence[str]:
        return (self.mark,) if self.mark and self.client.get(self.mark) is not None else ()

    def has_changed(self) -> bool:
        return self.client.has_keys()

    def restore(self) -> tuple[int, int]:
        return self.client.clear(), 0
