"""What SQL databases share: the role of a table's rows, the search in them, and their count."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

from sim.errors import Refused
from sim.servers.discovered.searching import Searching, is_transient_name, words_of
from sim.servers.discovered.usage import IdSearch, Location, LocationRole
from sim.servers.discovered.usage_access import Contents

Fetch = Callable[[str], Sequence[Sequence[Any]]]
"""Returns the rows of a statement."""

STATEMENT_TIMEOUT_S = 4.0
"""Below the drivers' read timeout, so that the server ends a slow statement and the session goes on."""
_MAX_FOUND_ROWS = 100_000
_MAX_COUNTED_ROWS = 10_000
_MAX_COUNTED_TABLES = 200
_QUEUE_WORDS = frozenset({"queue", "queues", "outbox", "kombu", "messenger", "ormq", "actionscheduler"})
_JOB_WORDS = frozenset({"job", "jobs"})
_RESULT_WORDS = frozenset({"taskmeta", "taskresult"})
_STATE_COLUMNS = ("state", "status")
_END_COLUMNS = ("finished_at", "completed_at", "processed_at", "done_at", "finished", "completed", "processed", "done")
_RESERVATION_COLUMNS = ("reserved_at", "locked_at", "claimed_at", "reserved_until", "locked_until")
_DUE_COLUMNS = ("available_at", "run_at", "scheduled_at", "start_after", "run_after", "next_attempt_at")
_JOB_COLUMNS = frozenset({"queue", "queue_name", "attempts", "payload", "handler", "args", "run_at", "locked_at"})
_REFERENCE = re.compile(r"(?:[a-z_]+_)?(?:id|uuid|number)")
"""The name of a column that has the key of its row, or of another."""
_FINISHED = frozenset({"completed", "complete", "done", "finished", "succeeded", "success", "processed", "sent"})
_GIVEN_UP = frozenset({"failed", "dead", "discarded", "error"})
_RUNNING = frozenset({"executing", "running", "active", "doing", "processing", "started", "in-progress", "in_progress"})


@dataclass(frozen=True, slots=True, kw_only=True)
class Table:
    """``label`` is its name with that of its database, and ``quoted`` what a statement calls it."""

    name: str
    label: str
    quoted: str
    size_bytes: int
    columns: Sequence[str]
    row_text: str
    """An expression for all that may hold an id in a row; empty if nothing can."""

    @property
    def role(self) -> LocationRole:
        """A table named ``jobs`` without any column of a job queue may be that of a job board."""
        words = set(words_of(self.name))
        if is_transient_name(self.name) or words & _RESULT_WORDS:
            return LocationRole.TRANSIENT
        has_job_columns = self.progress_column or {*_JOB_COLUMNS, *_RESERVATION_COLUMNS}.intersection(self.columns)
        return (
            LocationRole.QUEUED
            if words & _QUEUE_WORDS or (words & _JOB_WORDS and has_job_columns)
            else LocationRole.STORED
        )

    @property
    def progress_column(self) -> str:
        """The column that would tell how far a job is; empty if there is none."""
        return next((column for column in (*_STATE_COLUMNS, *_END_COLUMNS) if column in self.columns), "")

    @property
    def key_columns(self) -> set[str]:
        return {"id", "uuid", "number", f"{self.name.removesuffix('s')}_id"}


def search_tables(searching: Searching, tables: Sequence[Table], fetch: Fetch, gone_codes: Collection[str]) -> None:
    """Searches the smallest first. ``gone_codes``: the errors for a table that has been dropped meanwhile."""
    for table in sorted(tables, key=lambda table: table.size_bytes):
        is_of_use = table.row_text or _counts_all_rows(searching.search, table)
        if not (is_of_use and searching.wants(table.label) and searching.may_read(table.size_bytes)):
            continue
        try:
            _search_table(searching, table, fetch)
        except Refused as refusal:
            if refusal.code not in gone_codes:
                searching.is_complete = False


def _counts_all_rows(search: IdSearch, table: Table) -> bool:
    return search.counts_other_jobs and (table.role is LocationRole.QUEUED or bool(search.keys))


