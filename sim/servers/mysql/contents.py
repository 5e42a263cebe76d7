"""Saves, compares and restores the contents of a schema.

A table is unchanged when its definition, its next AUTO_INCREMENT and its checksum are the same. Only changed tables are
rewritten, so the cost of a restore depends on what was changed. Views, routines, triggers and events come back too.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from sim.servers.mysql import stored_objects
from sim.servers.mysql.backup.session import backticked
from sim.servers.mysql.stored_objects import StoredObjects

_SESSION = (
    # Restore values unchanged: no time zone conversion, and a zero is not replaced by the next AUTO_INCREMENT.
    "SET SESSION sql_mode = 'NO_AUTO_VALUE_ON_ZERO', time_zone = '+00:00', foreign_key_checks = 0, unique_checks = 0",
    "SET SESSION lock_wait_timeout = 5",
)
_COUNTER = re.compile(r" AUTO_INCREMENT=(\d+)")
_IMPLIED_CHARSET = re.compile(r" CHARACTER SET \w+(?= COLLATE )")
"""Printed for a column only after its table was created from a printed definition."""
_ROWS_AT_ONCE = 200


@dataclass(frozen=True, slots=True)
class TableContents:
    """``create`` is the definition, AUTO_INCREMENT included; ``rows`` are tuples of SQL literals for ``columns``."""

    create: str
    checksum: str
    columns: tuple[str, ...] = ()
    rows: tuple[str, ...] = ()

    @property
    def definition(self) -> str:
        return _IMPLIED_CHARSET.sub("", _COUNTER.sub("", self.create))

    @property
    def counter(self) -> int:
        """The next AUTO_INCREMENT."""
        found = _COUNTER.search(self.create)
        return int(found[1]) if found else 1

    def like(self, other: TableContents) -> bool:
        return (self.definition, self.counter, self.checksum) == (other.definition, other.counter, other.checksum)


Tables = Mapping[str, TableContents]


def read(connection: Any) -> Tables:
    """Every table with its rows."""
    begin(connection)
    found = read_checksums(connection)
    return {name: _with_rows(connection, name, table) for name, table in found.items()}


def read_checksums(connection: Any) -> Tables:
    """Definition and checksum of every table, without its rows."""
    names = [str(row[0]) for row in _ask(connection, "SHOW FULL TABLES WHERE Table_type = 'BASE TABLE'")]
    if not names:
        return {}
    listed = ", ".join(map(backticked, names))
    checksums = dict(zip(names, (str(row[1]) for row in _ask(connection, f"CHECKSUM TABLE {listed}")), strict=True))
    return {name: TableContents(_definition(connection, name), checksums[name]) for name in names}


def differences(fresh: Tables, now: Tables) -> tuple[str, ...]:
    """The tables that were changed, removed or added, sorted."""
    names = sorted({*fresh, *now})
    return tuple(n for n in names if n not in fresh or n not in now or not now[n].like(fresh[n]))


def read_objects(connection: Any) -> StoredObjects:
    return stored_objects.read(partial(_ask, connection))


def compare(connection: Any, fresh: Tables, objects: StoredObjects | None) -> tuple[str, ...]:
    """The tables and stored objects that differ. ``objects`` is None where they were not recorded."""
    begin(connection)
    stored = () if objects is None else stored_objects.differences(partial(_ask, connection), objects)
    return (*differences(fresh, read_checksums(connection)), *stored)


def restore(connection: Any, fresh: Tables, objects: StoredObjects | None = None) -> tuple[int, int]:
    """Restore every table, and the stored objects unless None; returns the numbers of rows removed and inserted."""
    begin(connection)
    ask = partial(_ask, connection)
    now = read_checksums(connection)
    changed = differences(fresh, now)
    removed = sum(_count(connection, name) for name in changed if name in now)
    if objects is not None:
        # Triggers would fire on the restored rows.
        triggers = [name for name in objects if changed and name.startswith("trigger ")]
        if unwanted := [*stored_objects.differences(ask, objects), *triggers]:
            stored_objects.drop(ask, unwanted)
    _restore_tables(connection, changed, now, fresh)
    if objects:
        stored_objects.create_missing(ask, objects)
    return removed, sum(len(fresh[name].rows) for name in changed if name in fresh)


def begin(connection: Any) -> None:
    """Set the session variables that reading and restoring depend on."""
    for statement in _SESSION:
        _ask(connection, statement)


def _restore_tables(connection: Any, changed: Sequence[str], now: Tables, fresh: Tables) -> None:
    # Recreating a table also resets its counter. ALTER would too, but MySQL then prints the table's checks differently.
    emptied = {
        name
        for name in changed
        if name in fresh and name in now and now[name].definition == fresh[name].definition and fresh[name].counter == 1
    }
    # All are dropped first: a changed table's foreign key may not fit the table that is created again.
    if dropped := [name for name in changed if name in now and name not in emptied]:
        _ask(connection, f"DROP TABLE IF EXISTS {', '.join(map(backticked, dropped))}")
    for name in (name for name in changed if name in fresh):
        table, was = backticked(name), fresh[name]
        _ask(connection, f"TRUNCATE TABLE {table}" if name in emptied else was.create)
        columns = ", ".join(map(backticked, was.columns))
        for some in _batches(was.rows):
            _ask(connection, f"INSERT INTO {table} ({columns}) VALUES {', '.join(some)}")  # noqa: S608 - quoted
        connection.commit()


def _batches(rows: Sequence[str]) -> Iterable[Sequence[str]]:
    return (rows[first : first + _ROWS_AT_ONCE] for first in range(0, len(rows), _ROWS_AT_ONCE))


def _with_rows(connection: Any, name: str, table: TableContents) -> TableContents:
    types = {
        str(row[0]): str(row[1])
        for row in _ask(connection, f"SHOW COLUMNS FROM {backticked(name)}")
        if "VIRTUAL" not in str(row[5]) and "STORED" not in str(row[5]) and "PERSISTENT" not in str(row[5])
    }
    columns = tuple(types)
    # MySQL prints a FLOAT with six digits, which is another number; as a DOUBLE it is exact.
    listed = ", ".join(f"{backticked(c)} * 1e0" if types[c].startswith("float") else backticked(c) for c in columns)
    rows = _ask(connection, f"SELECT {listed} FROM {backticked(name)}")  # noqa: S608 - quoted
    written = tuple(f"({', '.join(_literal(connection, value) for value in row)})" for row in rows)
    return TableContents(table.create, table.checksum, columns, written)


def _literal(connection: Any, value: Any) -> str:
    if isinstance(value, bytes):
        return f"X'{value.hex()}'"
    return str(connection.literal(value))


def _definition(connection: Any, name: str) -> str:
    return str(_ask(connection, f"SHOW CREATE TABLE {backticked(name)}")[0][1])


def _count(connection: Any, name: str) -> int:
    return int(_ask(connection, f"SELECT COUNT(*) FROM {backticked(name)}")[0][0])  # noqa: S608 - quoted


def _ask(connection: Any, sql: str) -> tuple[tuple[Any, ...], ...]:
    with connection.cursor() as cursor:
        cursor.execute(sql)
        return tuple(tuple(row) for row in cursor.fetchall())
