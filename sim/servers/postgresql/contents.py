"""Reads and restores the rows and sequences of one PostgreSQL database, and describes its schema.

Only changed tables are rewritten. They keep their OIDs, which the applications' connections have cached.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager

# ruff: noqa: S608 - the server has quoted every name
from typing import Any, TypedDict

from sim.servers.discovered.developing import MAX_TABLE_BYTES, RowFiles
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
NAMES = f"""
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
"""Records of release 0.6 have these lines."""
# Whatever changes a catalog's row gives it a new xmin. Rows that TRUNCATE or a reset changes are compared by content.
_SCHEMA = f"""{NAMES}
UNION ALL SELECT concat_ws(' ', oid::regclass, relowner, relacl, relrowsecurity, relispopulated, relpersistence)
  FROM pg_class WHERE oid IN (TABLE own)
UNION ALL SELECT concat_ws(' ', conname, pg_get_constraintdef(oid)) FROM pg_constraint WHERE conrelid IN (TABLE own)
UNION ALL SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE NOT tgisinternal
UNION ALL SELECT pg_get_indexdef(indexrelid) FROM pg_index WHERE indrelid IN (TABLE own)
UNION ALL SELECT concat_ws(' ', ev_class::regclass, xmin) FROM pg_rewrite WHERE ev_class IN (TABLE own)
UNION ALL SELECT concat_ws(' ', adrelid::regclass, xmin) FROM pg_attrdef WHERE adrelid IN (TABLE own)
UNION ALL SELECT concat_ws(' ', oid::regprocedure, xmin) FROM pg_proc WHERE pronamespace IN ({OWN_SCHEMAS})
UNION ALL SELECT concat_ws(' ', nspname, xmin) FROM pg_namespace WHERE oid IN ({OWN_SCHEMAS})
UNION ALL SELECT concat_ws(' ', typname, xmin) FROM pg_type WHERE typrelid = 0 AND typnamespace IN ({OWN_SCHEMAS})
UNION ALL SELECT concat_ws(' ', polname, xmin) FROM pg_policy
UNION ALL SELECT concat_ws(' ', extname, xmin) FROM pg_extension
UNION ALL SELECT concat_ws(' ', pubname, xmin) FROM pg_publication
UNION ALL SELECT concat_ws(' ', 'published', prrelid::regclass, xmin) FROM pg_publication_rel
UNION ALL SELECT concat_ws(' ', 'large object', oid) FROM pg_largeobject_metadata
UNION ALL SELECT concat_ws(' ', 'role', rolname, rolsuper, rolcanlogin) FROM pg_roles
UNION ALL SELECT concat_ws(' ', 'settings', setdatabase, setrole, xmin) FROM pg_db_role_setting
"""
_LOST_IN_A_CRASH = "SELECT oid::regclass::text FROM pg_class WHERE relkind = 'S' OR relpersistence = 'u'"
"""Recovery empties an unlogged table, and moves a sequence on."""
_CHECKS = """
SELECT format('ALTER TABLE %s DROP CONSTRAINT %I', conrelid::regclass, conname),
  format('ALTER TABLE %s ADD CONSTRAINT %I %s', conrelid::regclass, conname, pg_get_constraintdef(oid))
  FROM pg_constraint WHERE contype = 'f' AND conparentid = 0
UNION ALL SELECT format('ALTER TABLE %s DISABLE TRIGGER %I', tgrelid::regclass, tgname),
  format('ALTER TABLE %s ENABLE TRIGGER %I', tgrelid::regclass, tgname)
  FROM pg_trigger WHERE NOT tgisinternal AND tgenabled = 'O'
"""
_CHECKSUM = "concat(count(*), ' ', sum(hashtextextended(ROW(t.*)::text, 0)))"


class Contents(TypedDict):
    """``states`` has a checksum of each table, and the arguments of ``setval`` for each sequence."""

    schema: list[str]
    states: dict[str, str]


