"""What a running PostgreSQL would lose, from its settings, its tablespaces and the unlogged tables of each database."""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Sequence
from typing import Any

from sim.servers.discovered.container import text_of
from sim.servers.discovered.persistence import Persistence, Risk, RunningPod
from sim.servers.discovered.tuning import is_off

Query = Callable[[str, str], Sequence[Sequence[Any]]]
"""Returns the rows of a statement in a database; in the account's own, if that name is empty."""

SETTINGS = """
SELECT current_setting('data_directory'), current_setting('synchronous_commit'),
  ARRAY(SELECT pg_tablespace_location(oid) FROM pg_tablespace),
  ARRAY(SELECT unnest(setconfig) FROM pg_db_role_setting),
  ARRAY(SELECT datname::text FROM pg_database WHERE datallowconn AND NOT datistemplate ORDER BY 1)
"""
UNLOGGED_TABLE = """
SELECT relname::text FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r' AND pg_relation_size(oid) > 0 LIMIT 1
"""


def read_persistence(query: Query, pod: RunningPod) -> Persistence:
    ((data_directory, synchronous_commit, tablespaces, overrides, databases),) = query(SETTINGS, "")
    # The server does not tell where the link pg_wal leads, and sim cannot follow links in every pod.
    wal_directory = text_of(pod.container.variable("POSTGRES_INITDB_WALDIR", "POSTGRESQL_INITDB_WAL_DIR"))
    paths = ("", wal_directory, "pg_wal", *tablespaces)
    directories = (posixpath.normpath(posixpath.join(data_directory, path)) for path in paths)

    in_crash = _risk_of_asynchronous_commits(synchronous_commit, overrides)
    with_pod = None
    if table := _first_unlogged_table(query, databases):
        emptied = f"a crash empties the unlogged table {table}"
        in_crash = in_crash or Risk(emptied, "Run ALTER TABLE … SET LOGGED on that table.", is_by_design=True)
        with_pod = Risk(f"{emptied}, and so does a shutdown that outlasts the grace period")
    return Persistence(
        directories=tuple(dict.fromkeys(directories)),
        settings=f"data_directory={data_directory}, synchronous_commit={synchronous_commit}",
        in_crash=in_crash,
        with_pod=with_pod,
    )


def _risk_of_asynchronous_commits(synchronous_commit: str, overrides: Sequence[str]) -> Risk | None:
    """``overrides`` are the settings of single roles and databases, each as ``name=value``."""
    pairs = (override.partition("=") for override in overrides)
    values = [synchronous_commit, *(value for name, _, value in pairs if name == "synchronous_commit")]
    if not any(map(is_off, values)):
        return None
    why = "with synchronous_commit=off a commit is acknowledged before it is written"
    return Risk(why, "Set synchronous_commit to on, also for each role and database.")


def _first_unlogged_table(query: Query, databases: Sequence[str]) -> str:
    """One that is not empty, with its database; empty if there is none."""
    for database in databases:
        if tables := query(UNLOGGED_TABLE, database):
            return f"{tables[0][0]} in {database}"
    return ""
