"""What the searches of all kinds of servers share: their limits, their counts, and what a name says of its entries."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field

from sim.clock import Clock
from sim.servers.discovered.usage import OTHER_JOBS, IdSearch, Location, SearchResult

_TRANSIENT_WORDS = frozenset(
    {"log", "logs", "audit", "cache", "cached", "caches", "session", "sessions", "sess", "tmp"}
)


def words_of(name: str) -> list[str]:
    """The words of ``failed_jobs``, ``rq:queue:high`` or ``AuditLog``, in lower case."""
    return [word.lower() for word in re.findall(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])", name)]


def is_transient_name(name: str) -> bool:
    return not _TRANSIENT_WORDS.isdisjoint(words_of(name))


@dataclass(slots=True)
class Searching:
    """One search in progress."""

    search: IdSearch
    clock: Clock
    is_complete: bool = True
    counts: dict[Location, Counter[str]] = field(default_factory=lambda: defaultdict(Counter))
    keys: dict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    _spent_bytes: int = 0
    _ends_s: float = field(init=False)

    def __post_init__(self) -> None:
        self._ends_s = self.clock.now_s() + self.search.timeout_s

    @property
    def left_s(self) -> float:
        return self._ends_s - self.clock.now_s()

    def wants(self, name: str) -> bool:
        return not self.search.only or any(location.name == name for location in self.search.only)

    def may_read(self, size_bytes: int) -> bool:
        """Whether the limits allow that much more. If so it counts as read; if not, the search is incomplete."""
        if self.left_s <= 0 or self._spent_bytes + size_bytes > self.search.max_bytes:
            self.is_complete = False
            return False
        self._spent_bytes += size_bytes
        return True

    def count(self, location: Location, ids: Iterable[str], keys: Collection[str] = ()) -> None:
        """Counts one entry, stored under ``keys``. A location that was asked for gets it whatever its role is now."""
        asked = {other for other in self.search.only if (other.kind, other.name) == (location.kind, location.name)}
        for entry_id in ids:
            self.keys[entry_id].update(keys)
            for counted_in in asked if self.search.only else {location}:
                self.counts[counted_in][entry_id] += 1

    def count_other_job(self, location: Location) -> None:
        if self.search.counts_other_jobs and (location.role.is_of_a_job or self.search.keys):
            self.counts[location][OTHER_JOBS] += 1

    def result(self) -> SearchResult:
        empty: dict[Location, Counter[str]] = {location: Counter() for location in self.search.only}
        return SearchResult(empty | self.counts, self.is_complete, self.keys)
