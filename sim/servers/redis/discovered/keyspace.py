"""Walks through the keys of a user's Redis: in each of its databases, and on each primary of a Redis Cluster."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass
from typing import Any

from sim.errors import Refused
from sim.servers.discovered.login import Login
from sim.servers.redis.discovered.connection import RedisConnection
from sim.servers.redis.discovered.sharded_ledger import ShardedLedger
from sim.servers.scratch import SCRATCH

_KEYS_AT_ONCE = 1000


@dataclass(frozen=True, slots=True)
class Key:
    raw: bytes
    type: str
    expires: bool
    size_bytes: int

    @property
    def name(self) -> str:
        return self.raw.decode(errors="replace")


@dataclass(frozen=True, slots=True)
class RedisDatabase:
    """One numbered database of one server. Its methods raise Unreachable or Refused."""

    connection: RedisConnection
    number: int

    def ask_all(self, commands: Sequence[Sequence[object]]) -> list[Any]:
        return self.connection.ask_all([("SELECT", self.number), *commands])[1:]

    def scan(self, pattern: str = "*") -> Iterator[list[Key]]:
        """The keys that match, some at a time and each once."""
        if "*" not in pattern:
            yield self._described([pattern.encode()])
            return
        seen: set[bytes] = set()
        cursor = None
        while cursor != b"0":
            (reply,) = self.ask_all([("SCAN", cursor or 0, "MATCH", pattern, "COUNT", _KEYS_AT_ONCE)])
            if reply is None:
                raise Refused("Redis does not list its keys.", "NOPERM")
            cursor, names = reply
            yield self._described(sorted(set(names) - seen))
            seen.update(names)

    def _described(self, names: Sequence[bytes]) -> list[Key]:
        """Those that exist, and are not sim's."""
        names = [name for name in names if not name.startswith(f"{SCRATCH}:".encode())]
        questions = (("TYPE",), ("PTTL",), ("MEMORY", "USAGE"))
        replies = self.ask_all([(*question, name) for name in names for question in questions])
        return [
            Key(name, key_type.decode(), (ttl_ms or 0) > 0, size_bytes or 0)
            for name, key_type, ttl_ms, size_bytes in zip(
                names, replies[::3], replies[1::3], replies[2::3], strict=True
            )
            if key_type not in {None, b"none"}
        ]


def databases_of(login: Login) -> Iterator[RedisDatabase]:
    """The first database and all others that have keys, or else that of each shard."""
    with closing(RedisConnection(login)) as connection:
        cluster, keyspace = connection.ask_all([("INFO", "cluster"), ("INFO", "keyspace")])
        if b"cluster_enabled:1" not in (cluster or b""):
            numbers = {0, *map(int, re.findall(rb"^db(\d+):", keyspace or b"", re.MULTILINE))}
            yield from (RedisDatabase(connection, number) for number in sorted(numbers))
            return
    for primary in ShardedLedger(login, "").primaries():
        with closing(RedisConnection(primary)) as connection:
            yield RedisDatabase(connection, 0)


def as_mapping(reply: Sequence[Any]) -> dict[bytes, Any]:
    """From names and values in turn."""
    return dict(zip(reply[::2], reply[1::2], strict=True))
