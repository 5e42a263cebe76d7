"""What MONITOR shows of a Redis' clients, and no other command does: short connections, and queues that stay empty."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any

from sim.servers.discovered.login import Login
from sim.servers.discovered.usage import IdSearch, Location
from sim.servers.redis.discovered.connection import RedisConnection
from sim.servers.redis.discovered.key_roles import pattern_of, role_of
from sim.servers.redis.discovered.search import NOUNS

_PEER = re.compile(r"\S+ \[\d+ \[?(\S+?)\]?:\d+\]")
_COMMAND_ON_A_KEY = re.compile(r'\S+ \[(?P<database>\d+) \S+\] "(?P<name>\w+)" "(?P<key>(?:[^"\\]|\\.)*)"')
_PUSHED_TYPES = {"lpush": "list", "rpush": "list", "xadd": "stream", "zadd": "zset"}
_LAST_LINE_TIMEOUT_S = 0.2
_MAX_READING_S = 2.0


def overhear(login: Login, duration_s: float) -> set[str]:
    """The addresses of the clients that run a command, other than a login."""
    with closing(RedisConnection(login)) as connection:
        monitor = connection.ask(_begin)
        lines = connection.ask(lambda _: list(_lines(login, monitor, duration_s, quiet_s=duration_s)))
    return {peer[1] for line in lines if (peer := _PEER.match(line)) and not re.search(r'\] "(?i:auth|hello)"', line)}


@contextmanager
def watch_pushes(login: Login, search: IdSearch) -> Iterator[set[Location]]:
    """Once the block has ended, the set has the lists, streams and sorted sets to which an id was added in it."""
    pushed_to: set[Location] = set()

    def read(_client: Any) -> None:
        lines = _lines(login, monitor, _MAX_READING_S, quiet_s=_LAST_LINE_TIMEOUT_S)
        pushed_to.update(filter(None, (destination_of(line, search) for line in lines)))

    with closing(RedisConnection(login)) as connection:
        monitor = connection.ask(_begin)
        yield pushed_to
        connection.ask(read)  # until then, Redis keeps the lines in its output buffer


def destination_of(line: str, search: IdSearch) -> Location | None:
    """None unless this line of MONITOR adds one of the ids to a key."""
    command = _COMMAND_ON_A_KEY.match(line)
    key_type = _PUSHED_TYPES.get(command["name"].lower()) if command else None
    if command is None or key_type is None or not search.ids_in(line[command.end() :].encode()):
        return None
    pattern = pattern_of(command["key"])
    kind = "keys" if "*" in pattern else NOUNS.get(key_type, key_type)
    suffix = f" in db {command['database']}" if int(command["database"]) else ""
    return Location(kind, pattern + suffix, role_of(command["key"], key_type, expires=False))


def _begin(client: Any) -> Any:
    """Returns the driver's connection, which ends with the client."""
    monitor = client.monitor().connection
    monitor.send_command("MONITOR")
    monitor.read_response()
    return monitor


def _lines(login: Login, monitor: Any, duration_s: float, *, quiet_s: float) -> Iterator[str]:
    ends_s = login.clock.now_s() + duration_s
    while (left_s := ends_s - login.clock.now_s()) > 0 and monitor.can_read(min(left_s, quiet_s)):
        yield monitor.read_response()
