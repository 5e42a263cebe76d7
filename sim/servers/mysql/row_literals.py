"""Writes a table's rows as SQL literals, and as INSERT statements that fit into the server's packets."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from sim.servers.mysql.dump_session import backticked

Columns = Mapping[str, str]
"""The type of each column that can be written."""

_STATEMENT_CHARACTERS = 250_000
"""At four bytes each they fit into 1 MiB. ``max_allowed_packet`` is 16 MiB or more unless it was lowered."""
_LONG_BLOB = re.compile(rf"X'([0-9a-f]{{{_STATEMENT_CHARACTERS},}})'")
_MAX_DECIMAL_DIGITS = 65


class _Number(str):
    """A JSON number with a fraction, as the server has printed it."""

    __slots__ = ()


def selected(columns: Columns) -> list[str]:
    """MySQL prints a FLOAT with six digits, which is another number; as a DOUBLE it is exact."""
    return [
        f"{backticked(name)} * 1e0" if kind.startswith("float") else backticked(name) for name, kind in columns.items()
    ]


def read_rows(connection: Any, table: str, columns: Columns, cursor_class: type | None = None) -> Iterator[str]:
    """Yields a tuple of literals for each row."""
    with connection.cursor(cursor_class) as cursor:
        cursor.execute(f"SELECT {', '.join(selected(columns))} FROM {backticked(table)}")  # noqa: S608 - quoted
        for row in cursor:
            literals = (_literal(connection, value, kind) for value, kind in zip(row, columns.values(), strict=True))
            yield f"({', '.join(literals)})"


def _literal(connection: Any, value: Any, kind: str) -> str:
    if isinstance(value, bytes):
        return f"X'{value.hex()}'"
    literal = str(connection.escape(value))
    if kind == "json" and value and (decimals := list(_decimals(json.loads(value, parse_float=_Number), "$"))):
        changes = ", ".join(f"{connection.escape(path)}, {number}" for path, number in decimals)
        return f"JSON_SET({literal}, {changes})"
    return literal


def _decimals(value: object, path: str) -> Iterator[tuple[str, str]]:
    """Yields the DECIMALs in a document that its text would turn into other numbers, such as 1.50."""
    if isinstance(value, dict):
        for key, member in value.items():
            yield from _decimals(member, f"{path}.{json.dumps(key)}")
    elif isinstance(value, list):
        for index, element in enumerate(value):
            yield from _decimals(element, f"{path}[{index}]")
    elif isinstance(value, _Number) and "e" not in value and len(value) <= _MAX_DECIMAL_DIGITS:
        is_a_double = repr(float(value)) == value
        if not is_a_double:
            yield path, value


def insert_statements(table: str, columns: Sequence[str], rows: Iterable[str]) -> Iterator[str]:
    """For one session, in this order."""
    insert = f"INSERT INTO {backticked(table)} ({', '.join(map(backticked, columns))}) VALUES "  # noqa: S608 - quoted
    batch: list[str] = []
    characters = 0
    for row in rows:
        if batch and characters + len(row) > _STATEMENT_CHARACTERS:
            yield insert + ", ".join(batch)
            batch, characters = [], 0
        if len(row) > _STATEMENT_CHARACTERS:
            yield from _with_blobs_in_parts(insert, row)
        else:
            batch.append(row)
            characters += len(row) + len(", ")
    if batch:
        yield insert + ", ".join(batch)


def _with_blobs_in_parts(insert: str, row: str) -> Iterator[str]:
    """In hex, a blob that the server has accepted may be too long for a packet. So it is put together there."""
    pieces = _LONG_BLOB.split(row)
    part_characters = 4 * _STATEMENT_CHARACTERS
    for place in range(1, len(pieces), 2):
        blob, variable = pieces[place], f"@blob_{place}"
        yield f"SET {variable} = X''"
        for start in range(0, len(blob), part_characters):
            yield f"SET {variable} = CONCAT({variable}, X'{blob[start : start + part_characters]}')"
        pieces[place] = variable
    yield insert + "".join(pieces)
