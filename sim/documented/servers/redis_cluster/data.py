"""How a reset empties the Redis cluster."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing

from sim.documented.servers.redis_cluster.client import RedisCluster
from sim.documented.servers.redis_cluster.write_mode import WriteMode
from sim.history import Outcome
from sim.servers.data_parts import DataPart

_CANARY = "canary"


class CacheClusterPart(DataPart[RedisCluster]):
    """Canary: a key. Only the canary is compared, as on the single server. The nodes keep their present roles."""

    kind = "cache"
    mark = ""

    def record(self) -> None:
        """Nothing: a cache starts empty."""

    def add_canary(self, mark: str) -> bool:
        self.mark = mark
        self.client.join_nodes()
        with closing(self.client.ledger_store(mark, WriteMode())) as store:
            return store.write(_CANARY).outcome is Outcome.OK

    def differences(self) -> Sequence[str]:
        with closing(self.client.ledger_store(self.mark, WriteMode())) as store:
            return (self.mark,) if self.mark and store.inventory() else ()

    def restore(self) -> tuple[int, int]:
        # A node that was just started again may be empty, or still take itself for a master.
        self.client.join_nodes()
        return self.client.flush(), 0
