"""Loads what release 0.6 has recorded of a PostgreSQL: for each database a dump of its schema, and its rows as text."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from pg8000.native import identifier, literal

from sim.servers.discovered.developing import OwnServer
from sim.servers.postgresql.contents import NAMES, OWN_SCHEMAS, PostgresDatabase
from sim.servers.postgresql.ledger import RESET_TIMEOUT_S, open_session

_EMPTYING = f"""
DO $$ DECLARE own regnamespace; BEGIN
  FOR own IN {OWN_SCHEMAS} LOOP EXECUTE format('DROP SCHEMA IF EXISTS %s CASCADE', own); END LOOP;
END $$;
CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO PUBLIC;
DO $$ BEGIN ALTER SCHEMA public OWNER TO pg_database_owner; EXCEPTION WHEN undefined_object THEN END $$;
"""
_ROWS_AT_ONCE = 5000


def load_earlier_record(server: OwnServer, present: set[str], record: Mapping[str, Any]) -> None:
    """Raises SimError, and may have dropped anything by then."""
    for name in present ^ record.keys():
        with open_session(server.login, "template1", RESET_TIMEOUT_S) as fetch:
            statement = "CREATE DATABASE {} TEMPLATE template0" if name in record else "DROP DATABASE {} WITH (FORCE)"
            fetch(statement.format(identifier(name)))
    for name, recorded in record.items():
        with open_session(server.login, name, RESET_TIMEOUT_S) as fetch:
            database = PostgresDatabase(fetch, name, server.rows)
            if {line for (line,) in fetch(NAMES)} != set(recorded["schema"]):
                fetch(_EMPTYING + recorded["dump"])
            for table, columns in database.relations("r").items():
                with server.rows.file(name, table).open("wb") as file:
                    _write_for_copy(fetch, table, columns, recorded["rows"][table], file)
            database.restore_data(recorded)
            for (view,) in fetch("SELECT oid::regclass::text FROM pg_class WHERE NOT relispopulated ORDER BY oid"):
                fetch(f"REFRESH MATERIALIZED VIEW {view}")


def _write_for_copy(fetch: Callable[..., object], table: str, columns: str, rows: list[str], file: object) -> None:
    for first in range(0, len(rows), _ROWS_AT_ONCE):
        texts = ", ".join(map(literal, rows[first : first + _ROWS_AT_ONCE]))
        fetch(f"COPY (SELECT {columns} FROM unnest(ARRAY[{texts}]::{table}[])) TO STDOUT", stream=file)  # noqa: S608 - quoted
