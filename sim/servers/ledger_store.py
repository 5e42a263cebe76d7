"""Stores the test entries of durability drills, which write during a crash and then check which entries survived.

Entries are MySQL rows, objects or Redis keys. Each repeats its own id, so that a partial write is detected. A write
that gets no answer raises nothing: during a fault that is a result.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import Protocol, runtime_checkable

from sim.errors import Refused
from sim.servers.discovered.clustering import Monitor, MonitorState
from sim.servers.discovered.login import Login
from sim.servers.discovered.persistence import UNEXPECTED, Persistence, RunningPod
from sim.servers.discovered.tuning import SettingValues
from sim.servers.discovered.usage_access import UsageAccess
from sim.servers.endpoint import Exec
from sim.servers.protocols.messaging_protocol import OperationResult


class EntryWriter(Protocol):
    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        """Write one entry and wait for confirmation. OK: confirmed. INDETERMINATE: sent, but no answer came."""
        ...


class LedgerStore(EntryWriter, Protocol):
    """One client's access to the stored entries. It reconnects by itself and is used by one thread only."""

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


@runtime_checkable
class LogOfEntries(Protocol):
    """A ledger in a queue or a topic. Its entries have no key, so it can hold one twice."""

    def entries(self) -> Sequence[str]:
        """Each complete entry, as often as it is stored. Raises Unreachable or Refused."""
        ...


@dataclass(frozen=True, slots=True)
class Fullness:
    """After one write of a :class:`Filler`. ``evicted``: keys, since its first. ``refused``: for lack of memory."""

    added_bytes: int
    used_bytes: int
    evicted: int
    refused: bool = False


class Filler(Protocol):
    """Fills a server's memory with keys that reach neither its log nor its replicas. Raises Unreachable or Refused."""

    def add(self) -> Fullness: ...
    def clear(self) -> None: ...
    def close(self) -> None: ...


def _has_no_login(login: Login) -> None:
    raise Refused(f"{login.server} has no way to try an account.", UNEXPECTED)


@dataclass(frozen=True, slots=True)
class LedgerAccess:
    """Ledgers on a user's server, in a table, queue, key prefix or bucket of sim's: the ``LEDGER`` of its folder."""

    open: Callable[[Login, str], LedgerStore]
    """The name, in lower-case letters, tells it from the server's other ledgers. It connects when it is first used."""
    shows_damage: Callable[[Refused], bool]
    """Whether an error says something about the stored data, as a connection limit or a failed login does not."""
    is_replica: Callable[[Login], bool] | None = None
    """Asks the server. None where every member takes writes. Raises Unreachable or Refused."""
    ask_monitor: Callable[[Login, Monitor], MonitorState] | None = None
    """The login leads to the monitor, with the server's account. Raises Unreachable or Refused."""
    settings: Callable[[Login], SettingValues] | None = None
    """Reads those that bear on its durability and capacity, never a secret. Raises Unreachable or Refused."""
    log_in: Callable[[Login], object] = _has_no_login
    """Tries the account on a server without ``settings``. It only reads. Raises Unreachable or Refused."""
    filler: Callable[[Login], Filler] | None = None
    """For a server that keeps all its data in memory."""
    persistence: Callable[[Login, RunningPod], Persistence] | None = None
    """Asks one pod where its data is, and what would lose it. It only reads. Raises Unreachable or Refused.

    Without it, a server in the user's cluster gets neither drills nor test writes unless it is disposable.
    """
    flush_definitions: Callable[[Sequence[str], Exec], None] | None = None
    """For a server on which a kill right after a ledger's creation can lose the ledger itself. It takes its pods."""
    usage: UsageAccess | None = None
    """Asks what the applications do with it."""
    demote_sessions: Callable[[Login], AbstractContextManager[None]] | None = None
    """Within the block, the sessions that were open reject writes as on a replica, and new ones accept them.

    Only for a server that sim has supplied, with its administrator's login. Raises SimError unless that is so.
    """
