"""The search for ids in the names and values of a Redis' keys."""

from __future__ import annotations

import base64
import re
import zlib
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from sim.servers.discovered.login import Login
from sim.servers.discovered.searching import Searching
from sim.servers.discovered.usage import IdSearch, Location, LocationRole, SearchResult
from sim.servers.redis.discovered.key_roles import pattern_of, role_of, role_of_job
from sim.servers.redis.discovered.keyspace import Key, RedisDatabase, as_mapping, databases_of

_Entry = tuple[LocationRole, Sequence[bytes]]
"""An element, a field or a whole key, with its values."""

_READS: dict[str, tuple[object, ...]] = {
    "string": ("GET",),
    "list": ("LRANGE", 0, -1),
    "hash": ("HGETALL",),
    "set": ("SMEMBERS",),
    "zset": ("ZRANGE", 0, -1),
    "stream": ("XRANGE", "-", "+"),
    "ReJSON-RL": ("JSON.GET",),
}
NOUNS = {"zset": "sorted set", "ReJSON-RL": "JSON"}
_MAX_PENDING = 100_000
_MAX_UNPACKED_BYTES = 2**20
_ZLIB_HEADER = b"x\x9c"
_KOMBU_BODY = re.compile(rb'"body": ?"([A-Za-z0-9+/=]+)"')


def search_keys(login: Login, search: IdSearch) -> SearchResult:
    key_search = _KeySearch(Searching(search, login.clock))
    for database in databases_of(login):
        key_search.search_in(database)
    return key_search.result()


@dataclass(slots=True)
class _KeySearch:
    """``_maybe``: the ids in keys that match a location's pattern, although their own name looks plain.

    Such a key may be an index beside the entries, as ``order:all``, or an entry with an id of letters only. So it
    counts only for the ids that no other key has.
    """

    searching: Searching
    _maybe: dict[Location, set[str]] = field(default_factory=lambda: defaultdict(set))

    def search_in(self, database: RedisDatabase) -> None:
        suffix = f" in db {database.number}" if database.number else ""
        only = self.searching.search.only
        if not only:
            self._search_matching(database, "*", suffix, ())
        for name in {location.name for location in only}:
            pattern = name.partition(" ")[0]
            if name == pattern + suffix:
                self._search_matching(database, pattern, suffix, [asked for asked in only if asked.name == name])

    def _search_matching(self, database: RedisDatabase, pattern: str, suffix: str, asked: Sequence[Location]) -> None:
        searching = self.searching
        for keys in database.scan(pattern):
            if not searching.may_read(0):
                return
            readable = [key for key in keys if key.type in _READS and searching.may_read(key.size_bytes)]
            values = database.ask_all([(_READS[key.type][0], key.raw, *_READS[key.type][1:]) for key in readable])
            for key, value in zip(readable, values, strict=True):
                if value is not None:
                    self._count(database, key, value, suffix, asked)

    def _count(self, database: RedisDatabase, key: Key, value: Any, suffix: str, asked: Sequence[Location]) -> None:
        search = self.searching.search
        pattern = pattern_of(re.sub(rf"{search.prefix}[0-9]+", "0", key.name))
        kind = "keys" if "*" in pattern else NOUNS.get(key.type, key.type)
        found = _ids_by_entry(search, key, list(_entries(database, key, value, is_one_of_many="*" in pattern)))
        if not asked or asked[0].name == pattern + suffix:
            in_name = set(key.name.split(":")) - set(pattern.split(":"))
            for role, ids, hash_field in found:
                location = Location(kind, pattern + suffix, role)
                self.searching.count(location, ids, in_name or hash_field)
                # A job that has a hash of its own is also in a list.
                if not ids and (search.keys or not (key.type == "hash" and "*" in pattern)):
                    self.searching.count_other_job(location)
        elif asked[0].name.count(":") == pattern.count(":"):
            for location in asked:
                self._maybe[location].update(*(ids for _, ids, _ in found))

    def result(self) -> SearchResult:
        for location, ids in self._maybe.items():
            counts = self.searching.counts[location]
            counts.update(ids - counts.keys())
        return self.searching.result()


def _ids_by_entry(
    search: IdSearch, key: Key, entries: Sequence[_Entry]
) -> list[tuple[LocationRole, set[str], list[str]]]:
    """With the name of each entry that is a hash's field. An id that only the key's name has counts once."""
    found = []
    for role, values in entries:
        hash_field = [values[0].decode(errors="replace")] if key.type == "hash" and len(values) == 2 else []
        found.append((role, search.ids_meant_by(b" ".join(map(_unpacked, values))), hash_field))
    only_in_name = search.ids_meant_by(key.raw).difference(*(ids for _, ids, _ in found))
    return [*found, (entries[0][0], only_in_name, [])] if entries and only_in_name else found


def _unpacked(value: bytes) -> bytes:
    """The value, and what it hides: RQ compresses a job's arguments, and Celery has them in base64."""
    with suppress(zlib.error, ValueError):
        if value.startswith(_ZLIB_HEADER):
            return zlib.decompressobj().decompress(value, _MAX_UNPACKED_BYTES)
        if body := _KOMBU_BODY.search(value):
            return value + b" " + base64.b64decode(body[1])
    return value


def _entries(database: RedisDatabase, key: Key, value: Any, *, is_one_of_many: bool) -> Iterator[_Entry]:
    """A hash such as ``order:17`` is one entry, and one such as ``orders`` has an entry in each field."""
    role = role_of(key.name, key.type, expires=key.expires)
    if isinstance(value, bytes):
        yield role, [value]
    elif key.type == "stream":
        yield from _stream_entries(database, key, value, role)
    elif key.type != "hash":
        yield from ((LocationRole.QUEUED if _is_waiting_task(element, role) else role, [element]) for element in value)
    elif (job_role := role_of_job(key.name, as_mapping(value))) or is_one_of_many:
        yield job_role or role, value
    else:
        yield from ((role, pair) for pair in as_mapping(value).items())


def _is_waiting_task(element: bytes, role: LocationRole) -> bool:
    """Whether it is a message of Kombu's, whose queues may have any name."""
    return role is not LocationRole.IN_FLIGHT and b'"delivery_tag"' in element and b'"delivery_info"' in element


def _stream_entries(database: RedisDatabase, key: Key, entries: Sequence[Any], role: LocationRole) -> Iterator[_Entry]:
    """A stream with consumer groups is a queue, and keeps its entries after they are acknowledged."""
    groups = list(map(as_mapping, database.ask_all([("XINFO", "GROUPS", key.raw)])[0] or ()))
    if not groups:
        yield from ((role, values) for _, values in entries)
        return
    replies = database.ask_all([("XPENDING", key.raw, group[b"name"], "-", "+", _MAX_PENDING) for group in groups])
    pending = {row[0] for reply in replies for row in reply or ()}
    delivered_to_all = min(_position(group[b"last-delivered-id"]) for group in groups)
    for entry_id, values in entries:
        if entry_id in pending:
            yield LocationRole.IN_FLIGHT, values
        else:
            yield LocationRole.QUEUED if _position(entry_id) > delivered_to_all else LocationRole.TRANSIENT, values


def _position(entry_id: bytes) -> tuple[int, ...]:
    return tuple(map(int, entry_id.split(b"-")))
