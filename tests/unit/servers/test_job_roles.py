"""A job that is reserved or delayed is told from one that waits, also without a journey's id."""

from __future__ import annotations

import time
from datetime import UTC, datetime

import pytest

from sim.clock import SystemClock
from sim.servers.discovered.searching import Searching
from sim.servers.discovered.tables import Table, search_tables
from sim.servers.discovered.usage import OTHER_JOBS, IdSearch, LocationRole
from sim.servers.redis.discovered.key_roles import role_of


@pytest.mark.parametrize(
    ("row", "role"),
    [
        ({"reserved_at": None, "available_at": 5}, LocationRole.QUEUED),
        ({"reserved_at": 7, "available_at": 5}, LocationRole.IN_FLIGHT),
        ({"reserved_at": None, "available_at": int(time.time()) + 10**6}, LocationRole.DELAYED),
        ({"state": "scheduled", "scheduled_at": datetime(2999, 1, 1, tzinfo=UTC)}, LocationRole.DELAYED),
        ({"state": "failed", "locked_at": 7}, LocationRole.QUEUED),
        ({"state": "done", "locked_at": 7}, None),
    ],
)
def test_a_row(row, role):
    table = Table(name="jobs", label="jobs", quoted="jobs", size_bytes=0, columns=list(row), row_text="payload")
    searching = Searching(IdSearch(prefix="sim", counts_other_jobs=True), SystemClock())
    search_tables(searching, [table], lambda _statement: [("order 7", *row.values())], ())
    assert {place.role: counts[OTHER_JOBS] for place, counts in searching.counts.items()} == ({role: 1} if role else {})


@pytest.mark.parametrize(
    ("key", "key_type", "role"),
    [
        ("{bull}:mail:active", "list", LocationRole.IN_FLIGHT),
        ("{shop}:orders:all", "list", LocationRole.STORED),
        ("queue:audit_log", "list", LocationRole.QUEUED),
        ("audit_log", "list", LocationRole.TRANSIENT),
        ("app_queues:default:delayed", "zset", LocationRole.DELAYED),
        ("app_queues:default:notify", "list", LocationRole.TRANSIENT),
    ],
)
def test_a_key(key, key_type, role):
    assert role_of(key, key_type, expires=False) is role


@pytest.mark.parametrize(
    ("text", "is_meant"),
    [
        *((text, True) for text in ("17", "order:17", '{"order": 17}', "(4,17,ready)", "ship-17")),
        *((text, False) for text in ("170", "a17", "2027-01-17", "12:17:05", "17.5", "10.0.17.2", "sim00002 17")),
    ],
)
def test_a_key_counts_as_a_word_of_its_own(text, is_meant):
    search = IdSearch(prefix="sim", keys={"17": {"sim00001"}})
    assert ("sim00001" in search.ids_meant_by(text.encode())) == is_meant
