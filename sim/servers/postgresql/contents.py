"""Reads and restores the rows and sequences of one PostgreSQL database, and describes its schema.

Only changed tables are rewritten. They keep their OIDs, which the applications' connections have cached.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

# ruff: noqa: S608 - the server has quoted every name
from typing import Any, TypedDict

from sim.servers.discovered.tables import Fetch

OWN_SCHEMAS = "SELECT oid FROM pg_namespace WHERE nspname !~ '^(pg_|information_schema$)'"
_OF_EXTENSIONS = "SELECT objid FROM pg_depend WHERE deptype = 'e'"
_RELATIONS = f"""
SELECT c.oid::regclass::text, relkind::text, (
  SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
  WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = '')
FROM pg_class c WHERE relnamespace IN ({OWN_SCHEMAS}) AND c.oid NOT IN ({_OF_EXTENSIONS})
AND relkind IN ('r', 'S', 'm') AND relispopulated ORDER BY c.oid
"""
# Expressions are left out: PostgreSQL prints some differently once they have been through a dump.
_SCHEMA = f"""
WITH own AS (SELECT oid FROM pg_class WHERE relnamespace IN ({OWN_SCHEMAS}))
SELECT concat_ws(' ', attrelid::regclass, attname, format_type(atttypid, atttypmod), attnotnull, atthasdef)
  FROM pg_attribute JOIN pg_class ON oid = attrelid
  WHERE attrelid IN (TABLE own) AND attnum > 0 AND NOT attisdropped AND relkind NOT IN ('i', 'I')
UNION ALL SELECT oid::regclass::text FROM own
UNION ALL SELECT concat_ws(' ', conrelid::regclass, conname) FROM pg_constraint WHERE conrelid IN (TABLE own)
UNION ALL SELECT concat_ws(' ', tgrelid::regclass, tgname, tgenabled) FROM pg_trigger WHERE NOT tgisinternal
UNION ALL SELECT concat_ws(' ', oid::regprocedure, md5(prosrc)) FROM pg_proc WHERE pronamespace IN ({OWN_SCHEMAS})
UNION ALL SELECT concat_ws(' ', enumtypid::regtype, enumlabel) FROM pg_enum
UNION ALL SELECT nspname::text FROM pg_namespace WHERE oid IN ({OWN_SCHEMAS})
"""
_CHECKS = """
SELECT format('ALTER TABLE %s DROP CONSTRAINT %I', conrelid::regclass, conname),
  format('ALTER TABLE %s ADD CONSTRAINT %I %s', conrelid::regclass, conname, pg_get_constraintdef(oid))
  FROM pg_constraint WHERE contype = 'f' AND conparentid = 0
UNION ALL SELECT format('ALTER TABLE %s DISABLE TRIGGER %I', tgrelid::regclass, tgname),
  format('ALTER TABLE %s ENABLE TRIGGER %I', tgrelid::regclass, tgname)
  FROM pg_trigger WHERE NOT tgisinternal AND tgenabled = 'O'
"""
_CHECKSUM = "concat(count(*), ' ', sum(hashtextextended(ROW(t.*)::text, 0)))"
_ROWS_AT_ONCE = 5000


class Contents(TypedDict):
    """``states`` has a checksum of each table, and the arguments of ``setval`` for each sequence."""

    schema: list[str]
    states: dict[str, str]
    rows: dict[str, list[str]]


class Database:
    """Raises Refused or Unreachable."""

    def __init__(self, fetch: Fetch) -> None:
        self._fetch: Callable[..., Sequence[Sequence[Any]]] = fetch
        fetch("SET search_path = pg_catalog; SET lock_timeout = '2s'; SET jit = off; SET row_security = off")

    def read(self) -> Contents:
        self._fetch("BEGIN ISOLATION LEVEL REPEATABLE READ")
        rows = {
            table: [row for (row,) in self._fetch(f"SELECT ROW(t.*)::text FROM ONLY {table} t")]
            for table in self._relations("r")
        }
        return Contents(schema=sorted(self._schema()), states=self._states(), rows=rows)

    def schema_changes(self, fresh: Contents) -> list[str]:
        return sorted(self._schema().symmetric_difference(fresh["schema"]))

    def data_changes(self, fresh: Contents) -> list[str]:
        """Returns the names of the tables and sequences."""
        return [name for name, state in self._states().items() if state != fresh["states"].get(name)]

    def drop_new_tables(self, fresh: Contents) -> None:
        if new := self._relations("r").keys() - fresh["rows"].keys():
            self._fetch(f"DROP TABLE {', '.join(new)} CASCADE")

    def restore_data(self, fresh: Contents) -> tuple[int, int]:
        """Returns the numbers of rows removed and inserted. The schema must be as it was."""
        if not (changed := self.data_changes(fresh)):
            return 0, 0
        columns, removed = self._relations("r"), 0
        self._fetch("BEGIN; SET LOCAL search_path TO DEFAULT")  # for the functions in checks and indexes
        with self._without_triggers():
            for name in changed:
                if name in columns:
                    removed += self._rewrite(name, columns[name], fresh["rows"][name])
                else:
                    self._fetch(f"SELECT setval(:name, {fresh['states'][name]})", name=name)
        for view in self._relations("m"):
            self._fetch(f"REFRESH MATERIALIZED VIEW {view}")
        self._fetch("COMMIT")
        return removed, sum(len(fresh["rows"].get(name, ())) for name in changed)

    def _rewrite(self, table: str, columns: str, rows: Sequence[str]) -> int:
        ((removed,),) = self._fetch(f"WITH gone AS (DELETE FROM ONLY {table} RETURNING 1) SELECT count(*) FROM gone")
        source = f"SELECT {columns} FROM unnest(CAST(CAST(:rows AS text[]) AS {table}[]))"
        for first in range(0, len(rows), _ROWS_AT_ONCE):
            batch = rows[first : first + _ROWS_AT_ONCE]
            self._fetch(f"INSERT INTO {table} ({columns}) OVERRIDING SYSTEM VALUE {source}", rows=batch)
        return int(removed)

    @contextmanager
    def _without_triggers(self) -> Iterator[None]:
        """Inside a transaction. Only a superuser can turn them all off, foreign keys too."""
        if self._fetch("SHOW is_superuser")[0][0] == "on":
            self._fetch("SET LOCAL session_replication_role = replica")
            yield
            return
        checks = self._fetch(_CHECKS)
        self._fetch(";".join(off for off, _ in checks) or "SELECT")
        yield
        self._fetch(";".join(on for _, on in checks) or "SELECT")

    def _relations(self, kind: str) -> dict[str, str]:
        """Returns the columns that can be written, by the relation's name."""
        return {name: columns for name, relation_kind, columns in self._fetch(_RELATIONS) if relation_kind == kind}

    def _schema(self) -> set[str]:
        return {line for (line,) in self._fetch(_SCHEMA)}

    def _states(self) -> dict[str, str]:
        queries = {table: f"(SELECT {_CHECKSUM} FROM ONLY {table} t)" for table in self._relations("r")}
        queries |= {name: f"(SELECT last_value || ', ' || is_called FROM {name})" for name in self._relations("S")}
        ((states,),) = self._fetch(f"SELECT ARRAY[{', '.join(queries.values())}]::text[]")
        return dict(zip(queries, states, strict=True))
