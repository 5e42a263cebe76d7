"""What applications do with a MySQL or MariaDB: their tables, their sessions and their failed logins."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from functools import partial

from sim.servers.discovered.container import Value
from sim.servers.discovered.login import Login
from sim.servers.discovered.searching import Searching
from sim.servers.discovered.tables import STATEMENT_TIMEOUT_S, Fetch, Table, contents_of, count_rows, search_tables
from sim.servers.discovered.usage import IdSearch, SearchResult
from sim.servers.discovered.usage_access import ClientSession, Contents, PodAccess, Rejection, Rejections, UsageAccess
from sim.servers.mysql import driver
from sim.servers.mysql.dump_session import backticked, literal
from sim.servers.scratch import SCRATCH

_Connect = Callable[[Login], "driver.Connection"]

_GONE = frozenset({"1049", "1146"})
_OF_APPLICATIONS = "table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')"
_MAY_HOLD_TEXT = re.compile(r"char|text|json|blob|binary")
_SESSIONS = """
SELECT host, IF(command = 'Sleep', time, 0) FROM information_schema.processlist
WHERE user <> 'unauthenticated user' AND command NOT IN ('Connect', 'Daemon')
"""
_DENIED = r"Access denied for user '[^']*'@'([^']+)'"
_GENERATED_PASSWORD = re.compile(r"GENERATED ROOT PASSWORD: (\S+)")
_LOGGED_REJECTIONS = """
SELECT thread_id, user_host, CONVERT(argument USING utf8mb4) FROM mysql.general_log
WHERE command_type IN ('Connect', 'Init DB') AND argument LIKE 'Access denied%' LIMIT 100
"""
_NAME_OF_AN_ADDRESS = re.compile(r"(\d+)-(\d+)-(\d+)-(\d+)\..*")


@contextmanager
def _session(connect: _Connect, login: Login, timeout_s: float = STATEMENT_TIMEOUT_S) -> Iterator[Fetch]:
    with closing(connect(login)) as connection:
        fetch = partial(driver.fetch, login.server, connection)
        is_mariadb = "MariaDB" in fetch("SELECT VERSION()")[0][0]
        limit = f"max_statement_time = {timeout_s}" if is_mariadb else f"max_execution_time = {timeout_s * 1000:.0f}"
        fetch(f"SET SESSION {limit}")
        yield fetch


def _tables(fetch: Fetch, labels: Collection[str] = ()) -> list[Table]:
    """All tables, or at least those with these labels. MariaDB opens each table that it is asked about."""
    wanted = _OF_APPLICATIONS
    if labels:
        wanted += f" AND table_name IN ({', '.join(literal(label.partition('.')[2]) for label in labels)})"
    types: dict[tuple[str, str], dict[str, str]] = defaultdict(dict)
    columns = "SELECT table_schema, table_name, column_name, data_type FROM information_schema.columns"
    for schema, name, column, data_type in fetch(f"{columns} WHERE {wanted}"):
        types[schema, name][column] = str(data_type)
    sizes = "SELECT table_schema, table_name, data_length FROM information_schema.tables"
    return [
        Table(
            name=name,
            label=f"{schema}.{name}",
            quoted=backticked(schema, name),
            size_bytes=size_bytes or 0,
            columns=list(types[schema, name]),
            row_text=_row_text(types[schema, name]),
        )
        for schema, name, size_bytes in fetch(f"{sizes} WHERE {wanted} AND table_type NOT LIKE '%VIEW'")
        if not name.startswith(SCRATCH)
    ]


def _row_text(types: dict[str, str]) -> str:
    """As bytes, since columns with different collations cannot be joined."""
    texts = [f"CAST({backticked(name)} AS BINARY)" for name, kind in types.items() if _MAY_HOLD_TEXT.search(kind)]
    return f"CONCAT_WS(' ', {', '.join(texts)})" if texts else ""


def _search(connect: _Connect, login: Login, search: IdSearch) -> SearchResult:
    searching = Searching(search, login.clock)
    with _session(connect, login, min(search.timeout_s, STATEMENT_TIMEOUT_S)) as fetch:
        search_tables(searching, _tables(fetch, [location.name for location in search.only]), fetch, _GONE)
    return searching.result()


def _contents(connect: _Connect, pod: PodAccess) -> Contents:
    with _session(connect, pod.login) as fetch:
        tables = _tables(fetch)
        return contents_of(len(tables), count_rows(tables, fetch))


def _sessions(connect: _Connect, pod: PodAccess) -> list[ClientSession]:
    with _session(connect, pod.login) as fetch:
        peers = [(host.rpartition(":"), idle_s) for host, idle_s in fetch(_SESSIONS)]
    return [
        ClientSession(address=_address_of(host), port=int(port), idle_s=float(idle_s))
        for (host, _, port), idle_s in peers
        if host and port.isdigit()
    ]


def _address_of(host: str) -> str:
    """Without ``skip_name_resolve``, the server knows a pod by the name that the cluster's DNS has for its address."""
    named = _NAME_OF_AN_ADDRESS.fullmatch(host)
    return ".".join(named.groups()) if named else host.removeprefix("::ffff:")


def _rejections(connect: _Connect, pod: PodAccess) -> Rejections:
    """MariaDB logs each with its address. MySQL by default only counts them, among its aborted connections."""
    with _session(connect, pod.login) as fetch:
        ((_, aborted),) = fetch("SHOW GLOBAL STATUS LIKE 'Aborted_connects'")
    matches = ((line, re.search(_DENIED, line.text)) for line in pod.log())
    known = [Rejection(line.stamp, _address_of(denied[1]), line.age_s, denied[0]) for line, denied in matches if denied]
    return Rejections(known, may_be_more=int(aborted) > 0)


@contextmanager
def _watch_rejections(connect: _Connect, pod: PodAccess) -> Iterator[list[Rejection]]:
    """Turns the general log on, which also has a database that is refused after the login. It takes root."""
    rejections: list[Rejection] = []
    with _session(connect, _with_generated_password(pod)) as fetch:
        ((is_on, output),) = fetch("SELECT @@general_log, @@log_output")
        if is_on or fetch("SELECT 1 FROM mysql.general_log LIMIT 1"):  # then it is the user's
            yield rejections
            return
        fetch("SET SESSION sql_log_bin = 0")
        fetch("SET GLOBAL log_output = 'TABLE', GLOBAL general_log = 1")
        try:
            yield rejections
        finally:
            fetch(f"SET GLOBAL general_log = 0, GLOBAL log_output = {literal(output)}")
        for thread, client, text in fetch(_LOGGED_REJECTIONS):
            rejections.append(Rejection(str(thread), client.rpartition("[")[2].rstrip("]"), 0.0, text))
        fetch("TRUNCATE mysql.general_log")


def _with_generated_password(pod: PodAccess) -> Login:
    """The official image prints the password that MYSQL_RANDOM_ROOT_PASSWORD asks for."""
    for line in pod.log():
        if generated := _GENERATED_PASSWORD.search(line.text):
            account = replace(pod.login.account, root_password=Value(generated[1]), root_from_anywhere=True)
            return replace(pod.login, account=account)
    return pod.login


def usage_over(connect: _Connect) -> UsageAccess:
    return UsageAccess(
        contents=partial(_contents, connect),
        search=partial(_search, connect),
        sessions=partial(_sessions, connect),
        rejections=partial(_rejections, connect),
        rejection_text=r"Access denied for user|ER_ACCESS_DENIED_ERROR",
        missing_schema_text=r"Table '[^']*' doesn't exist|Unknown (?:database|column) '",
        watch_rejections=partial(_watch_rejections, connect),
    )
