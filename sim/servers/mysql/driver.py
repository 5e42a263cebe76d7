"""Connections to MySQL through PyMySQL, whose errors become Refused or Unreachable."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any, TypeAlias

import pymysql
from pymysql.constants import CLIENT, CR

from sim.errors import Refused, Unreachable
from sim.servers.answers import AccessAnswer
from sim.servers.endpoint import Endpoint, Exec, LocalSocket
from sim.servers.mysql.admin import LocalAdmin

Connection: TypeAlias = "pymysql.Connection[Any]"  # quoted: only the stubs make it generic

STREAMING_CURSOR = pymysql.cursors.SSCursor
"""It reads one row at a time."""

_CONNECT_TIMEOUT_S = 2.0
_READ_TIMEOUT_S = 5.0
_ADMIN_TIMEOUT_S = 120.0  # it also counts the rows of large tables
_SOCKET = "/run/mysqld/mysqld.sock"


class MySqlSession:
    """One connection, for repeated requests. It must allow several statements in a query."""

    def __init__(self, name: str, connection: Connection) -> None:
        self._name = name
        self._connection = connection

    def transact(self, statements: Sequence[tuple[str, Sequence[Any]]]) -> None:
        """In one round trip: one for each statement costs sim and the engine's proxy more than the server.

        The server stops at the first error, and rolls back when the session is closed.
        """
        with map_driver_errors(self._name), self._connection.cursor() as cursor:
            quoted = [cursor.mogrify(sql, tuple(values) or None).rstrip("; \n") for sql, values in statements]
            cursor.execute("\n;".join(["BEGIN", *quoted, "COMMIT"]))  # the line break ends a comment
            while cursor.nextset():
                pass

    def close(self) -> None:
        with suppress(pymysql.err.Error, OSError):
            self._connection.close()


class SocketAdmin(LocalAdmin):
    """Root over the server's local socket, opened from outside its container.

    Where that fails, a client is started in the container, which costs a tenth of a CPU second each time.
    """

    def __init__(self, server: str, root_password: str, execute: Exec, local_socket: LocalSocket) -> None:
        super().__init__(server, root_password, execute)
        self._local_socket = local_socket

    def rows(self, sql: str) -> tuple[tuple[str, ...], ...]:
        socket = self._local_socket(self._server, _SOCKET)
        if socket is None:
            return super().rows(sql)
        with map_driver_errors(self._server):
            connection = pymysql.connect(
                ssl_disabled=True,
                defer_connect=True,
                user="root",
                password=self._root_password,
                charset="utf8mb4",
                conv={},  # every value as the text that the server sends, as the client program prints it
                client_flag=CLIENT.MULTI_STATEMENTS,
                connect_timeout=_CONNECT_TIMEOUT_S,
                read_timeout=_ADMIN_TIMEOUT_S,
                autocommit=True,
            )
            # On its socket the server expects the plain password. PyMySQL sends that only on one that it has opened.
            connection._secure = True  # type: ignore[attr-defined]  # noqa: SLF001
            connection.connect(socket)
            try:
                with connection.cursor() as cursor:
                    cursor.execute(sql)
                    found = [*cursor.fetchall()]
                    while cursor.nextset():
                        found += cursor.fetchall()
            finally:
                connection.close()
        return tuple(tuple(_printed(value) for value in row) for row in found)


def _printed(value: str | bytes | None) -> str:
    """As ``mysql --batch`` prints it."""
    if value is None:
        return "NULL"
    return value.decode(errors="replace") if isinstance(value, bytes) else value


def mysql_login(name: str, endpoint: Endpoint, user: str, password: str, database: str | None) -> AccessAnswer:
    """Log in and ``SELECT 1``. Raises Unreachable when the server did not answer."""
    try:
        with map_driver_errors(name):
            connection = open_connection(endpoint, user, password, database)
            try:
                with connection.cursor() as cursor:
                    cursor.execute("SELECT 1")
                    cursor.fetchall()
            finally:
                connection.close()
    except Refused as refusal:
        return AccessAnswer(accepted=False, code=refusal.code, message=refusal.evidence)
    return AccessAnswer(accepted=True, code="0")


def connect(
    name: str, endpoint: Endpoint, user: str, password: str, database: str | None, *, tls: bool = False
) -> Connection:
    """Connect and log in. Raises Refused with the server's code, or Unreachable."""
    with map_driver_errors(name):
        return open_connection(endpoint, user, password, database, tls=tls)


def thread_id(connection: Connection) -> int:
    return int(connection.thread_id())  # type: ignore[no-untyped-call] # missing in the stubs


def open_session(name: str, endpoint: Endpoint, user: str, password: str, database: str) -> MySqlSession:
    """Raises as :func:`connect`."""
    with map_driver_errors(name):
        return MySqlSession(name, open_connection(endpoint, user, password, database, flags=CLIENT.MULTI_STATEMENTS))


def open_connection(
    endpoint: Endpoint, user: str, password: str, database: str | None, *, tls: bool = False, flags: int = 0
) -> Connection:
    """As :func:`connect`, but raises the driver's own errors. With ``tls`` the certificate is not verified."""
    # Creating a TLS context costs 40 ms of CPU and the pod network does not need TLS; a password is still sent
    # encrypted with the server's RSA key or as a hash.
    return pymysql.connect(
        ssl_disabled=not tls,
        ssl={"check_hostname": False, "verify_mode": "none"} if tls else None,
        host=endpoint.host,
        port=endpoint.port,
        user=user,
        password=password,
        database=database,
        charset="utf8mb4",
        client_flag=flags,
        connect_timeout=_CONNECT_TIMEOUT_S,
        read_timeout=_READ_TIMEOUT_S,
        write_timeout=_READ_TIMEOUT_S,
        read_default_file=None,
    )


def fetch(name: str, connection: Connection, sql: str, values: tuple[str, ...] = ()) -> tuple[tuple[Any, ...], ...]:
    """The rows of one statement. Raises Refused with the server's code, or Unreachable."""
    with map_driver_errors(name), connection.cursor() as cursor:
        cursor.execute(sql, values or None)
        return tuple(tuple(row) for row in cursor.fetchall())


@contextmanager
def map_driver_errors(name: str) -> Iterator[None]:
    """Map the driver's errors: server error codes become Refused, client-side ones (2xxx) Unreachable."""
    try:
        yield
    except pymysql.MySQLError as error:
        code = error.args[0] if error.args and isinstance(error.args[0], int) else 0
        message = str(error.args[-1]) if error.args else str(error)
        if code and not CR.CR_ERROR_FIRST <= code <= CR.CR_ERROR_LAST:
            raise Refused(f"{name} refused ({code}).", str(code), evidence=message) from error
        raise Unreachable(f"{name} gave no answer over MySQL.", evidence=message) from error
    except (OSError, EOFError) as error:
        raise Unreachable(f"{name} gave no answer over MySQL.", evidence=str(error)) from error
