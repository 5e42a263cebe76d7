"""The protocol for backups of a database server: taking and loading consistent dumps and binary logs."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Protocol


@dataclass(frozen=True, slots=True)
class LogPosition:
    """A position in a server's binary logs: file name and offset."""

    log: str
    offset: int


@dataclass(frozen=True, slots=True)
class Dump:
    """``position`` is the binary log position of the dump; None when the server keeps no log.

    ``notes`` say what it leaves out. Reading ``chunks`` raises SimError unless the dump is complete.
    """

    position: LogPosition | None
    chunks: Iterator[bytes]
    notes: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class RestoreEnd:
    """How a restore has left a server: with the backup's data, or with its own. ``lost``: what did not come back."""

    replaced: bool
    lost: tuple[str, ...] = ()


class DumpClient(Protocol):
    """One server's databases as a whole. Accounts and their privileges are left out: each server has its own.

    A restore is a transaction: :meth:`begin_restore`, :meth:`load`, :meth:`replay`, :meth:`commit_restore`, and in any
    case :meth:`end_restore`. The server records how far it has come, so another process can end it.
    """

    name: str

    def identity(self) -> str:
        """Distinguishes this server's binary logs from another one's: a new data directory has a new identity."""
        ...

    def now_s(self) -> float:
        """The server's clock, as Unix time."""
        ...

    def databases(self) -> tuple[str, ...]:
        """Every database except the server's own, sorted."""
        ...

    def tables(self) -> int:
        """How many tables they hold."""
        ...

    def dump(self) -> Dump:
        """A consistent dump of every database, while clients keep writing."""
        ...

    def binary_logs(self) -> tuple[str, ...]:
        """The files' names, oldest first. The server writes to the last one. Empty when it keeps no log."""
        ...

    def rotate_log(self) -> None:
        """Close the current binary log and begin another."""
        ...

    def expire_logs(self) -> None:
        """Begin another binary log, and delete those before the one that this closes. Nothing without a log."""
        ...

    def read_log(self, log: str) -> Iterator[bytes]: ...

    def require_replay(self) -> None:
        """Raises BadInput when this server cannot replay binary logs."""
        ...

    def is_complete(self, dump: Iterable[bytes]) -> bool:
        """Whether a dump has its end marker. Reads all of it."""
        ...

    def begin_restore(self, restore_id: int) -> None:
        """Disconnect every client, admit none and run no scheduled event. A later restore has a greater id."""
        ...

    def load(self, dump: Iterable[bytes]) -> None:
        """Set all databases aside, and load the dump's in their place."""
        ...

    def commit_restore(self, restore_id: int) -> None:
        """Decide that what this restore has loaded stays. Nothing, if it has loaded nothing here."""
        ...

    def committed_restores(self) -> frozenset[int]:
        """Those that were committed and have not ended."""
        ...

    def end_restore(self) -> RestoreEnd:
        """Drop what was set aside if the restore was committed, else put it back; then admit clients. Repeatable."""
        ...

    def replay(
        self,
        logs: Mapping[str, Iterable[bytes]],
        start: LogPosition,
        before_s: int,
        through: Callable[[Iterator[bytes]], Iterator[bytes]] = iter,
    ) -> None:
        """Replay ``logs`` from ``start`` on, up to the first event at or after ``before_s`` (Unix time).

        All statements pass ``through``, which may raise an exception to stop them.
        """
        ...

    def read_ledger(self, schema: str, table: str) -> Mapping[str, bool]:
        """As ``LedgerStore.inventory``, for a server without a network. Raises Refused without the table."""
        ...
