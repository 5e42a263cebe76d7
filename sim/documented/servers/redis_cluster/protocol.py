"""What scenarios may ask of the Redis cluster, real or modelled."""

from __future__ import annotations

from typing import Protocol

from sim.documented.servers.redis_cluster.write_mode import WriteMode
from sim.servers.ledger_store import LedgerStore
from sim.servers.redis.membership import Shard


class CacheCluster(Protocol):
    """Nodes are given by server name. A call to a node that is down raises Unreachable."""

    name: str

    def shards(self) -> tuple[Shard, ...]:
        """As the nodes that answer know them, in the order of their slots."""
        ...

    def problem(self) -> str | None:
        """Why the cluster is not complete; None when every node has its role and every replica is in sync."""
        ...

    def accepts_writes(self, node: str) -> bool:
        """False once the node has noticed that it cannot reach a majority of the masters."""
        ...

    def is_empty(self, node: str) -> bool:
        """Whether the node has no key and knows no other node."""
        ...

    def join_nodes(self) -> None:
        """Give each empty node slots or a master, and wait until the cluster is complete. Raises RigError otherwise."""
        ...

    def promote(self, replica: str, *, without_election: bool = False) -> None:
        """Begin ``CLUSTER FAILOVER``; ``without_election`` adds ``TAKEOVER``, which needs no majority."""
        ...

    def erase_disk(self, node: str) -> None:
        """Delete a running node's files, so that it starts empty after a kill."""
        ...

    def ledger_store(self, prefix: str, mode: WriteMode) -> LedgerStore: ...
