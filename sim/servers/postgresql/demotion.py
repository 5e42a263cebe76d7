"""Makes the open sessions of a supplied PostgreSQL read-only, as a failover that demotes their primary does."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager

from sim.errors import RigError
from sim.servers.discovered.login import Login
from sim.servers.discovered.tables import Fetch
from sim.support.waiting import poll

_SETTING = "default_transaction_read_only"
_RELOAD_TIMEOUT_S = 10.0
_GUARD = "sim_demotion"
_CREATE_GUARD = f"""
CREATE OR REPLACE FUNCTION pg_catalog.{_GUARD}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF current_setting('{_SETTING}') = 'on' THEN
    RAISE read_only_sql_transaction USING MESSAGE = 'cannot execute ' || TG_OP || ' in a read-only transaction';
  END IF;
  RETURN NULL;
END $$"""
_UNGUARDED_TABLES = f"""
SELECT oid::regclass::text FROM pg_class
WHERE relkind IN ('r', 'p') AND relpersistence <> 't' AND oid >= 16384
  AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = pg_class.oid AND tgname = '{_GUARD}')"""  # noqa: S608 - constants
_Session = Callable[[Login, str], AbstractContextManager[Fetch]]


@contextmanager
def demoted_sessions(session: _Session, login: Login) -> Iterator[None]:
    """A reload changes the sessions that are open. A role's setting outranks it, but only in new ones."""
    with session(login, "") as old:
        for (database,) in old("SELECT datname FROM pg_database WHERE NOT datistemplate"):
            with session(login, database) as fetch:
                _guard_tables(fetch)
        try:
            old(f"ALTER ROLE ALL SET {_SETTING} = off")
            old(f"ALTER SYSTEM SET {_SETTING} = on")
            old("SELECT pg_reload_conf()")
            is_demoted = poll(lambda: _is_read_only(old), login.clock, deadline_s=_RELOAD_TIMEOUT_S)
            with session(login, "") as new:
                if not is_demoted or _is_read_only(new):
                    raise RigError("Its old sessions did not become read-only, or its new ones did.")
            yield
        finally:
            with session(login, "") as new:
                new(f"ALTER SYSTEM RESET {_SETTING}")
                new("SELECT pg_reload_conf()")
                new(f"ALTER ROLE ALL RESET {_SETTING}")


def _is_read_only(fetch: Fetch) -> bool:
    return bool(fetch("SHOW transaction_read_only")[0][0] == "on")


def _guard_tables(fetch: Fetch) -> None:
    """Some drivers override the setting with BEGIN READ WRITE, which no replica allows.

    The triggers stay: they do nothing without the setting, and dropping them would wait for every reader.
    """
    fetch(_CREATE_GUARD)
    for (table,) in fetch(_UNGUARDED_TABLES):
        fetch(f"CREATE TRIGGER {_GUARD} BEFORE INSERT OR UPDATE OR DELETE ON {table} EXECUTE PROCEDURE {_GUARD}()")
