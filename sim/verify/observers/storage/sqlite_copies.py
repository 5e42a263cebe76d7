"""Reads the rows of a copy of a SQLite database. The application's own file is never opened as one."""

from __future__ import annotations

import sqlite3
import tempfile
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager
from pathlib import Path

from sim.errors import RigError

_LOGS = ("-wal", "-journal")
_STEPS_BETWEEN_LOOKS_AT_THE_CLOCK = 10_000


@contextmanager
def opened_copy(path: str, contents: Mapping[str, bytes], is_late: Callable[[], bool]) -> Iterator[sqlite3.Connection]:
    """SQLite recovers the copy from its logs, as after a crash. Raises RigError, also for a query in the block."""
    try:
        with tempfile.TemporaryDirectory(prefix="sim-sqlite-") as directory:
            for suffix in ("", *_LOGS):
                if path + suffix in contents:
                    Path(directory, f"copy{suffix}").write_bytes(contents[path + suffix])
            with closing(sqlite3.connect(Path(directory, "copy"))) as copy:
                copy.text_factory = bytes
                copy.set_progress_handler(is_late, _STEPS_BETWEEN_LOOKS_AT_THE_CLOCK)
                copy.execute("PRAGMA trusted_schema = OFF")
                copy.execute("PRAGMA synchronous = OFF")
                yield copy
    except (sqlite3.Error, OSError) as error:
        raise RigError("A copy of a SQLite database could not be read.", evidence=type(error).__name__) from error


def tables_in(copy: sqlite3.Connection) -> list[str]:
    """Without virtual tables, such as a full-text index, and those in which they keep their data."""
    listed = copy.execute("SELECT name, rootpage FROM sqlite_master WHERE type = 'table'")
    pages = {name.decode(errors="replace"): page for name, page in listed}
    internal = ("sqlite_", *(f"{name}_" for name, page in pages.items() if not page))
    return [name for name, page in pages.items() if page and not name.startswith(internal)]


def rows_of(copy: sqlite3.Connection, table: str) -> Iterator[bytes]:
    """The texts and blobs of each row, joined."""
    for row in _select(copy, "*", table):
        yield b"\n".join(value for value in row if isinstance(value, bytes))


def count_rows(copy: sqlite3.Connection) -> dict[str, int]:
    return {table: _select(copy, "count(*)", table).fetchone()[0] for table in tables_in(copy)}


def _select(copy: sqlite3.Connection, columns: str, table: str) -> sqlite3.Cursor:
    """Without its indexes, which may need a collation that only the application has."""
    quoted = table.replace('"', '""')
    return copy.execute(f'SELECT {columns} FROM "{quoted}" NOT INDEXED')  # noqa: S608 - a name is no parameter