class PostgresDatabase:
    """Raises Refused or Unreachable."""

    def __init__(self, fetch: Fetch, name: str, rows: RowFiles) -> None:
        self._name, self._rows = name, rows
        self._fetch: Callable[..., Sequence[Sequence[Any]]] = fetch
        fetch("SET search_path = pg_catalog; SET lock_timeout = '2s'; SET jit = off; SET row_security = off")

    def record(self, *, only_lost_in_a_crash: bool = False) -> Contents:
        """Writes the rows to their files."""
        self._fetch("BEGIN ISOLATION LEVEL REPEATABLE READ")
        tables = self.relations("r")
        names = {*tables, *self.relations("S")}
        if only_lost_in_a_crash:
            names &= {name for (name,) in self._fetch(_LOST_IN_A_CRASH)}
        for table in names & tables.keys():
            ((size_bytes,),) = self._fetch("SELECT pg_table_size(CAST(:table AS regclass))", table=table)
            if only_lost_in_a_crash or size_bytes <= MAX_TABLE_BYTES:
                with self._rows.file(self._name, table).open("wb") as file:
                    self._fetch(f"COPY {_with_columns(table, tables[table])} TO STDOUT", stream=file)
        contents = Contents(schema=sorted(self._schema()), states=self._states(names))
        self._fetch("COMMIT")
        return contents

    def schema_changes(self, fresh: Contents) -> list[str]:
        return sorted(self._schema().symmetric_difference(fresh["schema"]))

    def data_changes(self, fresh: Contents) -> list[str]:
        """Returns the names of the tables and sequences."""
        return [name for name, state in self._states(fresh["states"]).items() if state != fresh["states"][name]]

    def restore_data(self, fresh: Contents, *, refreshes_views: bool = True) -> int:
        """Returns the number of rows removed. The schema must be as it was. It is one transaction."""
        if not (changed := self.data_changes(fresh)):
            return 0
        columns, removed = self.relations("r"), 0
        self._fetch("BEGIN; SET LOCAL search_path TO DEFAULT")  # for the functions in checks and indexes
        with self._without_triggers():
            for name in changed:
                if name in columns:
                    removed += self._rewrite(name, columns[name])
                else:
                    self._fetch(f"SELECT setval(:name, {fresh['states'][name]})", name=name)
        for view in self.relations("m") if refreshes_views else ():
            self._fetch(f"REFRESH MATERIALIZED VIEW {view}")
        self._fetch("COMMIT")
        return removed

    def _rewrite(self, table: str, columns: str) -> int:
        with self._rows.recorded_file(self._name, table).open("rb") as file:
            ((removed,),) = self._fetch(
                f"WITH gone AS (DELETE FROM ONLY {table} RETURNING 1) SELECT count(*) FROM gone"
            )
            self._fetch(f"COPY {_with_columns(table, columns)} FROM STDIN", stream=file)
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

    def relations(self, kind: str) -> dict[str, str]:
        """Returns the columns that can be written, by the relation's name."""
        return {name: columns for name, relation_kind, columns in self._fetch(_RELATIONS) if relation_kind == kind}

    def _schema(self) -> set[str]:
        return {line for (line,) in self._fetch(_SCHEMA)}

    def _states(self, names: Collection[str]) -> dict[str, str]:
        queries = {table: f"(SELECT {_CHECKSUM} FROM ONLY {table} t)" for table in self.relations("r")}
        queries |= {name: f"(SELECT last_value || ', ' || is_called FROM {name})" for name in self.relations("S")}
        queries = {name: query for name, query in queries.items() if name in names}
        ((states,),) = self._fetch(f"SELECT ARRAY[{', '.join(queries.values())}]::text[]")
        return dict(zip(queries, states, strict=True))


def _with_columns(table: str, columns: str | None) -> str:
    return f"{table} ({columns})" if columns else table
