"""Saves, compares and restores the contents of a schema.

A table is unchanged when its definition, its next AUTO_INCREMENT and its checksum are the same. Only changed tables are
rewritten, so the cost of a restore depends on what was changed. Views, routines, triggers and events come back too.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from sim.servers.mysql import row_literals, stored_objects
from sim.servers.mysql.dump_session import backticked
from sim.servers.mysql.row_literals import Columns
from sim.servers.mysql.stored_objects import Session, StoredObjects

_SESSION = (
    # Restore values unchanged: no time zone conversion, and a zero is not replaced by the next AUTO_INCREMENT.
    "SET SESSION sql_mode = 'NO_AUTO_VALUE_ON_ZERO', time_zone = '+00:00', foreign_key_checks = 0, unique_checks = 0",
    "SET SESSION lock_wait_timeout = 5",
)
_COUNTER = re.compile(r" AUTO_INCREMENT=(\d+)")
_IMPLIED_CHARSET = re.compile(r" CHARACTER SET \w+(?= COLLATE )")
"""Printed for a column only after its table was created from a printed definition."""
_JSON_COLUMN = re.compile(r"^  `.*` json\b", re.MULTILINE)


@dataclass(frozen=True, slots=True)
class TableContents:
    """``create`` is the definition, AUTO_INCREMENT included; ``rows`` are tuples of SQL literals for ``columns``.

    ``text_checksum`` is for a table with JSON, whose bytes cannot be written again: its text lacks their types.
    """

    create: str
    checksum: str
    columns: tuple[str, ...] = ()
    rows: tuple[str, ...] = ()
    text_checksum: str = ""

    @property
    def definition(self) -> str:
        return _IMPLIED_CHARSET.sub("", _COUNTER.sub("", self.create))

    @property
    def counter(self) -> int:
        """The next AUTO_INCREMENT."""
        found = _COUNTER.search(self.create)
        return int(found[1]) if found else 1

    def like(self, other: TableContents) -> bool:
        if self.text_checksum and other.text_checksum:
            has_same_rows = self.text_checksum == other.text_checksum
        else:
            has_same_rows = self.checksum == other.checksum
        return has_same_rows and (self.definition, self.counter) == (other.definition, other.counter)


Tables = Mapping[str, TableContents]


def read(connection: Any) -> Tables:
    """Every table with its rows."""
    begin(connection)
    found = read_checksums(connection)
    return {name: _with_rows(connection, name, table) for name, table in found.items()}


def table_names(connection: Any) -> list[str]:
    return [str(row[0]) for row in _ask(connection, "SHOW FULL TABLES WHERE Table_type = 'BASE TABLE'")]


def read_checksums(connection: Any, names: Sequence[str] | None = None) -> Tables:
    """Definition and checksum of these tables, or of all, without their rows."""
    names = table_names(connection) if names is None else names
    if not names:
        return {}
    listed = ", ".join(map(backticked, names))
    checksums = dict(zip(names, (str(row[1]) for row in _ask(connection, f"CHECKSUM TABLE {listed}")), strict=True))
    return {name: _without_rows(connection, name, checksums[name]) for name in names}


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


def restore(
    connection: Any, fresh: Tables, objects: StoredObjects | None = None, as_root: Session | None = None
) -> tuple[int, int]:
    """Restore every table, and the stored objects unless None; returns the numbers of rows removed and inserted.

    ``as_root`` creates the stored objects, where this connection may not.
    """
    begin(connection)
    now = read_checksums(connection)
    changed = differences(fresh, now)
    outdated = stored_objects.differences(partial(_ask, connection), objects) if objects is not None else []
    removed = rewrite(connection, changed, now, fresh, objects, outdated=outdated, as_root=as_root)
    return removed, sum(len(fresh[name].rows) for name in changed if name in fresh)


def rewrite(
    connection: Any,
    changed: Sequence[str],
    now: Tables,
    fresh: Tables,
    objects: StoredObjects | None,
    *,
    rows_of: Callable[[str], Iterable[str]] | None = None,
    outdated: Sequence[str] = (),
    as_root: Session | None = None,
) -> int:
    """Restore the ``changed`` tables and the ``outdated`` stored objects; returns the number of rows removed.

    ``rows_of`` gives a table's rows, if ``fresh`` does not have them. Nothing is changed if the server would reject a
    trigger that has to be created again.
    """
    ask = partial(_ask, connection)
    session = as_root or (lambda statements: list(map(ask, statements)))
    removed = sum(_count(connection, name) for name in changed if name in now)
    # Recreating a table also resets its counter. ALTER would too, but MySQL then prints the table's checks differently.
    emptied = {
        name
        for name in changed
        if name in fresh and name in now and now[name].definition == fresh[name].definition and fresh[name].counter == 1
    }
    triggers = stored_objects.triggers_in_the_way(ask, changed, emptied) if objects and changed else {}
    connection.commit()  # its locks would block another session
    stored_objects.try_creating(
        session, {name: table for name, table in triggers.items() if name not in outdated}, objects
    )
    if unwanted := [*outdated, *triggers]:
        stored_objects.drop(ask, unwanted)
    # All are dropped first: a changed table's foreign key may not fit the table that is created again.
    if dropped := [name for name in changed if name in now and name not in emptied]:
        ask(f"DROP TABLE IF EXISTS {', '.join(map(backticked, dropped))}")
    for name in (name for name in changed if name in fresh):
        was = fresh[name]
        ask(f"TRUNCATE TABLE {backticked(name)}" if name in emptied else was.create)
        for statement in row_literals.insert_statements(name, was.columns, rows_of(name) if rows_of else was.rows):
            ask(statement)
        connection.commit()
    if objects:
        stored_objects.create_missing(ask, objects, session)
    return removed


def begin(connection: Any) -> None:
    """Set the session variables that reading and restoring depend on."""
    for statement in _SESSION:
        _ask(connection, statement)


def columns_of(connection: Any, table: str) -> Columns:
    return {
        str(row[0]): str(row[1])
        for row in _ask(connection, f"SHOW COLUMNS FROM {backticked(table)}")
        if "VIRTUAL" not in str(row[5]) and "STORED" not in str(row[5]) and "PERSISTENT" not in str(row[5])
    }


def _with_rows(connection: Any, name: str, table: TableContents) -> TableContents:
    columns = columns_of(connection, name)
    return replace(table, columns=tuple(columns), rows=tuple(row_literals.read_rows(connection, name, columns)))


def _without_rows(connection: Any, name: str, checksum: str) -> TableContents:
    create = str(_ask(connection, f"SHOW CREATE TABLE {backticked(name)}")[0][1])
    if not _JSON_COLUMN.search(create):
        return TableContents(create, checksum)
    values = ", ".join(f"IFNULL(CRC32({value}), -1)" for value in row_literals.selected(columns_of(connection, name)))
    query = f"SELECT COUNT(*), SUM(CRC32(CONCAT_WS(' ', {values}))) FROM {backticked(name)}"  # noqa: S608 - quoted
    return TableContents(create, checksum, text_checksum=" ".join(map(str, _ask(connection, query)[0])))


def _count(connection: Any, name: str) -> int:
    return int(_ask(connection, f"SELECT COUNT(*) FROM {backticked(name)}")[0][0])  # noqa: S608 - quoted


def _ask(connection: Any, sql: str) -> tuple[tuple[Any, ...], ...]:
    with connection.cursor() as cursor:
        cursor.execute(sql)
        return tuple(tuple(row) for row in cursor.fetchall())
