"""A user's PostgreSQL: its client, its variables, and the reset of all databases that sim's login owns."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence

from pg8000.native import identifier

from sim.errors import Refused, RigError
from sim.servers.discovered.container import text_of
from sim.servers.discovered.developing import Developing, OwnData, Terminal, as_administrator, sql_variables
from sim.servers.discovered.login import Credentials
from sim.servers.endpoint import Endpoint
from sim.servers.postgresql.contents import OWN_SCHEMAS, Database
from sim.servers.postgresql.ledger import open_session
from sim.topology.plan.model import LOOPBACK

_DATABASES = "SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate AND pg_has_role(datdba, 'USAGE')"
_HOLDERS = """
SELECT pid, host(client_addr) FROM pg_stat_activity
WHERE backend_type = 'client backend' AND application_name <> 'sim' AND client_addr IS NOT NULL AND (
  state LIKE 'idle in transaction%' OR xact_start < now() - interval '1 second'
  OR pid IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory'))
"""
_EMPTYING = f"""
DO $$ DECLARE own regnamespace; BEGIN
  FOR own IN {OWN_SCHEMAS} LOOP EXECUTE format('DROP SCHEMA IF EXISTS %s CASCADE', own); END LOOP;
END $$;
CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO PUBLIC;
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

    def record(self) -> None:
        for name in self._names():
            with open_session(self.client.login, name) as fetch:
                self.fresh.other[name] = {**Database(fetch).read(), "dump": self._dump_schema(name)}

    def differences(self) -> Sequence[str]:
        present = self._names()
        changed = sorted(present ^ self.fresh.other.keys())
        for name in sorted(present & self.fresh.other.keys()):
            with open_session(self.client.login, name) as fetch:
                database, fresh = Database(fetch), self.fresh.other[name]
                changed += [f"{name}.{what}" for what in database.schema_changes(fresh) or database.data_changes(fresh)]
        return changed

    def restore(self) -> tuple[int, int]:
        try:
            return self._restore()
        except Refused:  # an application may sit in a transaction
            self.release(())
        return self._restore()

    def _restore(self) -> tuple[int, int]:
        removed = returned = 0
        for name in self._names() ^ self.fresh.other.keys():
            with open_session(self.client.login, "") as fetch:
                statement = "CREATE DATABASE {}" if name in self.fresh.other else "DROP DATABASE {} WITH (FORCE)"
                fetch(statement.format(identifier(name)))
        for name, fresh in self.fresh.other.items():
            with open_session(self.client.login, name) as fetch:
                database = Database(fetch)
                database.drop_new_tables(fresh)
                if database.schema_changes(fresh):
                    fetch(_EMPTYING + fresh["dump"])  # one transaction
                deleted, inserted = database.restore_data(fresh)
            removed, returned = removed + deleted, returned + inserted
        return removed, returned

    def release(self, spared: Collection[str]) -> Sequence[str]:
        with open_session(self.client.login, "") as fetch:
            holders = [int(pid) for pid, address in fetch(_HOLDERS) if address not in spared]
            for pid in holders:
                fetch(f"SELECT pg_terminate_backend({pid})")
        return [f"session {pid} holds a transaction or a lock" for pid in holders]

    def _names(self) -> set[str]:
        with open_session(self.client.login, "") as fetch:
            return {name for (name,) in fetch(_DATABASES)}

    def _dump_schema(self, database: str) -> str:
        account = self.client.login.account
        if text_of(account.root_password):
            account = as_administrator(account)
        variables = _libpq_variables(Endpoint(LOOPBACK, self.client.port), account) | {"PGDATABASE": database}
        code, output = self.client.execute(self.name, ("pg_dump", "--schema-only", "--no-publications"), variables)
        if code:
            raise RigError(f"pg_dump failed in {self.name}.", evidence=output[-300:])
        return re.sub(r"^(?:\\(?:un)?restrict|pg_dump:) .*", "", output, flags=re.MULTILINE)  # these are no SQL


DEVELOPING = Developing(variables=_variables, data=_Databases, terminal=_terminal)
