"""The search for a journey's ids in an application's files."""

from __future__ import annotations

import pytest

from sim.cluster.capabilities import IN_NEW_NAMESPACES
from sim.servers.discovered.usage import IdSearch, Location, LocationRole, SearchResult
from sim.verify.observers.storage.files import search_files
from tests.unit.samples.pod_files_sample import EMPTY_DIR, PVC, Pods, sqlite, web

A, B = "simq00001", "simq00002"
BOLT = bytes(16) + b"\xed\xda\x0c\xed"


def search(pods: Pods, **settings) -> SearchResult:
    return search_files(pods, pods.workload, IdSearch(prefix="simq", **settings))


def found(files: dict[str, bytes | str]) -> dict[tuple[str, LocationRole], dict[str, int]]:
    encoded = {path: content.encode() if isinstance(content, str) else content for path, content in files.items()}
    result = search(Pods(web(PVC), {"a": encoded}))
    assert result.is_complete
    return {(str(location), location.role): dict(counts) for location, counts in result.counts.items()}


def test_sqlite_is_counted_by_rows_although_each_has_the_id_three_times_in_the_file() -> None:
    assert found({"/data/shop.db": sqlite(orders=[A, B, B], audit_log=[A], job_queue=[B])}) == {
        ("table orders in /data/shop.db", LocationRole.STORED): {A: 1, B: 2},
        ("table audit_log in /data/shop.db", LocationRole.TRANSIENT): {A: 1},
        ("table job_queue in /data/shop.db", LocationRole.QUEUED): {B: 1},
    }


@pytest.mark.parametrize(
    ("files", "location", "counts"),
    [
        ({f"/data/uploads/2026/12/{A}.txt": A, "/data/uploads/bob/log.txt": B}, "directory /data/uploads", (1, 1)),
        ({"/data/store/3f/9a/x": A, "/data/store/ab/cd/y": A}, "directory /data/store", (2, 0)),
        ({f"/data/repositories/u/{A}.git/{name}": "" for name in "xy"}, "directory /data/repositories", (1, 0)),
        ({"/data/orders-20261230.jsonl": f"{A} {A}\n{B}\n{B}\n"}, "file /data/*.jsonl", (1, 2)),
        ({"/data/shop.bolt": BOLT + f"{A}{A}{B}".encode()}, "database /data/shop.bolt", (1, 1)),
        ({"/data/kv/MANIFEST-000002": A, "/data/kv/000003.log": A + B}, "database /data/kv", (1, 1)),
    ],
)
def test_a_location_has_a_name_that_stays(files, location, counts) -> None:
    expected = {key: count for key, count in zip((A, B), counts, strict=True) if count}
    assert found(files) == {(location, LocationRole.STORED): expected}


@pytest.mark.parametrize(
    "path",
    ["/data/app.log", "/data/logs/today", "/tmp/x", "/data/sessions/x", "/app/.cache/x", "/data/uploads/tmp/x"],  # noqa: S108
)
def test_logs_caches_and_sessions_are_transient(path) -> None:
    assert {role for _, role in found({path: A})} == {LocationRole.TRANSIENT}


@pytest.mark.parametrize(("volume", "count"), [(EMPTY_DIR, 2), (PVC, 1)])
def test_pods_add_up_and_a_shared_volume_counts_once(volume, count) -> None:
    files = {"/data/shop.db": sqlite(orders=[A])}
    (counts,) = search(Pods(web(volume, replicas=2), {"a": files, "b": files})).counts.values()
    assert counts == {A: count}


def test_a_location_that_is_asked_for_is_all_that_is_read_however_few_ids_are_left() -> None:
    pods = Pods(web(PVC), {"a": {"/data/orders.jsonl": A.encode(), "/data/other": B.encode()}})
    orders = Location("file", "/data/orders.jsonl", LocationRole.STORED)
    assert search(pods, only=[orders]) == SearchResult({orders: {A: 1}})
    assert pods.reads == ["/data/orders.jsonl"]


def test_a_missing_pod_a_limit_or_a_damaged_database_makes_the_search_incomplete() -> None:
    files = {"/data/shop.db": sqlite(orders=[A])}
    assert not search(Pods(web(PVC, replicas=2), {"a": files})).is_complete
    assert not search(Pods(web(PVC), {"a": files}), max_bytes=100).is_complete
    assert not search(Pods(web(PVC), {"a": {"/data/shop.db": files["/data/shop.db"][:200]}})).is_complete


def test_without_own_nodes_nothing_is_read() -> None:
    pods = Pods(web(PVC), {"a": {"/data/x": A.encode()}})
    pods.cluster.capabilities = IN_NEW_NAMESPACES
    assert search(pods) == SearchResult()
