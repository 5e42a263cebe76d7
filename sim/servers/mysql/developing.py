"""A user's MySQL or MariaDB: its client, its variables, and the quick reset of all schemas that sim's login sees."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import Any

from sim.errors import Refused, SimError
from sim.servers.discovered.container import text_of
from sim.servers.discovered.developing import (
    MAX_TABLE_BYTES,
    Developing,
    OwnData,
    Terminal,
    as_administrator,
    sql_variables,
)
from sim.servers.discovered.login import Credentials
from sim.servers.mysql import contents, driver, holders, row_literals, stored_objects
from sim.servers.mysql.client import SYSTEM_SCHEMAS
from sim.servers.mysql.dump_session import backticked
from sim.servers.mysql.ledger import connect_as_root_if_possible

_CLIENT = ("sh", "-c", 'exec "$(command -v mariadb || echo mysql)" "$@"', "sh", "--default-character-set=utf8mb4")


def _usable(account: Credentials) -> Credentials:
    return account if text_of(account.user) else as_administrator(account)


def _terminal(_port: int, account: Credentials) -> Terminal:
    account = _usable(account)
    database = [f"--database={text_of(account.database)}"] if text_of(account.database) else []
    return (*_CLIENT, f"--user={text_of(account.user)}", *database), {"MYSQL_PWD": text_of(account.password)}


class _Schemas(OwnData):
    kind = "database"
    has_unsaved = True
    lost_with_memory = "the rows of MEMORY tables"

    def unrecordable(self) -> str:
        with self._connected():
            return ""

    def record(self) -> None:
        with self._connected() as connection:
            for schema in self._schemas(connection):
                connection.select_db(schema)
                self._record_tables(connection, schema, contents.table_names(connection))

    def record_unsaved(self, *, is_shut_down: bool) -> None:
        # The files of a large table that is not in memory are whole as long as nothing writes to it.
        small = f"engine <> 'InnoDB' AND data_length <= {MAX_TABLE_BYTES}"
        engines = "engine = 'MEMORY'" if is_shut_down else f"(engine = 'MEMORY' OR {small})"
        query = f"SELECT table_name FROM information_schema.tables WHERE table_schema = DATABASE() AND {engines}"  # noqa: S608
        with self._connected() as connection:
            for schema in self._schemas(connection):
                connection.select_db(schema)
                if names := [name for (name,) in driver.fetch(self.name, connection, query)]:
                    self._record_tables(connection, schema, names, max_bytes=math.inf)

    def _record_tables(
        self, connection: Any, schema: str, names: Sequence[str], max_bytes: float = MAX_TABLE_BYTES
    ) -> None:
        contents.begin(connection)
        tables = dict(contents.read_checksums(connection, names))
        for name, table in tables.items():
            columns = contents.columns_of(connection, name)
            tables[name] = replace(table, columns=tuple(columns))
            lengths = " + ".join(f"IFNULL(LENGTH({backticked(column)}), 0)" for column in columns)
            ((size_bytes,),) = driver.fetch(self.name, connection, f"SELECT SUM({lengths}) FROM {backticked(name)}")  # noqa: S608 - quoted
            if (size_bytes or 0) <= max_bytes:
                self.client.rows.write(
                    row_literals.read_rows(connection, name, columns, driver.STREAMING_CURSOR), schema, name
                )
        self.fresh.databases[schema] = tables
        self.fresh.stored_objects[schema] = contents.read_objects(connection)

    def differences(self) -> Sequence[str]:
        with self._connected() as connection:
            present = self._schemas(connection)
            changed = sorted(present ^ self.fresh.databases.keys())
            for schema in sorted(present):
                connection.select_db(schema)
                recorded = self.fresh.databases.get(schema, {}), self.fresh.stored_objects.get(schema)
                changed += [f"{schema}.{name}" for name in contents.compare(connection, *recorded)]
        return changed

    def restore(self) -> tuple[int, int]:
        try:
            return self._restore()
        except SimError:  # an application may sit in a transaction
            if not self.release(()):
                raise
        return self._restore()

    def _restore(self) -> tuple[int, int]:
        removed = 0
        with self._connected() as connection:
            contents.begin(connection)
            self.require_same_schema(self._schemas(connection) ^ self.fresh.databases.keys())
            for schema, tables in self.fresh.databases.items():
                connection.select_db(schema)
                now = contents.read_checksums(connection)
                ask = partial(driver.fetch, self.name, connection)
                self.require_same_schema(now.keys() ^ tables.keys())
                self.require_same_schema(name for name in now if now[name].definition != tables[name].definition)
                self.require_same_schema(stored_objects.differences(ask, self.fresh.stored_objects[schema]))
                removed += self._rewrite(connection, schema, now, contents.differences(tables, now))
        return removed, 0

    def restore_unsaved(self) -> None:
        if not self.fresh.databases:
            return
        with self._connected() as connection:
            contents.begin(connection)
            for schema, tables in self.fresh.databases.items():
                connection.select_db(schema)
                recorded = [name for name in tables if self.client.rows.file(schema, name).exists()]
                now = contents.read_checksums(connection, recorded)
                self._rewrite(connection, schema, now, [name for name in now if not now[name].like(tables[name])])

    def _rewrite(self, connection: Any, schema: str, now: contents.Tables, changed: Sequence[str]) -> int:
        if not changed:
            return 0
        for name in changed:
            self.client.rows.recorded_file(schema, name)
        tables, objects = self.fresh.databases[schema], self.fresh.stored_objects[schema]
        return contents.rewrite(
            connection, changed, now, tables, objects, rows_of=partial(self.client.rows.read, schema)
        )

    def load_earlier_record(self) -> None:
        with self._connected() as connection:
            present = self._schemas(connection)
            for schema in present - self.fresh.databases.keys():
                driver.fetch(self.name, connection, f"DROP DATABASE {backticked(schema)}")
            for schema, tables in self.fresh.databases.items():
                if schema not in present:
                    driver.fetch(self.name, connection, self.fresh.other[schema])
                connection.select_db(schema)
                contents.restore(connection, tables, self.fresh.stored_objects[schema])

    def release(self, spared: Collection[str]) -> Sequence[str]:
        return holders.release(self, spared, spared_user="")

    def rows(self, sql: str) -> tuple[tuple[str, ...], ...]:
        """For :mod:`.holders`. Skips the statements that this account or this software does not have."""
        rows: list[tuple[Any, ...]] = []
        with self._connected() as connection:
            for statement in sql.split(";\n"):
                with suppress(Refused):
                    rows += driver.fetch(self.name, connection, statement)
        return tuple(tuple(map(str, row)) for row in rows)

    def _schemas(self, connection: Any) -> set[str]:
        return {str(name) for (name,) in driver.fetch(self.name, connection, "SHOW DATABASES")} - SYSTEM_SCHEMAS

    @contextmanager
    def _connected(self) -> Iterator[Any]:
        with driver.map_driver_errors(self.name), closing(connect_as_root_if_possible(self.client.login)) as connection:
            yield connection


DEVELOPING = Developing(
    variables=lambda endpoint, account: sql_variables("mysql", endpoint, _usable(account)),
    data=_Schemas,
    terminal=_terminal,
)
