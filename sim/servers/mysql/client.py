"""A client for one MySQL server: application logins use TCP, administration its local socket."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from sim.errors import Refused
from sim.servers.answers import AccessAnswer
from sim.servers.endpoint import Endpoint, Exec, LocalSocket
from sim.servers.mysql import contents, holders
from sim.servers.mysql.admin import quoted_account, quoted_identifier, quoted_text
from sim.servers.mysql.contents import Tables
from sim.servers.mysql.driver import (
    Connection,
    MySqlSession,
    SocketAdmin,
    connect,
    fetch,
    map_driver_errors,
    mysql_login,
    open_connection,
    open_session,
    thread_id,
)
from sim.servers.mysql.ledger_store import MySqlLedgerStore, faulty_migration
from sim.servers.mysql.stored_objects import StoredObjects
from sim.servers.protocol import MySqlAccount

SYSTEM_SCHEMAS = frozenset({"information_schema", "mysql", "performance_schema", "sys"})
_NEEDS_SUPER = frozenset({"1227", "1419"})


class MySqlServer:
    """``user`` and ``password`` are the server's application account; ``root_password`` is for the local socket."""

    def __init__(
        self,
        name: str,
        endpoint: Callable[[], Endpoint],
        *,
        user: str,
        password: str,
        root_password: str,
        execute: Exec,
        local_socket: LocalSocket = lambda *_: None,
    ) -> None:
        self.name = name
        self._endpoint = endpoint
        self._user = user
        self._password = password
        self._admin = SocketAdmin(name, root_password, execute, local_socket)

    def login(self, user: str, password: str, database: str | None = None) -> AccessAnswer:
        """Log in and ``SELECT 1``; a refusal carries the server's own error code (1045, 1044, 1049…)."""
        return mysql_login(self.name, self._endpoint(), user, password, database)

    def version(self) -> str:
        return str(self._rows("SELECT VERSION()")[0][0])

    def now_s(self) -> float:
        return float(self._rows("SELECT UNIX_TIMESTAMP(NOW(6))")[0][0])

    def variables(self, *names: str) -> Mapping[str, str]:
        """Global variables by name; those the server does not have are left out."""
        if not names:
            return {}
        marks = ", ".join(["%s"] * len(names))
        rows = self._rows(f"SHOW GLOBAL VARIABLES WHERE Variable_name IN ({marks})", names)
        return {str(name): str(value) for name, value in rows}

    def schemas(self) -> tuple[str, ...]:
        """Every schema except the server's own four, sorted."""
        rows = self._admin.rows("SHOW DATABASES")
        return tuple(sorted(row[0] for row in rows if row[0] not in SYSTEM_SCHEMAS))

    def accounts(self) -> tuple[MySqlAccount, ...]:
        rows = self._admin.rows("SELECT user, host, plugin FROM mysql.user ORDER BY user, host")
        return tuple(MySqlAccount(user, host, plugin) for user, host, plugin in rows)

    def grants(self, user: str, host: str = "%") -> tuple[str, ...]:
        """The output of ``SHOW GRANTS``; empty for an account that does not exist."""
        return self._admin.grants(user, host)

    def round_trip(self, user: str, password: str, database: str, value: str) -> str:
        with self._connection(user, password, database) as writer:
            digest = hashlib.sha256(value.encode()).hexdigest()[:8]
            table = f"`sim_round_trip_{thread_id(writer)}_{digest}`"
            with map_driver_errors(self.name), writer.cursor() as cursor:
                cursor.execute(f"CREATE TABLE {table} (value TEXT NOT NULL) ENGINE=InnoDB")
            try:
                with map_driver_errors(self.name), writer.cursor() as cursor:
                    cursor.execute(f"INSERT INTO {table} (value) VALUES (%s)", (value,))  # noqa: S608 - our own name
                    writer.commit()
                with self._connection(user, password, database) as reader:
                    rows = fetch(self.name, reader, f"SELECT value FROM {table}")  # noqa: S608 - our own name
            finally:
                with map_driver_errors(self.name), writer.cursor() as cursor:
                    cursor.execute(f"DROP TABLE {table}")
        return str(rows[0][0]) if rows else ""

    def session(self, user: str, password: str, database: str) -> MySqlSession:
        return open_session(self.name, self._endpoint(), user, password, database)

    def create_account(self, user: str, password: str, schema: str) -> None:
        self._admin.create_account(user, password, schema)

    def drop_account(self, user: str) -> None:
        self._admin.drop_account(user)

    def change_password(self, user: str, password: str) -> None:
        account = quoted_account(user, "%")
        self._admin.rows(f"ALTER USER {account} IDENTIFIED BY {quoted_text(password)} RETAIN CURRENT PASSWORD")

    def discard_old_password(self, user: str) -> None:
        self._admin.rows(f"ALTER USER {quoted_account(user, '%')} DISCARD OLD PASSWORD")

    def sessions(self) -> Mapping[str, int]:
        # The two excluded users are the server's own threads.
        rows = self._admin.rows(
            "SELECT user, COUNT(*) FROM information_schema.processlist "
            "WHERE id <> CONNECTION_ID() AND user NOT IN ('event_scheduler', 'system user') GROUP BY user"
        )
        return {user: int(count) for user, count in rows}

    def count(self, schema: str, table: str) -> int:
        where = f"{quoted_identifier(schema)}.{quoted_identifier(table)}"
        return int(self._admin.rows(f"SELECT COUNT(*) FROM {where}")[0][0])  # noqa: S608 - identifiers, quoted

    def ledger_store(self, schema: str, table: str) -> MySqlLedgerStore:
        return MySqlLedgerStore(
            table,
            lambda: open_connection(self._endpoint(), self._user, self._password, schema),
            lambda: map_driver_errors(self.name),
        )

    def damage_ledger(self, schema: str, table: str) -> None:
        for statement in faulty_migration(schema, table):
            self._admin.rows(statement)

    def contents(self, schema: str) -> Tables:
        """Every table of a schema with its rows."""
        with self._connection(self._user, self._password, schema) as connection, map_driver_errors(self.name):
            return contents.read(connection)

    def stored_objects(self, schema: str) -> StoredObjects:
        """The routines, views, triggers and events of a schema."""
        with self._connection(self._user, self._password, schema) as connection, map_driver_errors(self.name):
            return contents.read_objects(connection)

    def differences(self, schema: str, fresh: Tables, objects: StoredObjects | None = None) -> tuple[str, ...]:
        """What differs from ``fresh`` and ``objects``, the contents recorded when the stack came up."""
        with self._connection(self._user, self._password, schema) as connection, map_driver_errors(self.name):
            return contents.compare(connection, fresh, objects)

    def restore(self, schema: str, fresh: Tables, objects: StoredObjects | None = None) -> tuple[int, int]:
        """Restore what differs from ``fresh`` and ``objects``; returns (rows removed, rows inserted)."""

        def as_root(statements: Sequence[str]) -> None:
            self._admin.rows(
                "\n;".join([f"USE {quoted_identifier(schema)}", *statements])
            )  # the line break ends a comment

        with self._connection(self._user, self._password, schema) as connection:
            try:
                with map_driver_errors(self.name):
                    return contents.restore(connection, fresh, objects)
            except Refused as refusal:
                if refusal.code not in _NEEDS_SUPER:
                    raise
            with map_driver_errors(self.name):
                return contents.restore(connection, fresh, objects, as_root)

    def release(self, spared: Container[str]) -> list[str]:
        """End the sessions that hold a transaction or a lock, except those from ``spared``; returns what was held."""
        return holders.release(self._admin, spared)

    def set_global(self, name: str, value: str) -> None:
        # MySQL takes a quoted number as text, which most variables reject.
        literal = value if value.isdecimal() else quoted_text(value)
        self._admin.rows(f"SET GLOBAL {quoted_identifier(name)} = {literal}")

    def _rows(self, sql: str, values: tuple[str, ...] = ()) -> tuple[tuple[Any, ...], ...]:
        with self._connection(self._user, self._password, None) as connection:
            return fetch(self.name, connection, sql, values)

    @contextmanager
    def _connection(self, user: str, password: str, database: str | None) -> Iterator[Connection]:
        connection = connect(self.name, self._endpoint(), user, password, database)
        try:
            yield connection
        finally:
            connection.close()
