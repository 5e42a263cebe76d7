"""What applications do with a Redis: whether it is their cache or their job queue, and who logs in or fails to."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing

from sim.errors import Refused
from sim.servers.discovered.usage import LocationRole
from sim.servers.discovered.usage_access import (
    ClientSession,
    Contents,
    PodAccess,
    Rejection,
    Rejections,
    UsageAccess,
    Waits,
)
from sim.servers.redis.discovered.connection import RedisConnection
from sim.servers.redis.discovered.key_roles import is_registry, pattern_of, role_of
from sim.servers.redis.discovered.keyspace import Key, RedisDatabase, as_mapping, databases_of
from sim.servers.redis.discovered.monitor import overhear, watch_pushes
from sim.servers.redis.discovered.search import NOUNS, search_keys

_MAX_COUNTED_KEYS = 5000
_MAX_SIGNS = 3
_TAKES_JOBS = frozenset({"blpop", "brpop", "blmpop", "blmove", "brpoplpush", "lmove", "rpoplpush", "xreadgroup"})
_WAITS_FOR_JOBS = frozenset({"blpop", "brpop", "blmpop", "blmove", "brpoplpush", "xreadgroup"})
_WAITS_FOR_OTHERS = frozenset({"bzpopmin", "bzpopmax", "bzmpop", "xread"})
"""Job queues use these, and so do chats for as long as a visitor stays."""
_BEFORE_A_LOGIN = frozenset({"NULL", "auth", "hello"})
_COMMAND_STATISTICS = re.compile(r"^cmdstat_(\S+?):calls=(\d+)(?:.*rejected_calls=(\d+))?", re.MULTILINE)


def _texts(connection: RedisConnection, *commands: Sequence[str]) -> list[str]:
    """Empty for a command that is denied or disabled."""
    return [(reply or b"").decode(errors="replace") for reply in connection.ask_all(commands)]


def _fields_of(client: str) -> dict[str, str]:
    return dict(re.findall(r"(\S+?)=(\S*)", client))


def _peer_of(client: Mapping[str, str]) -> tuple[str, int]:
    address, _, port = client["addr"].rpartition(":")
    return address.strip("[]").removeprefix("::ffff:"), int(port)


def _sessions(pod: PodAccess) -> list[ClientSession]:
    """Redis does not say who has logged in. A client whose last command may have been rejected is left out."""
    with closing(RedisConnection(pod.login)) as connection:
        listing, errors, statistics = _texts(
            connection, ("CLIENT", "LIST"), ("INFO", "errorstats"), ("INFO", "commandstats")
        )
    if not listing:
        raise Refused(f"{pod.login.server} does not list its clients.", "NOPERM")
    doubtful = set(_BEFORE_A_LOGIN)
    if "errorstat_NOAUTH" in errors:
        doubtful.update(name for name, _, rejected in _COMMAND_STATISTICS.findall(statistics) if int(rejected or 0))
    clients = map(_fields_of, listing.splitlines())
    return [_session(client) for client in clients if client["cmd"] not in doubtful or "b" in client["flags"]]


def _session(client: Mapping[str, str]) -> ClientSession:
    address, port = _peer_of(client)
    waits = Waits.NOTHING
    if client["cmd"] in _WAITS_FOR_JOBS and "b" in client["flags"]:
        waits = Waits.JOBS
    elif "P" in client["flags"] or (client["cmd"] in _WAITS_FOR_OTHERS and "b" in client["flags"]):
        waits = Waits.NOTIFICATIONS
    return ClientSession(
        address=address, port=port, waits=waits, age_s=float(client["age"]), idle_s=float(client["idle"])
    )


def _rejections(pod: PodAccess) -> Rejections:
    """The ACL log has only the last client of those that failed alike, and none that sent no password at all."""
    with closing(RedisConnection(pod.login)) as connection:
        log, errors = connection.ask_all([("ACL", "LOG"), ("INFO", "errorstats")])
    known = []
    for entry in map(as_mapping, log or ()):
        if entry[b"reason"] == b"auth":
            client = _fields_of(entry[b"client-info"].decode(errors="replace"))
            known.append(
                Rejection(f"{client['id']}/{entry[b'count']}", _peer_of(client)[0], float(entry[b"age-seconds"]))
            )
    return Rejections(known, may_be_more=not errors or bool(re.search(rb"errorstat_(?:NOAUTH|WRONGPASS)", errors)))


def _contents(pod: PodAccess) -> Contents:
    keys: list[Key] = []
    signs: list[str] = []
    for database in databases_of(pod.login):
        signs += _signs_in_commands(database)
        for some in database.scan():
            keys += some
            if len(keys) >= _MAX_COUNTED_KEYS:
                break
    is_complete = len(keys) < _MAX_COUNTED_KEYS
    counts = Counter("expiring key" if key.expires else f"{NOUNS.get(key.type, key.type)} key" for key in keys)
    queue_keys = sorted({pattern_of(key.name) for key in keys if _belongs_to_a_queue(key)})
    signs = [*(f"it has the key {name}" for name in queue_keys[:_MAX_SIGNS]), *dict.fromkeys(signs)]
    stored = (key for key in keys if role_of(key.name, key.type, expires=key.expires) is LocationRole.STORED)
    return Contents(
        counts=dict(counts.most_common()),
        is_complete=is_complete,
        filled=tuple(sorted({f"keys {pattern_of(key.name)}" for key in stored})) if is_complete else (),
        all_expires=is_complete and bool(keys) and all(key.expires for key in keys),
        queue_signs=tuple(signs),
    )


def _belongs_to_a_queue(key: Key) -> bool:
    return is_registry(key.name) or role_of(key.name, key.type, expires=key.expires).is_of_a_job


def _signs_in_commands(database: RedisDatabase) -> Iterator[str]:
    """An empty list does not exist, so a queue that its workers keep up with shows only in their commands."""
    listing, statistics = _texts(database.connection, ("CLIENT", "LIST"), ("INFO", "commandstats"))
    calls = Counter({name: int(count) for name, count, _ in _COMMAND_STATISTICS.findall(statistics)})
    calls.update(client["cmd"] for client in map(_fields_of, listing.splitlines()) if "b" in client["flags"])
    taking = [name for name in sorted(_TAKES_JOBS) if calls[name]]
    # A list that is only kept short has no more pops than pushes; a worker also asks while there is nothing to do.
    if calls["lpop"] + calls["rpop"] > calls["lpush"] + calls["rpush"]:
        taking += [name for name in ("lpop", "rpop") if calls[name]]
    yield from (f"its clients take entries with {name.upper()}" for name in taking)


USAGE = UsageAccess(
    contents=_contents,
    search=search_keys,
    sessions=_sessions,
    overhear=overhear,
    watch_pushes=watch_pushes,
    rejections=_rejections,
    rejection_text=r"WRONGPASS|NOAUTH|invalid username-password pair|ERR invalid password|Authentication required\.",
)
