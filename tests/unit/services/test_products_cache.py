"""The catalogue's Redis cache never returns data older than the last commit."""

from __future__ import annotations

from dataclasses import dataclass, field

import pytest

from sim.services.framework.service import CacheGone
from sim.services.products import catalogue_cache


@dataclass
class FakeRedis:
    """The Redis commands that the cache uses, in memory. Keys expire as ``now_s`` advances."""

    now_s: float = 0.0
    unreachable: bool = False
    keys: dict[str, tuple[bytes, float]] = field(default_factory=dict)

    def get(self, key: str) -> bytes | None:
        if self.unreachable:
            raise CacheGone
        value, until_s = self.keys.get(key, (b"", -1.0))
        return value if until_s > self.now_s else None

    def set(self, key: str, value: bytes | str, expires_s: int) -> None:
        if self.unreachable:
            raise CacheGone
        self.keys[key] = (value.encode() if isinstance(value, str) else value, self.now_s + expires_s)

    def add(self, key: str, value: bytes | str, expires_s: int) -> bool:
        if self.get(key) is not None:
            return False
        self.set(key, value, expires_s)
        return True

    def delete(self, *keys: str) -> None:
        raise NotImplementedError("the cache marks keys as outdated and never deletes them")


@dataclass
class FakeDatabase:
    """One committed value, and how often it was read."""

    committed: bytes = b"old"
    reads: int = 0

    def load(self) -> bytes:
        self.reads += 1
        return self.committed


@pytest.fixture(params=["product", "listing"])
def view(request: pytest.FixtureRequest) -> str:
    return str(request.param)


def read_view(view: str, cache: FakeRedis, database: FakeDatabase) -> bytes:
    if view == "product":
        return catalogue_cache.product(cache, "A-1", database.load)
    return catalogue_cache.listing(cache, b"everything", database.load)


def commit_change(cache: FakeRedis, database: FakeDatabase, new: bytes = b"new") -> None:
    """Marks cached copies as outdated and then commits, as a request handler does."""
    catalogue_cache.outdate(cache, ("A-1",), lists=True)
    database.committed = new


def test_unchanged_data_is_read_from_the_database_only_once(view: str) -> None:
    cache, database = FakeRedis(), FakeDatabase()
    assert [read_view(view, cache, database) for _ in range(3)] == [b"old"] * 3
    assert database.reads == 1


def test_outdated_data_is_never_returned_after_a_commit(view: str) -> None:
    """Checked at once, while the mark exists, and after it has expired."""
    cache, database = FakeRedis(), FakeDatabase()
    read_view(view, cache, database)
    commit_change(cache, database)
    for later_s in (0.0, 1.0, 9.0, 11.0, 12.0, 70.0):
        cache.now_s = later_s
        assert read_view(view, cache, database) == b"new"


def test_reader_overtaken_by_a_commit_cannot_cache_outdated_data(view: str) -> None:
    """The reader queries the database before the mark is set, and writes to the cache after the commit."""
    cache, database = FakeRedis(), FakeDatabase()

    def load_during_commit() -> bytes:
        seen = database.load()
        commit_change(cache, database)
        return seen

    seen = (
        catalogue_cache.product(cache, "A-1", load_during_commit)
        if view == "product"
        else catalogue_cache.listing(cache, b"everything", load_during_commit)
    )
    assert seen == b"old"
    assert read_view(view, cache, database) == b"new"
    cache.now_s = 11.0
    assert read_view(view, cache, database) == b"new"


def test_nothing_is_cached_between_mark_and_commit(view: str) -> None:
    cache, database = FakeRedis(), FakeDatabase()
    read_view(view, cache, database)
    catalogue_cache.outdate(cache, ("A-1",), lists=True)
    assert read_view(view, cache, database) == b"old"
    database.committed = b"new"
    assert read_view(view, cache, database) == b"new"


def test_lists_stay_cached_when_a_change_does_not_affect_them() -> None:
    """Lists show only whether a product is available, not the quantity."""
    cache, database = FakeRedis(), FakeDatabase()
    read_view("listing", cache, database)
    catalogue_cache.outdate(cache, ("A-1",), lists=False)
    read_view("listing", cache, database)
    assert database.reads == 1


def test_every_read_uses_the_database_while_redis_is_unreachable(view: str) -> None:
    cache, database = FakeRedis(unreachable=True), FakeDatabase()
    assert read_view(view, cache, database) == b"old"
    commit_change(cache, database)
    assert read_view(view, cache, database) == b"new"
    assert database.reads == 2


def test_outdated_copy_without_a_mark_expires_after_its_lifetime(view: str) -> None:
    """There is no mark if Redis was unreachable for the service that committed the change."""
    cache, database = FakeRedis(), FakeDatabase()
    read_view(view, cache, database)
    database.committed = b"new"
    cache.now_s = catalogue_cache.COPY_LIFE_S + 1
    assert read_view(view, cache, database) == b"new"


def test_each_list_query_has_its_own_cached_copy() -> None:
    cache, database = FakeRedis(), FakeDatabase()
    catalogue_cache.listing(cache, b"page 1", database.load)
    catalogue_cache.listing(cache, b"page 2", database.load)
    assert database.reads == 2
