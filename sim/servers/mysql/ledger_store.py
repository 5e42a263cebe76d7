"""Ledger entries stored as MySQL rows: each is two rows inserted in one transaction, in a table of the rig's own."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from typing import Any

from sim.errors import Refused, Unreachable
from sim.history import Outcome
from sim.servers.mysql.admin import quoted_identifier
from sim.servers.protocols.messaging_protocol import OperationResult

HALVES = (1, 2)
_INTERRUPTED = frozenset({"1053", "1317", "1927"})
"""Shutdown in progress, query interrupted, connection killed: the COMMIT that gets one may have been done."""


def faulty_migration(schema: str, table: str) -> tuple[str, ...]:
    """Statements that succeed, and take the second row of each entry for a duplicate."""
    where = f"{quoted_identifier(schema)}.{quoted_identifier(table)}"
    return (
        f"ALTER TABLE {where} ADD COLUMN note VARCHAR(64) NULL",
        f"DELETE FROM {where} WHERE half = {HALVES[-1]}",  # noqa: S608 - quoted
    )


class MySqlLedgerStore:
    """Implements :class:`.LedgerStore`. ``connect`` opens a connection; ``map_errors`` maps its errors.

    Without ``creates_table`` the table must exist: a read-only server refuses even ``CREATE TABLE IF NOT EXISTS``.
    """

    def __init__(
        self,
        table: str,
        connect: Callable[[], Any],
        map_errors: Callable[[], AbstractContextManager[None]],
        *,
        creates_table: bool = True,
    ) -> None:
        self._creates_table = creates_table
        self._table = quoted_identifier(table)
        self._connect = connect
        self._map_errors = map_errors
        self._connection: Any = None

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        sent = False
        try:
            with self._map_errors():
                connection = self._open()
                self._insert(connection, id)
                sent = True
                connection.commit()
        except Refused as refusal:
            self.close()
            outcome = Outcome.INDETERMINATE if sent and refusal.code in _INTERRUPTED else Outcome.FAILED
            return OperationResult(id, outcome, f"{refusal.what} {refusal.evidence}")
        except Unreachable as error:
            self.close()
            # Without a COMMIT the server cannot have stored the entry.
            outcome = Outcome.INDETERMINATE if sent else Outcome.FAILED
            return OperationResult(id, outcome, f"{error.what} {error.evidence}")
        return OperationResult(id, Outcome.OK)

    def begin(self, id: str) -> bool:  # noqa: A002 - the entry's name
        try:
            with self._map_errors():
                self._insert(self._open(), id)
        except (Refused, Unreachable):
            self.close()
            return False
        return True

    def inventory(self) -> Mapping[str, bool]:
        with self._map_errors():
            connection = self._open()
            with connection.cursor() as cursor:
                cursor.execute(f"SELECT id, COUNT(*) FROM {self._table} GROUP BY id")  # noqa: S608 - quoted
                return {str(entry): int(count) == len(HALVES) for entry, count in cursor.fetchall()}

    def clear(self) -> None:
        with self._map_errors():
            connection = self._open()
            with connection.cursor() as cursor:
                cursor.execute(f"DROP TABLE IF EXISTS {self._table}")
        self.close()

    def close(self) -> None:
        connection, self._connection = self._connection, None
        if connection is not None:
            connection._force_close()  # noqa: SLF001 - pymysql's own close() may wait for a server that is gone

    def _open(self) -> Any:
        if self._connection is None:
            self._connection = self._connect()
            if self._creates_table:
                with self._connection.cursor() as cursor:
                    cursor.execute(
                        f"CREATE TABLE IF NOT EXISTS {self._table} "
                        "(id VARCHAR(64) NOT NULL, half TINYINT NOT NULL, PRIMARY KEY (id, half)) ENGINE=InnoDB"
                    )
        return self._connection

    def _insert(self, connection: Any, entry: str) -> None:
        with connection.cursor() as cursor:
            cursor.executemany(
                f"INSERT INTO {self._table} (id, half) VALUES (%s, %s)",  # noqa: S608 - quoted
                [(entry, half) for half in HALVES],
            )
