"""A ledger on a user's MySQL or MariaDB: as the application's user in its schema; else as root, in one of sim's."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from functools import partial

from sim.errors import Refused, SimError
from sim.servers.discovered.container import text_of
from sim.servers.discovered.login import Credentials, Login
from sim.servers.discovered.persistence import Persistence, RunningPod
from sim.servers.discovered.tuning import SettingValues
from sim.servers.ledger_store import LedgerAccess
from sim.servers.mysql import driver
from sim.servers.mysql.discovered.demotion import demoted_sessions
from sim.servers.mysql.discovered.persistence import read_persistence
from sim.servers.mysql.discovered.tuning import REPORTED
from sim.servers.mysql.discovered.usage import usage_over
from sim.servers.mysql.ledger_store import MySqlLedgerStore
from sim.servers.scratch import SCRATCH

_NOT_THERE = frozenset({"1049", "1146"})
"""No such schema, no such table."""
_ACCESS_DENIED, _INSECURE_TRANSPORT = "1045", "3159"
_ABOUT_THE_SESSION = frozenset(
    {"1040", "1203", "1226", "1041", "1135", "1129"}  # too many connections, or no memory or thread for another
    | {"1044", _ACCESS_DENIED, "1130", "1142", "1820", "1862", "3118", _INSECURE_TRANSPORT}  # the login or a grant
    | {"1047", "1053", "1205", "1317", "1927", "3024"}  # not synced yet, shutting down, or out of time
)
_OF_SCRATCH = " UNION ALL ".join(
    f"SELECT 1 FROM information_schema.{kind}s WHERE {kind}_schema = '{SCRATCH}'"  # noqa: S608 - constants
    for kind in ("table", "routine", "event")
)


def _has_own_schema(account: Credentials) -> bool:
    return text_of(account.user) not in {"", text_of(account.root_user)} and bool(text_of(account.database))


def _connect(login: Login) -> driver.Connection:
    account = login.account
    if _has_own_schema(account):
        user, password, schema = text_of(account.user), text_of(account.password), text_of(account.database)
    else:
        user, password, schema = text_of(account.root_user), text_of(account.root_password), ""
    connect = partial(driver.connect, login.server, login.route(), user, password, schema or None)
    try:
        return connect()
    except Refused as refusal:
        # MariaDB, and MySQL for an account with REQUIRE SSL, answer as for a wrong password.
        if refusal.code not in {_INSECURE_TRANSPORT, _ACCESS_DENIED}:
            raise
        try:
            return connect(tls=True)
        except SimError:
            raise refusal from None


def _in_schema(login: Login, *, create: bool) -> driver.Connection:
    connection = _connect(login)
    if _has_own_schema(login.account):
        return connection
    try:
        if create:
            driver.fetch(login.server, connection, f"CREATE DATABASE IF NOT EXISTS {SCRATCH}")
        driver.fetch(login.server, connection, f"USE {SCRATCH}")
    except SimError:
        with closing(connection):
            raise
    return connection


class _Ledger(MySqlLedgerStore):
    """Only a write creates schema and table, so that a replica can be read and nothing is left after the clearing."""

    def __init__(self, login: Login, name: str) -> None:
        table, errors = f"{SCRATCH}_{name}", partial(driver.map_driver_errors, login.server)
        super().__init__(table, partial(_in_schema, login, create=True), errors)
        self._login = login
        self._existing = MySqlLedgerStore(table, partial(_in_schema, login, create=False), errors, creates_table=False)

    @contextmanager
    def _if_there(self) -> Iterator[MySqlLedgerStore]:
        """On a new connection, whose snapshot is new too."""
        try:
            with closing(self._existing) as store:
                yield store
        except Refused as refusal:
            if refusal.code not in _NOT_THERE:
                raise

    def inventory(self) -> Mapping[str, bool]:
        with self._if_there() as store:
            return store.inventory()
        return {}

    def clear(self) -> None:
        self.close()
        with self._if_there() as store:
            store.clear()
        if not _has_own_schema(self._login.account):
            with closing(_connect(self._login)) as connection:
                if not driver.fetch(self._login.server, connection, _OF_SCRATCH):
                    driver.fetch(self._login.server, connection, f"DROP DATABASE IF EXISTS {SCRATCH}")


def _is_replica(login: Login) -> bool:
    with closing(_connect(login)) as connection:
        return str(driver.fetch(login.server, connection, "SELECT @@global.read_only")[0][0]) not in {"0", "OFF"}


def _settings(login: Login) -> SettingValues:
    statement = f"SHOW GLOBAL VARIABLES WHERE Variable_name IN ({', '.join(['%s'] * len(REPORTED))})"
    with closing(_connect(login)) as connection:
        return {str(name): str(value) for name, value in driver.fetch(login.server, connection, statement, REPORTED)}


def connect_as_root_if_possible(login: Login) -> driver.Connection:
    """Root sees the tables of every schema, and the application's user only its own."""
    account = login.account
    if account.root_from_anywhere and account.root_password and account.root_password.text is not None:
        with suppress(Refused):
            return _connect(replace(login, account=replace(account, user=None)))
    return _connect(login)


def _persistence(login: Login, _pod: RunningPod) -> Persistence:
    with closing(connect_as_root_if_possible(login)) as connection:
        return read_persistence(partial(driver.fetch, login.server, connection))


LEDGER = LedgerAccess(
    open=_Ledger,
    shows_damage=lambda refusal: refusal.code not in _ABOUT_THE_SESSION,
    is_replica=_is_replica,
    settings=_settings,
    persistence=_persistence,
    usage=usage_over(connect_as_root_if_possible),
    demote_sessions=partial(demoted_sessions, _connect),
)
