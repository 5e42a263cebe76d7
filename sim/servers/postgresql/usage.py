"""What applications do with a PostgreSQL: the tables of all its databases, their sessions and their failed logins."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, nullcontext
from functools import partial

from sim.servers.discovered.login import Login
from sim.servers.discovered.searching import Searching
from sim.servers.discovered.tables import STATEMENT_TIMEOUT_S, Fetch, Table, contents_of, count_rows, search_tables
from sim.servers.discovered.usage import IdSearch, SearchResult
from sim.servers.discovered.usage_access import (
    ClientSession,
    Contents,
    PodAccess,
    Rejection,
    Rejections,
    UsageAccess,
    Waits,
)
from sim.servers.scratch import SCRATCH

_Connect = Callable[[Login, str], AbstractContextManager[Fetch]]
"""A session in that database; in the account's own, if the name is empty."""

_GONE = frozenset({"42P01", "3F000"})
_DATABASES = """
SELECT datname::text, datname = current_database() FROM pg_database
WHERE datallowconn AND NOT datistemplate AND has_database_privilege(oid, 'CONNECT')
"""
# A partition is read through its parent, whose name does not change from month to month.
_TABLES = """
SELECT nspname::text, relname::text, format('%I.%I', nspname, relname), pg_table_size(class.oid),
  ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = class.oid AND attnum > 0 AND NOT attisdropped)
FROM pg_class AS class JOIN pg_namespace AS namespace ON namespace.oid = relnamespace
WHERE relkind IN ('r', 'p') AND nspname !~ '^(pg_|information_schema$)' AND has_table_privilege(class.oid, 'SELECT')
  AND NOT EXISTS (SELECT 1 FROM pg_inherits WHERE inhrelid = class.oid)
"""
_SESSIONS = """
SELECT host(client_addr), client_port, extract(epoch FROM now() - backend_start),
  CASE state WHEN 'active' THEN 0 ELSE extract(epoch FROM now() - state_change) END, query ~* '^\\s*listen\\s'
FROM pg_stat_activity WHERE client_addr IS NOT NULL AND usename IS NOT NULL AND state_change IS NOT NULL
"""
_REJECTED = r'password authentication failed for user|FATAL: +(?:role|database) \\?"[^"]*" does not exist'
_ADDRESS = re.compile(r"\b\d{1,3}(?:\.\d{1,3}){3}\b")


def _databases(
    connect: _Connect, login: Login, is_wanted: Callable[[str], bool], timeout_s: float = STATEMENT_TIMEOUT_S
) -> Iterator[tuple[list[Table], Fetch]]:
    """The tables of each database that is wanted, with a session in it."""
    with connect(login, "") as first:
        for database, is_current in first(_DATABASES):
            if not is_wanted(database):
                continue
            with nullcontext(first) if is_current else connect(login, database) as fetch:
                # In the escape format, the text in a bytea stays readable.
                fetch(f"SET bytea_output = 'escape'; SET statement_timeout = {timeout_s * 1000:.0f}")
                yield _tables(fetch, database), fetch


def _tables(fetch: Fetch, database: str) -> list[Table]:
    return [
        Table(
            name=name,
            label=f"{database}.{name}" if schema == "public" else f"{database}.{schema}.{name}",
            quoted=quoted,
            size_bytes=size_bytes or 0,
            columns=columns,
            row_text="CAST(sim_row AS text)",
        )
        for schema, name, quoted, size_bytes, columns in fetch(_TABLES)
        if not name.startswith(SCRATCH)
    ]


def _search(connect: _Connect, login: Login, search: IdSearch) -> SearchResult:
    searching = Searching(search, login.clock)

    def is_wanted(database: str) -> bool:
        is_named = any(location.name.startswith(f"{database}.") for location in search.only)
        return (is_named or not search.only) and searching.may_read(0)

    for tables, fetch in _databases(connect, login, is_wanted, min(search.timeout_s, STATEMENT_TIMEOUT_S)):
        search_tables(searching, tables, fetch, _GONE)
    return searching.result()


def _contents(connect: _Connect, pod: PodAccess) -> Contents:
    table_count = 0
    row_counts: list[tuple[Table, int]] = []
    for tables, fetch in _databases(connect, pod.login, lambda _: True):
        table_count += len(tables)
        row_counts += count_rows(tables, fetch)
    return contents_of(table_count, row_counts)


def _sessions(connect: _Connect, pod: PodAccess) -> list[ClientSession]:
    with connect(pod.login, "") as fetch:
        return [
            ClientSession(
                address=address.removeprefix("::ffff:"),
                port=port,
                waits=Waits.NOTIFICATIONS if listens else Waits.NOTHING,
                age_s=float(age_s),
                idle_s=float(idle_s),
            )
            for address, port, age_s, idle_s, listens in fetch(_SESSIONS)
        ]


def _rejections(pod: PodAccess) -> Rejections:
    """Its log has each of them, but the address only if ``log_line_prefix`` asks for it."""
    lines = [line for line in pod.log() if re.search(_REJECTED, line.text)]
    matches = ((line, _ADDRESS.search(line.text.partition("FATAL")[0])) for line in lines)
    known = [Rejection(line.stamp, address[0], line.age_s, line.text) for line, address in matches if address]
    return Rejections(known, may_be_more=len(known) < len(lines))


def usage_over(connect: _Connect) -> UsageAccess:
    return UsageAccess(
        contents=partial(_contents, connect),
        search=partial(_search, connect),
        sessions=partial(_sessions, connect),
        rejections=_rejections,
        rejection_text=_REJECTED,
        missing_schema_text=r'(?:relation|column) \\?"[^"]*" does not exist',
    )
