"""Stores the test entries of durability drills, which write during a crash and then check which entries survived.

Entries are MySQL rows, objects or Redis keys. Each repeats its own id, so that a partial write is detected. A write
that gets no answer raises nothing: during a fault that is a result.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Protocol

from sim.servers.messaging_protocol import OperationResult


class LedgerStore(Protocol):
    """One client's access to the stored entries. It reconnects by itself and is used by one thread only."""

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        """Write one entry and wait for confirmation. OK: confirmed. INDETERMINATE: sent, but no answer came."""
        ...

    def begin(self, id: str) -> bool:  # noqa: A002 - the entry's name
        """Start writing an entry but leave it incomplete (no commit, missing parts) until :meth:`close`.

        Returns whether that worked.
        """
        ...

    def inventory(self) -> Mapping[str, bool]:
        """Every stored entry, and whether it is complete. Raises Unreachable or Refused."""
        ...

    def clear(self) -> None:
        """Delete all entries and their storage. Raises Unreachable or Refused."""
        ...

    def close(self) -> None: ...
