"""What scenarios may ask of the InnoDB cluster, real or modelled."""

from __future__ import annotations

from typing import Protocol

from sim.servers.ledger_store import LedgerStore

READ_ONLY = "1290"
"""The error with which a secondary or a read replica refuses a write."""


class SqlCluster(Protocol):
    """``name`` is the router's. Methods raise Unreachable or Refused when a node that they need does not answer."""

    name: str
    members: tuple[str, ...]
    replicas: tuple[str, ...]

    def primary(self) -> str:
        """The primary that a majority of the members can reach; empty when there is none."""
        ...

    def is_online(self, member: str) -> bool:
        """Whether the member has joined the group and caught up."""
        ...

    def source_of(self, replica: str) -> str:
        """The member from which the replica receives and applies transactions; empty when it does not."""
        ...

    def is_complete(self) -> bool:
        """Whether every member is online, every replica replicates, and the router leads to the primary."""
        ...

    def create_ledger(self, table: str) -> None: ...

    def ledger_store(self, table: str, node: str = "") -> LedgerStore:
        """A client of a ledger that was created before: through the router, or directly on ``node``."""
        ...

    def expel_timeout_s(self) -> float:
        """How long the group waits before it expels a member that it suspects."""
        ...

    def set_expel_timeout(self, seconds: float) -> None:
        """On every member, until it restarts."""
        ...

    def expire_logs(self) -> None:
        """On every node, as :meth:`.DumpClient.expire_logs`. A node that needs a deleted log cannot rejoin."""
        ...

    def switch_primary(self, member: str) -> None:
        """Make this member the primary, after the present one has finished its transactions."""
        ...
