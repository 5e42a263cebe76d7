"""A user's PostgreSQL: its client, its variables, and the quick reset of all databases that sim's login owns."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager

from sim.errors import Refused
from sim.servers.discovered.container import text_of
from sim.servers.discovered.developing import Developing, OwnData, Terminal, sql_variables
from sim.servers.discovered.login import Credentials
from sim.servers.endpoint import Endpoint
from sim.servers.postgresql.contents import PostgresDatabase
from sim.servers.postgresql.earlier_record import load_earlier_record
from sim.servers.postgresql.ledger import RESET_TIMEOUT_S, open_session
from sim.topology.plan.model import LOOPBACK

_DATABASES = "SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate AND pg_has_role(datdba, 'USAGE')"
_HOLDERS = """
SELECT pid, host(client_addr) FROM pg_stat_activity
WHERE backend_type = 'client backend' AND application_name <> 'sim' AND client_addr IS NOT NULL AND (
  state LIKE 'idle in transaction%' OR xact_start < now() - interval '1 second'
  OR pid IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory'))
"""


def _libpq_variables(endpoint: Endpoint, account: Credentials) -> dict[str, str]:
    return {
        "PGHOST": endpoint.host,
        "PGPORT": str(endpoint.port),
        "PGUSER": text_of(account.user),
        "PGPASSWORD": text_of(account.password),
        "PGDATABASE": text_of(account.database) or "postgres",
    }


def _variables(endpoint: Endpoint, account: Credentials) -> dict[str, str]:
    return sql_variables("postgresql", endpoint, account) | _libpq_variables(endpoint, account)


def _terminal(port: int, account: Credentials) -> Terminal:
    return ("psql",), _libpq_variables(Endpoint(LOOPBACK, port), account)


class _Databases(OwnData):
    kind = "database"
    has_unsaved = True
    lost_with_memory = "the rows of unlogged tables"

    def unrecordable(self) -> str:
        self._names()
        return ""

    def record(self) -> None:
        for name in self._names():
            with self._database(name) as database:
                self.fresh.other[name] = database.record()

    def record_unsaved(self, *, is_shut_down: bool) -> None:
        for name in () if is_shut_down else self._names():
            with self._database(name) as database:
                self.fresh.other[name] = database.record(only_lost_in_a_crash=True)

    def differences(self) -> Sequence[str]:
        changed = []
        for name, fresh in self.fresh.other.items():
            with self._database(name) as database:
                changed += [f"{name}.{what}" for what in database.data_changes(fresh)]
        return changed

    def restore(self) -> tuple[int, int]:
        try:
            return self._restore()
        except Refused:  # an application may sit in a transaction
            self.release(())
        return self._restore()

    def _restore(self) -> tuple[int, int]:
        self.require_same_schema(self._names() ^ self.fresh.other.keys())
        removed = 0
        for name, fresh in self.fresh.other.items():
            with self._database(name) as database:
                self.require_same_schema(database.schema_changes(fresh))
                removed += database.restore_data(fresh)
        return removed, 0

    def restore_unsaved(self) -> None:
        for name, fresh in self.fresh.other.items():
            with self._database(name) as database:
                database.restore_data(fresh, refreshes_views=False)

    def load_earlier_record(self) -> None:
        load_earlier_record(self.client, self._names(), self.fresh.other)

    def release(self, spared: Collection[str]) -> Sequence[str]:
        with open_session(self.client.login, "", RESET_TIMEOUT_S) as fetch:
            holders = [int(pid) for pid, address in fetch(_HOLDERS) if address not in spared]
            for pid in holders:
                fetch(f"SELECT pg_terminate_backend({pid})")
        return [f"session {pid} holds a transaction or a lock" for pid in holders]

    def _names(self) -> set[str]:
        with open_session(self.client.login, "", RESET_TIMEOUT_S) as fetch:
            return {name for (name,) in fetch(_DATABASES)}

    @contextmanager
    def _database(self, name: str) -> Iterator[PostgresDatabase]:
        with open_session(self.client.login, name, RESET_TIMEOUT_S) as fetch:
            yield PostgresDatabase(fetch, name, self.client.rows)


DEVELOPING = Developing(variables=_variables, data=_Databases, terminal=_terminal)
