"""One MySQL server's accounts: tests their privileges over TCP; grants and revokes over the local socket."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from sim.errors import Refused
from sim.servers.answers import YES, AccessAnswer
from sim.servers.endpoint import Endpoint, Exec, LocalSocket
from sim.servers.mysql.admin import quoted_account, quoted_identifier, quoted_text
from sim.servers.mysql.driver import SocketAdmin, connect, fetch
from sim.servers.mysql.permission_probes import GRANT_OPTION, SqlAttempt

_NO_SUCH_GRANT = "1141"


class MySqlAccess:
    """Implements :class:`sim.servers.protocols.access_protocol.SqlAccess`."""

    def __init__(
        self,
        name: str,
        endpoint: Callable[[], Endpoint],
        *,
        root_password: str,
        execute: Exec,
        local_socket: LocalSocket = lambda *_: None,
    ) -> None:
        self.name = name
        self._endpoint = endpoint
        self._admin = SocketAdmin(name, root_password, execute, local_socket)

    def attempts(
        self, user: str, password: str, schema: str, attempts: Sequence[SqlAttempt]
    ) -> tuple[AccessAnswer, ...]:
        try:
            connection = connect(self.name, self._endpoint(), user, password, None)
        except Refused as refusal:
            return (AccessAnswer(accepted=False, code=refusal.code, message=refusal.evidence),)
        answers: list[AccessAnswer] = []
        try:
            for attempt in attempts:
                try:
                    fetch(self.name, connection, attempt.statement.replace("{schema}", schema))
                    answers.append(YES)
                except Refused as refusal:
                    answers.append(AccessAnswer(accepted=False, code=refusal.code, message=refusal.evidence))
        finally:
            connection.close()
        return tuple(answers)

    def visible_schemas(self, user: str, password: str) -> tuple[str, ...]:
        connection = connect(self.name, self._endpoint(), user, password, None)
        try:
            rows = fetch(self.name, connection, "SELECT schema_name FROM information_schema.schemata")
        finally:
            connection.close()
        return tuple(sorted(str(row[0]) for row in rows))

    def make_schema(self, schema: str) -> None:
        self._admin.rows(f"CREATE DATABASE {quoted_identifier(schema)}")

    def drop_schema(self, schema: str) -> None:
        self._admin.rows(f"DROP DATABASE IF EXISTS {quoted_identifier(schema)}")

    def make_account(self, user: str, host: str, password: str) -> None:
        self._admin.rows(f"CREATE USER {quoted_account(user, host)} IDENTIFIED BY {quoted_text(password)}")

    def drop_account(self, user: str, host: str) -> None:
        self._admin.rows(f"DROP USER IF EXISTS {quoted_account(user, host)}")

    def grant(self, user: str, host: str, privileges: str, on: str) -> None:
        if privileges == GRANT_OPTION:
            target = _target(self._as_granted(user, host, on))
            self._admin.rows(f"GRANT USAGE ON {target} TO {quoted_account(user, host)} WITH GRANT OPTION")
        else:
            self._admin.rows(f"GRANT {privileges} ON {_target(on)} TO {quoted_account(user, host)}")

    def revoke(self, user: str, host: str, privileges: str, on: str) -> None:
        target = _target(self._as_granted(user, host, on) if privileges == GRANT_OPTION else on)
        try:
            self._admin.rows(f"REVOKE {privileges} ON {target} FROM {quoted_account(user, host)}")
        except Refused as refusal:
            if refusal.code != _NO_SUCH_GRANT:  # an undo may run twice, or after a grant that failed
                raise

    def _as_granted(self, user: str, host: str, on: str) -> str:
        """MySQL keeps a row for each spelling of a schema's name, and GRANT OPTION counts only in its own row."""
        account = f"user = {quoted_text(user)} AND host = {quoted_text(host)}"
        granted = (f"{schema}.*" for (schema,) in self._admin.rows(f"SELECT db FROM mysql.db WHERE {account}"))  # noqa: S608 - quoted
        return next((each for each in granted if each.replace(r"\_", "_") == on), on)


def _target(on: str) -> str:
    schema = on.removesuffix(".*")
    # In GRANT, an underscore in a schema name is a wildcard unless escaped; the documented grants do not escape it.
    if schema == "*":
        return on
    quoted_identifier(schema.replace(r"\_", "_"))  # raises for anything but a name
    return f"`{schema}`.*"
