"""A ledger on a user's PostgreSQL: each entry is two rows of one statement, in a table of sim's."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import Any

from pg8000.exceptions import DatabaseError, Error
from pg8000.native import Connection, identifier

from sim.errors import Refused, SimError, Unreachable
from sim.history import Outcome
from sim.servers.discovered.container import Value, text_of
from sim.servers.discovered.login import Login
from sim.servers.discovered.persistence import Persistence, RunningPod
from sim.servers.discovered.tables import Fetch
from sim.servers.discovered.tuning import SettingValues
from sim.servers.ledger_store import LedgerAccess
from sim.servers.postgresql.demotion import demoted_sessions
from sim.servers.postgresql.persistence import read_persistence
from sim.servers.postgresql.tuning import REPORTED
from sim.servers.postgresql.usage import usage_over
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.servers.scratch import SCRATCH

_TIMEOUT_S = 5.0
RESET_TIMEOUT_S = 120.0
"""A reset measures nothing, and giving up costs the stack. Its waits for locks have their own limit."""
_NO_TABLE, _NO_HOST_ENTRY = "42P01", "28000"
_INTERRUPTED = ("08", "57")
"""The SQLSTATE classes of a lost connection and of a shutdown: the statement may have been committed."""
_DAMAGE = ("XX", "58")
"""Corrupt data or indexes, and files that cannot be read."""


@contextmanager
def _mapped_errors(server: str) -> Iterator[None]:
    try:
        yield
    except DatabaseError as error:
        fields = error.args[0] if isinstance(error.args[0], dict) else {"M": str(error)}
        code = str(fields.get("C", ""))
        raise Refused(f"{server} refused ({code}).", code, evidence=str(fields.get("M", ""))) from error
    except (Error, OSError) as error:
        raise Unreachable(f"{server} gave no answer as PostgreSQL.", evidence=str(error.__cause__ or error)) from error


def _connect(login: Login, timeout_s: float) -> Connection:
    account, endpoint = login.account, login.route()
    connect = partial(
        Connection,
        text_of(account.user),
        host=endpoint.host,
        port=endpoint.port,
        database=text_of(account.database) or "postgres",
        password=text_of(account.password),
        timeout=timeout_s,
        application_name="sim",
    )
    try:
        with _mapped_errors(login.server):
            return connect(ssl_context=False)
    except Refused as refusal:
        if refusal.code == _NO_HOST_ENTRY:  # pg_hba.conf may have only hostssl lines
            with suppress(Unreachable), _mapped_errors(login.server):
                return connect(ssl_context=True)
        raise


class _Ledger:
    """Only a write creates the table, so that a standby can be read."""

    def __init__(self, login: Login, name: str, timeout_s: float = _TIMEOUT_S) -> None:
        self._login = login
        self._timeout_s = timeout_s
        self._table = identifier(f"{SCRATCH}_{name}")
        self._connection: Connection | None = None
        self._has_table = False

    def run(self, statement: str, **values: str) -> list[list[Any]]:
        try:
            self._connection = self._connection or _connect(self._login, self._timeout_s)
            with _mapped_errors(self._login.server):
                return list(self._connection.run(statement, **values) or ())
        except SimError:
            self.close()
            raise

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        sent = False
        try:
            if not self._has_table:
                self.run(f"CREATE TABLE IF NOT EXISTS {self._table} (id text, half int, PRIMARY KEY (id, half))")
            self._has_table = sent = True
            self.run(f"INSERT INTO {self._table} VALUES (:id, 1), (:id, 2)", id=id)  # noqa: S608 - quoted
        except (Refused, Unreachable) as error:
            unsure = sent and (isinstance(error, Unreachable) or error.code.startswith(_INTERRUPTED))
            outcome = Outcome.INDETERMINATE if unsure else Outcome.FAILED
            return OperationResult(id, outcome, f"{error.what} {error.evidence}")
        return OperationResult(id, Outcome.OK)

    def begin(self, id: str) -> bool:  # noqa: A002, ARG002 - the entry's name; one statement is never left incomplete
        return False

    def inventory(self) -> Mapping[str, bool]:
        try:
            rows = self.run(f"SELECT id, count(*) FROM {self._table} GROUP BY id")  # noqa: S608 - quoted
        except Refused as refusal:
            if refusal.code != _NO_TABLE:
                raise
            return {}
        return {entry: halves == 2 for entry, halves in rows}

    def clear(self) -> None:
        self._has_table = False
        self.run(f"DROP TABLE IF EXISTS {self._table}")

    def close(self) -> None:
        connection, self._connection, self._has_table = self._connection, None, False
        if connection is not None:
            with suppress(Error, OSError):
                connection.close()


def _is_replica(login: Login) -> bool:
    with closing(_Ledger(login, "")) as ledger:
        return bool(ledger.run("SELECT pg_is_in_recovery()")[0][0])


def _settings(login: Login) -> SettingValues:
    with closing(_Ledger(login, "")) as ledger:
        return {name: str(ledger.run("SELECT current_setting(:name)", name=name)[0][0]) for name in REPORTED}


@contextmanager
def open_session(login: Login, database: str, timeout_s: float = _TIMEOUT_S) -> Iterator[Fetch]:
    """As the superuser, if sim has its password: other accounts see neither ``data_directory`` nor all tables."""
    account = login.account
    if text_of(account.root_password):
        account = replace(account, user=account.root_user, password=account.root_password)
    if database:
        account = replace(account, database=Value(database))
    with closing(_Ledger(replace(login, account=account), "", timeout_s)) as session:
        yield session.run


def _persistence(login: Login, pod: RunningPod) -> Persistence:
    def query(statement: str, database: str) -> Sequence[Sequence[Any]]:
        with open_session(login, database) as fetch:
            return fetch(statement)

    return read_persistence(query, pod)


LEDGER = LedgerAccess(
    open=_Ledger,
    shows_damage=lambda refusal: refusal.code.startswith(_DAMAGE),
    is_replica=_is_replica,
    settings=_settings,
    persistence=_persistence,
    usage=usage_over(open_session),
    demote_sessions=partial(demoted_sessions, open_session),
)
