"""Sets a MySQL server's databases aside during a restore, and puts them back or drops them afterwards.

Tables are moved by ``RENAME TABLE``, which copies nothing. Views, triggers, routines and events cannot move to another
database, so their definitions are kept in the journal: a database of its own, in which an empty table names the state.

| state | the tables that were there | to undo it |
| --- | --- | --- |
| none | in place | nothing |
| ``moving`` | some in place, some aside | move them back, create the definitions |
| ``loading`` | all aside | drop what was loaded, then as above |
| ``committed`` | being dropped | not undone |

Each step can be repeated from any point, by any process. All are in the binary log: a later replay that stops in the
middle of this restore finds its journal, and undoes it in the same way.
"""

# ruff: noqa: S608 - statements are made of constants, numbers and quoted names

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from sim.documented.servers.mysql.backup.schemas import (
    JOURNAL_PREFIX,
    OF_A_RESTORE,
    all_databases,
    base_tables,
    dump_definitions,
    is_users,
    read_schemas,
)
from sim.errors import RigError
from sim.servers.mysql.dump_session import MYSQL, DumpSession, Run, backticked, literal, root_session

MOVING, LOADING, COMMITTED = "moving", "loading", "committed"
_LOCK = "'sim restore'"
_LOCK_ATTEMPTS = 600
_SWALLOWS_ERRORS = ("sh", "-c", '"$@" --force 2>&1; true', "sh", *MYSQL)
_ERROR = re.compile(r"^ERROR (\d+) \(\w+\)(?: at line \d+)?: (.*)$", re.MULTILINE)
_COLLATIONS = "SELECT schema_name, default_collation_name FROM information_schema.schemata"
# What is in a database or a backup was allowed once, whatever the server's rules for new tables are now.
_PERMISSIVE = (
    "SET SESSION foreign_key_checks = OFF, sql_require_primary_key = OFF, innodb_strict_mode = OFF"
    " /*!80030 , sql_generate_invisible_primary_key = OFF */ /*!80400 , restrict_fk_on_non_standard_key = OFF */"
)
_END = "sim: all definitions were tried"


@contextmanager
def exclusive_session(server: str, run: Run) -> Iterator[DumpSession]:
    """The only session that works on a restore. That of a killed process may still be loading: it is ended first."""
    with root_session(server, run) as session:
        for _ in range(_LOCK_ATTEMPTS):
            ((is_mine, holder),) = session.rows(f"SELECT GET_LOCK({_LOCK}, 0.5), IS_USED_LOCK({_LOCK})")
            if is_mine == "1":
                break
            if holder.isdigit():
                # By another client: a session ends at an error, and the holder may be gone by now.
                b"".join(run(_SWALLOWS_ERRORS, (f"KILL {holder};".encode(),)))
        else:
            raise RigError(f"An earlier restore still works on {server}.", next_step=f"sim restart {server}")
        session.rows(_PERMISSIVE)
        yield session


