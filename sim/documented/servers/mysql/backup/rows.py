"""Writes the rows of tables as INSERT statements, into a dump that has only their definitions.

``mysqldump`` would keep six digits of a FLOAT, and hold a large value five times in the server's memory limit. Here
each value is selected in a form that loses nothing, and the statements are built outside the container.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import NamedTuple

from sim.documented.servers.mysql.backup.schemas import Name, is_users
from sim.errors import RigError
from sim.servers.mysql.dump_session import DumpSession, backticked

_STATEMENT_BYTES = 2**20
_NAME = rb"`((?:[^`]|``)+)`"
_LANDMARK = re.compile(
    rb"^DELIMITER ;;$.*?^DELIMITER ;$"  # skipped: the text of a routine can hold anything
    rb"|^USE " + _NAME + rb";$"
    rb"|^/\*!40000 ALTER TABLE " + _NAME + rb" DISABLE KEYS \*/;\n",
    re.MULTILINE | re.DOTALL,
)
_MODE = b"SET SESSION sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES';\n"
_COLUMNS = """SELECT table_schema, table_name, column_name, data_type FROM information_schema.columns
WHERE generation_expression = '' ORDER BY ordinal_position"""


class _Form(NamedTuple):
    """How a column is selected, and how its value is written."""

    selected: str
    written: bytes


_FORMS: Mapping[str, _Form] = {
    **dict.fromkeys(("tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "year"), _Form("{}", b"%s")),
    # The server prints a double with all its digits. The quotes keep the sign of a zero.
    **dict.fromkeys(("float", "double"), _Form("{} * 1e0", b"'%s'")),
    **dict.fromkeys(("bit", "enum", "set"), _Form("CAST({} AS UNSIGNED)", b"%s")),
    **dict.fromkeys(("date", "time", "datetime", "timestamp", "json"), _Form("{}", b"'%s'")),
}
_BYTES = _Form("{}", b"_binary'%s'")
"""Also text, which is not converted to another character set and back."""


class Column(NamedTuple):
    name: str
    data_type: str


def read_columns(session: DumpSession) -> Mapping[Name, Sequence[Column]]:
    """Without generated columns, and with invisible ones."""
    found: dict[Name, list[Column]] = {}
    for database, table, name, data_type in session.rows(_COLUMNS):
        if is_users(database):
            found.setdefault((database, table), []).append(Column(name, data_type))
    return found


def with_rows(definitions: bytes, tables: Collection[Name], rows: Callable[[Name], Iterable[bytes]]) -> Iterator[bytes]:
    """The output of ``mysqldump --where=false`` with each table's ``rows``. Raises RigError if a table is not in it."""
    missing, database, copied = set(tables), "", 0
    for found in _LANDMARK.finditer(definitions):
        if found[1]:
            database = _unquoted(found[1])
        elif found[2] and (name := (database, _unquoted(found[2]))) in missing:
            missing.remove(name)
            yield definitions[copied : found.end()] + _MODE
            yield from rows(name)
            copied = found.end()
    if missing:
        raise RigError(f"mysqldump omitted the table {'.'.join(min(missing))}.")
    yield definitions[copied:]


def select(table: Name, columns: Sequence[Column]) -> str:
    """The first value of each row says which of the others are NULL: the client prints the text 'NULL' alike."""
    nulls = "".join(f", ISNULL({backticked(column.name)})" for column in columns)
    values = "".join(f", {_form(column).selected.format(backticked(column.name))}" for column in columns)
    return f"SELECT CONCAT('n'{nulls}){values} FROM {backticked(*table)}"  # noqa: S608 - identifiers, quoted


def inserts(table: str, columns: Sequence[Column], batches: Iterable[Sequence[bytes]]) -> Iterator[bytes]:
    """Statements of one line each, from the lines that the client prints for :func:`select`.

    The client's escapes are those of SQL, except that it leaves quotes as they are.
    """
    names = ",".join(backticked(column.name) for column in columns)
    head = f"INSERT INTO {backticked(table)} ({names}) VALUES ".encode()  # noqa: S608 - identifiers, quoted

    @cache
    def template(nulls: bytes) -> bytes:
        pairs = zip(columns, nulls[1:], strict=True)
        return b"(" + b",".join(b"%s" if null == ord("1") else _form(one).written for one, null in pairs) + b")"

    rows: list[bytes] = []
    size_bytes = 0
    for lines in batches:
        for line in lines:
            nulls, *values = line.replace(b"'", b"\\'").split(b"\t")
            rows.append(template(nulls) % tuple(values))
            size_bytes += len(line)
        if size_bytes >= _STATEMENT_BYTES:
            yield head + b",".join(rows) + b";\n"
            rows, size_bytes = [], 0
            template.cache_clear()  # a wide table has more patterns of NULL than rows
    if rows:
        yield head + b",".join(rows) + b";\n"


def _form(column: Column) -> _Form:
    return _FORMS.get(column.data_type, _BYTES)


def _unquoted(name: bytes) -> str:
    return name.decode().replace("``", "`")