def _search_table(searching: Searching, table: Table, fetch: Fetch) -> None:
    """In a search by keys, a table of any name is a queue if its rows can be reserved or postponed."""
    search = searching.search
    has_leases = not {*_RESERVATION_COLUMNS, *_DUE_COLUMNS}.isdisjoint(table.columns)
    is_queue = table.role is LocationRole.QUEUED or (
        table.role is LocationRole.STORED and has_leases and bool(search.keys)
    )
    telling = (table.progress_column, *_RESERVATION_COLUMNS, "delivered_at", *_DUE_COLUMNS) if is_queue else ()
    references = list(filter(_REFERENCE.fullmatch, table.columns))
    columns = [*references, *(column for column in telling if column in table.columns)]
    row_text = table.row_text or "''"
    condition = "" if _counts_all_rows(search, table) else f" WHERE POSITION('{search.prefix}' IN {row_text}) > 0"
    rows = fetch(
        f"SELECT {', '.join((row_text, *columns))} FROM {table.quoted} AS sim_row"  # noqa: S608 - quoted
        f"{condition} LIMIT {_MAX_FOUND_ROWS}"
    )
    if len(rows) == _MAX_FOUND_ROWS:
        searching.is_complete = False
    role, key_columns = table.role, table.key_columns.intersection(references)
    for text, *values in rows:
        row = dict(zip(columns, values, strict=True))
        if is_queue:
            role = _role_of_job(row, table.progress_column)
        location = Location("table", table.label, role)
        referred_to = "".join(f" {row[column]}" for column in references).encode() if search.keys else b""
        if ids := search.ids_meant_by((text.encode() if isinstance(text, str) else text) + referred_to):
            searching.count(location, ids, [str(row[column]) for column in key_columns if row[column]])
        else:
            searching.count_other_job(location)


def role_of_record(container: str, fields: Mapping[str, object]) -> LocationRole:
    """For one without a schema, whose own fields stand for the columns."""
    table = Table(name=container, label="", quoted="", size_bytes=0, columns=list(fields), row_text="")
    return _role_of_job(fields, table.progress_column) if table.role is LocationRole.QUEUED else table.role


def _role_of_job(row: Mapping[str, object], progress_column: str) -> LocationRole:
    progress = row.get(progress_column)
    state = str(progress).lower()
    if progress if progress_column in _END_COLUMNS else state in _FINISHED:
        return LocationRole.TRANSIENT
    if row.get("delivered_at"):  # by an outbox to its broker, or by Symfony's Messenger to a worker
        return LocationRole.IN_FLIGHT if "available_at" in row else LocationRole.TRANSIENT
    is_reserved = any(map(row.get, _RESERVATION_COLUMNS)) and state not in _GIVEN_UP
    if state in _RUNNING or is_reserved:
        return LocationRole.IN_FLIGHT
    return (
        LocationRole.DELAYED if any(_is_in_future(row.get(column)) for column in _DUE_COLUMNS) else LocationRole.QUEUED
    )


def _is_in_future(time: object) -> bool:
    """Takes a Unix time, too. A time without a zone is in UTC, as in a container."""
    now = datetime.now(UTC)
    if isinstance(time, datetime):
        return time.replace(tzinfo=time.tzinfo or UTC) > now
    # A much larger number counts milliseconds.
    return isinstance(time, int | float) and now.timestamp() < time < 2 * now.timestamp()


def count_rows(tables: Sequence[Table], fetch: Fetch) -> list[tuple[Table, int]]:
    """The rows of the first tables, each up to a limit. The statistics of a young table would say that it is empty."""
    counts = [
        f"(SELECT COUNT(*) FROM (SELECT 1 FROM {table.quoted} LIMIT {_MAX_COUNTED_ROWS}) AS head)"  # noqa: S608 - quoted
        for table in tables[:_MAX_COUNTED_TABLES]
    ]
    return list(zip(tables, fetch(f"SELECT {', '.join(counts)}")[0], strict=False)) if counts else []


def contents_of(table_count: int, counted: Sequence[tuple[Table, int]]) -> Contents:
    row_counts = [rows for _, rows in counted]
    is_complete = len(row_counts) == table_count and _MAX_COUNTED_ROWS not in row_counts
    filled = tuple(f"table {table.label}" for table, rows in counted if rows and table.role is LocationRole.STORED)
    return Contents(counts={"table": table_count, "row": sum(row_counts)}, is_complete=is_complete, filled=filled)
