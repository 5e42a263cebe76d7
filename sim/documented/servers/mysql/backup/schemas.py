"""Lists a MySQL server's databases and tables, and dumps their definitions with ``mysqldump``."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass

from sim.documented.servers.mysql.plan import METADATA_SCHEMA
from sim.errors import RigError
from sim.servers.mysql.dump_session import AS_ROOT, DumpSession, Run

JOURNAL_PREFIX = "sim_restore_"
OF_A_RESTORE = re.compile(rf"{JOURNAL_PREFIX}([0-9a-f]{{12}})(_\d+)?")
"""A restore's journal, or with a number a database that it has set aside."""
TAIL_BYTES = 200
"""Enough for a dump's last line."""

_SYSTEM = frozenset({"information_schema", "mysql", "performance_schema", "sys", METADATA_SCHEMA})
_MYSQLDUMP = ("mysqldump", *AS_ROOT, "--skip-lock-tables", "--no-tablespaces", "--set-gtid-purged=OFF")
_LAST_LINE = re.compile(rb"\n-- Dump completed[^\n]*\n\Z")
_NAMES = "SELECT table_schema, table_name FROM information_schema.tables"

Name = tuple[str, str]
"""(database, table)"""


@dataclass(frozen=True, slots=True)
class Schemas:
    """``stale_views`` name a table or column that is gone. MySQL can neither read nor create such a view."""

    databases: tuple[str, ...]
    tables: tuple[Name, ...]
    stale_views: tuple[Name, ...]


def is_users(database: str) -> bool:
    return database not in _SYSTEM and not OF_A_RESTORE.fullmatch(database)


def all_databases(session: DumpSession) -> list[str]:
    return sorted(name for (name,) in session.rows("SHOW DATABASES"))


def base_tables(session: DumpSession) -> list[Name]:
    return [(database, table) for database, table in session.rows(f"{_NAMES} WHERE table_type = 'BASE TABLE'")]


def read_schemas(session: DumpSession) -> Schemas:
    """All but the server's own."""
    stale = session.rows(f"{_NAMES} WHERE table_type = 'VIEW' AND table_comment LIKE '%references invalid%'")
    return Schemas(
        tuple(filter(is_users, all_databases(session))),
        tuple(name for name in base_tables(session) if is_users(name[0])),
        tuple((database, view) for database, view in stale if is_users(database)),
    )


def dump_definitions(run: Run, schemas: Schemas, *options: str, without: Iterable[Name] = ()) -> bytes:
    """Raises RigError unless ``mysqldump`` ends with exit code 0 and with its last line."""
    ignored = (f"--ignore-table={database}.{table}" for database, table in (*schemas.stale_views, *without))
    dump = b"".join(run((*_MYSQLDUMP, *options, *ignored, "--databases", "--", *schemas.databases), ()))
    if not is_complete(dump):
        raise RigError("The output of mysqldump ends before its last line.", evidence=repr(dump[-TAIL_BYTES:]))
    return dump


def is_complete(dump: bytes) -> bool:
    """Whether a dump, or its end, has the line that ``mysqldump`` writes last."""
    return _LAST_LINE.search(dump[-TAIL_BYTES:]) is not None
