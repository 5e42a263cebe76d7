"""A user's MySQL or MariaDB: its client, its variables, and the reset of all schemas that sim's login sees."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from typing import Any

from sim.errors import Refused, SimError
from sim.servers.discovered.container import text_of
from sim.servers.discovered.developing import Developing, OwnData, Terminal, as_administrator, sql_variables
from sim.servers.discovered.login import Credentials
from sim.servers.mysql import contents, driver, holders
from sim.servers.mysql.backup.session import backticked
from sim.servers.mysql.client import SYSTEM_SCHEMAS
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

    def record(self) -> None:
        with self._connected() as connection:
            for schema in self._schemas(connection):
                connection.select_db(schema)
                self.fresh.databases[schema] = contents.read(connection)
                self.fresh.stored_objects[schema] = contents.read_objects(connection)
                definition = driver.fetch(self.name, connection, f"SHOW CREATE DATABASE {backticked(schema)}")
                self.fresh.other[schema] = definition[0][1]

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
        removed = returned = 0
        with self._connected() as connection:
            present = self._schemas(connection)
            for schema in present - self.fresh.databases.keys():
                driver.fetch(self.name, connection, f"DROP DATABASE {backticked(schema)}")
            for schema, tables in self.fresh.databases.items():
                if schema not in present:
                    driver.fetch(self.name, connection, self.fresh.other[schema])
                connection.select_db(schema)
                deleted, inserted = contents.restore(connection, tables, self.fresh.stored_objects[schema])
                removed, returned = removed + deleted, returned + inserted
        return removed, returned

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
