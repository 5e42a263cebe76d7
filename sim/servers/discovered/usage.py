"""What an application keeps in a server or in its files, and the search for a journey's ids there."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from enum import StrEnum

ID_DIGITS = 5
OTHER_JOBS = ""
"""In place of an id: the entries of a queue that have none. A job may carry only the key of a row."""


class LocationRole(StrEnum):
    """What it means that an entry is in a location."""

    STORED = "stored"
    """It has come to rest."""
    QUEUED = "queued"
    """It waits for a worker, or is parked as failed."""
    IN_FLIGHT = "in-flight"
    """A worker has taken it and not acknowledged it, so the broker would redeliver it."""
    DELAYED = "delayed"
    """It is due at a later time, such as that of its next attempt."""
    TRANSIENT = "transient"
    """It is in a cache or a log, or expires."""

    @property
    def is_of_a_job(self) -> bool:
        return self in {LocationRole.QUEUED, LocationRole.IN_FLIGHT, LocationRole.DELAYED}


@dataclass(frozen=True, slots=True, order=True)
class Location:
    """A part of a server or of a pod's files. Its ``name`` is the same for all entries, and tells no content.

    ``kind`` is a noun such as table, list, keys, bucket, file or directory. ``name`` may be ``shop.orders``,
    ``order:*`` or ``/data/shop.db``. ``table``: that in a database file.
    """

    kind: str
    name: str
    role: LocationRole
    table: str = ""

    def __str__(self) -> str:
        return f"table {self.table} in {self.name}" if self.table else f"{self.kind} {self.name}"


@dataclass(frozen=True, slots=True, kw_only=True)
class IdSearch:
    """A search for the ids that consist of ``prefix``, in lower-case letters, and a number. It changes nothing."""

    prefix: str
    only: Collection[Location] = ()
    """Where to look; everywhere if empty."""
    counts_other_jobs: bool = False
    keys: Mapping[str, Collection[str]] = field(default_factory=dict)
    """The ids that are stored under each of these keys. With any, every location counts its ``OTHER_JOBS``."""
    max_bytes: int = 64 * 2**20
    timeout_s: float = 15.0

    def ids_in(self, data: bytes) -> set[str]:
        pattern = rf"{self.prefix}[0-9]{{{ID_DIGITS}}}".encode()
        return {found.decode() for found in re.findall(pattern, data)}

    def ids_meant_by(self, data: bytes) -> set[str]:
        """Those in it, or else those whose key is a word of it, and no part of a time, a decimal or an address."""
        if (ids := self.ids_in(data)) or not self.keys:
            return ids
        pattern = rf"(?<![0-9A-Za-z])(?<!\d[.:-])(?:{'|'.join(map(re.escape, self.keys))})(?![0-9A-Za-z]|[.:-]\d)"
        return {entry_id for key in re.findall(pattern, data.decode(errors="replace")) for entry_id in self.keys[key]}


@dataclass(frozen=True, slots=True)
class SearchResult:
    """``counts``: by location, how many of its rows, elements, objects, files or lines have each id.

    Unless it ``is_complete``, a limit has ended the search, and an id that is missing may still be there.
    """

    counts: Mapping[Location, Counter[str]] = field(default_factory=dict)
    is_complete: bool = True
    keys: Mapping[str, Collection[str]] = field(default_factory=dict)
    """By id: the keys of the rows, fields and hashes that have it."""


@dataclass(frozen=True, slots=True)
class Backlog:
    """The messages in a queue of a broker that cannot be searched without consuming them."""

    queue: str
    waiting: int
    in_flight: int
    consumers: int
    position: int | None
    """Grows with each message that the queue gets, also if that is consumed at once. None if unknown."""
    kind: str = "queue"
    is_rebalancing: bool = False
    """The broker delivers nothing until all its consumers have answered, or their sessions have timed out."""

    def location(self, role: LocationRole = LocationRole.QUEUED) -> Location:
        return Location(self.kind, self.queue, role)


@dataclass(frozen=True, order=True)
class DataPlace:
    """A location in a workload's server or files."""

    workload: str
    location: Location

    def __str__(self) -> str:
        return f"{self.location} of {self.workload.rpartition('/')[2].rpartition(' ')[2]}"