@dataclass(frozen=True, slots=True)
class Journal:
    """One restore's, on one server."""

    session: DumpSession
    id: int

    @property
    def _name(self) -> str:
        return f"{JOURNAL_PREFIX}{self.id:012x}"

    @property
    def state(self) -> str:
        tables = {table for (table,) in self.session.rows(f"SHOW TABLES FROM {self._name}")}
        return next((state for state in (MOVING, LOADING, COMMITTED) if state in tables), "")

    @property
    def settings(self) -> str:
        """As given to :meth:`create`; empty if that did not finish."""
        where = f"table_schema = '{self._name}' AND table_name = 'settings'"
        rows = self.session.rows(f"SELECT table_comment FROM information_schema.tables WHERE {where}")
        return rows[0][0] if rows else ""

    def create(self, settings: str) -> None:
        """A comment and not a row: the restore may replay these very statements from the newest binary log."""
        self.session.rows(
            f"CREATE DATABASE IF NOT EXISTS {self._name};"
            f"CREATE TABLE IF NOT EXISTS {self._name}.settings (id INT PRIMARY KEY) COMMENT '{settings}'"
        )

    def set_aside(self) -> None:
        """Afterwards the server has no database but its own."""
        schemas, name, run = read_schemas(self.session), self._name, self.session.run
        definitions = b""
        if schemas.databases:
            definitions = dump_definitions(run, schemas, "--routines", "--events", without=schemas.tables)
            definitions += dump_definitions(run, schemas, "--no-data", "--no-create-info", "--add-drop-trigger")
        stale = "\n".join(
            f"view {'.'.join(view)}, which named a dropped table or column" for view in schemas.stale_views
        )
        steps = [
            f"CREATE DATABASE IF NOT EXISTS {name}",  # for a replay that begins after the journal was created
            f"CREATE TABLE {name}.definitions (id INT PRIMARY KEY, script LONGBLOB, lacks LONGBLOB)",
            f"INSERT INTO {name}.definitions VALUES (1, {literal(definitions)}, {literal(stale)})",
            f"CREATE TABLE {name}.aside (id INT PRIMARY KEY, name BLOB, collation VARCHAR(64))",
        ]
        collations = {row[0]: row[1] for row in self.session.rows(_COLLATIONS)}
        aside = {database: f"{name}_{number}" for number, database in enumerate(schemas.databases)}
        for number, database in enumerate(schemas.databases):
            values = f"{number}, {literal(database)}, '{collations[database]}'"
            steps += [f"INSERT INTO {name}.aside VALUES ({values})", f"CREATE DATABASE {aside[database]}"]
        steps.append(f"CREATE TABLE {name}.{MOVING} (id INT PRIMARY KEY)")
        triggers = self.session.rows("SELECT trigger_schema, trigger_name FROM information_schema.triggers")
        steps += [f"DROP TRIGGER {backticked(*trigger)}" for trigger in triggers if trigger[0] in aside]
        steps += _rename([((database, table), (aside[database], table)) for database, table in schemas.tables])
        self._run(steps)
        # Only an administrator could have created it meanwhile, but it would be dropped with its database.
        if late := read_schemas(self.session).tables:
            raise RigError(f"The table {'.'.join(late[0])} was created during the restore.")
        self._run([f"DROP DATABASE {backticked(database)}" for database in schemas.databases])
        self.advance(MOVING, LOADING)

    def advance(self, state: str, to: str) -> None:
        self.session.rows(f"RENAME TABLE {self._name}.{state} TO {self._name}.{to}")

    def undo(self) -> tuple[str, ...]:
        """Put back what was set aside. Returns the definitions that the server does not accept again."""
        if self.state == LOADING:
            self._run([f"DROP DATABASE {backticked(one)}" for one in all_databases(self.session) if is_users(one)])
            self.advance(LOADING, MOVING)
        if self.state != MOVING:
            return ()
        rows = self.session.rows(f"SELECT id, name, collation FROM {self._name}.aside")
        homes = {f"{self._name}_{number}": database for number, database, _ in rows}
        # A server that has restarted meanwhile has created its database again, with the default collation.
        steps = [
            f"{verb} {backticked(database)} COLLATE {collation}"
            for _, database, collation in rows
            for verb in ("CREATE DATABASE IF NOT EXISTS", "ALTER DATABASE")
        ]
        moves = [((at, table), (homes[at], table)) for at, table in base_tables(self.session) if at in homes]
        self._run([*steps, *_rename(moves)])
        ((script, lacks),) = self.session.rows(f"SELECT HEX(script), lacks FROM {self._name}.definitions")
        lost = (*lacks.splitlines(), *_create_definitions(self.session.run, bytes.fromhex(script)))
        self.session.rows(f"DROP TABLE {self._name}.{MOVING}")
        return lost

    def drop_set_aside(self) -> None:
        """After :meth:`undo` these databases are empty."""
        names = [one for one in all_databases(self.session) if one.startswith(f"{self._name}_")]
        self._run([f"DROP DATABASE {backticked(name)}" for name in names])

    def drop(self) -> None:
        self.session.rows(f"DROP DATABASE IF EXISTS {self._name}")

    def _run(self, statements: list[str]) -> None:
        """One at a time: what a killed process has sent would still be run."""
        for statement in statements:
            self.session.rows(statement)


def journals(session: DumpSession) -> list[Journal]:
    """Oldest first. There are several when a replay has stopped in the middle of an earlier restore."""
    names = map(OF_A_RESTORE.fullmatch, all_databases(session))
    return [Journal(session, int(found[1], 16)) for found in names if found and not found[2]]


def _rename(moves: list[tuple[tuple[str, str], tuple[str, str]]]) -> list[str]:
    pairs = ", ".join(f"{backticked(*source)} TO {backticked(*target)}" for source, target in moves)
    return [f"RENAME TABLE {pairs}"] if moves else []


def _create_definitions(run: Run, script: bytes) -> list[str]:
    """The errors. One refused definition, such as a trigger on a dropped column, must not keep the server closed."""
    output = b"".join(run(_SWALLOWS_ERRORS, (script, f"SELECT '{_END}';\n".encode()))).decode(errors="replace")
    errors = _ERROR.findall(output)
    if _END not in output.splitlines() or any(number.startswith("2") for number, _ in errors):
        raise RigError("The views, triggers and routines could not be restored.", evidence=output[-300:])
    return [f"a definition that is now rejected: {message}" for _, message in errors]
