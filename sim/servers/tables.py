"""What SQL databases share: the role of a table's rows, the search in them, and their count."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from typing import Any

from sim.errors import Refused
from sim.servers.searching import Searching, is_transient_name, words_of
from sim.servers.usage import Location, Role
from sim.servers.usage_access import Contents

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
_JOB_COLUMNS = frozenset({"queue", "queue_name", "attempts", "payload", "handler", "args", "run_at", "locked_at"})
_FINISHED = frozenset({"completed", "complete", "done", "finished", "succeeded", "success", "processed", "sent"})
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
    def role(self) -> Role:
        """A table named ``jobs`` without any column of a job queue may be that of a job board."""
        words = set(words_of(self.name))
        if is_transient_name(self.name) or words & _RESULT_WORDS:
            return Role.TRANSIENT
        has_job_columns = self.progress_column or not _JOB_COLUMNS.isdisjoint(self.columns)
        return Role.QUEUED if words & _QUEUE_WORDS or (words & _JOB_WORDS and has_job_columns) else Role.STORED

    @property
    def progress_column(self) -> str:
        """The column that would tell how far a job is; empty if there is none."""
        return next((column for column in (*_STATE_COLUMNS, *_END_COLUMNS) if column in self.columns), "")


def search_tables(searching: Searching, tables: Sequence[Table], fetch: Fetch, gone_codes: Collection[str]) -> None:
    """Searches the smallest first. ``gone_codes``: the errors for a table that has been dropped meanwhile."""
    for table in sorted(tables, key=lambda table: table.size_bytes):
        if not (table.row_text and searching.wants(table.label) and searching.may_read(table.size_bytes)):
            continue
        try:
            _search_table(searching, table, fetch)
        except Refused as refusal:
            if refusal.code not in gone_codes:
                searching.is_complete = False


def _search_table(searching: Searching, table: Table, fetch: Fetch) -> None:
    search, role = searching.search, table.role
    progress_column = table.progress_column if role is Role.QUEUED else ""
    rows = fetch(
        f"SELECT {table.row_text}, {progress_column or 'NULL'} FROM {table.quoted} AS sim_row"  # noqa: S608 - quoted
        f" WHERE POSITION('{search.prefix}' IN {table.row_text}) > 0 LIMIT {_MAX_FOUND_ROWS}"
    )
    if len(rows) == _MAX_FOUND_ROWS:
        searching.is_complete = False
    for text, progress in rows:
        row_role = _role_of_job(progress_column, progress) if progress_column else role
        ids = search.ids_in(text.encode() if isinstance(text, str) else text)
        searching.count(Location("table", table.label, row_role), ids)


def _role_of_job(column: str, progress: object) -> Role:
    if column in _END_COLUMNS:
        return Role.TRANSIENT if progress else Role.QUEUED
    state = str(progress).lower()
    if state in _FINISHED:
        return Role.TRANSIENT
    return Role.IN_FLIGHT if state in _RUNNING else Role.QUEUED


def count_rows(tables: Sequence[Table], fetch: Fetch) -> list[int]:
    """The rows of the first tables, each up to a limit. The statistics of a young table would say that it is empty."""
    counts = [
        f"(SELECT COUNT(*) FROM (SELECT 1 FROM {table.quoted} LIMIT {_MAX_COUNTED_ROWS}) AS head)"  # noqa: S608 - quoted
        for table in tables[:_MAX_COUNTED_TABLES]
    ]
    return list(fetch(f"SELECT {', '.join(counts)}")[0]) if counts else []


def contents_of(table_count: int, row_counts: Sequence[int]) -> Contents:
    is_complete = len(row_counts) == table_count and _MAX_COUNTED_ROWS not in row_counts
    return Contents(counts={"table": table_count, "row": sum(row_counts)}, is_complete=is_complete)
