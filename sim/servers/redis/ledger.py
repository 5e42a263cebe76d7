"""A ledger on a user's Redis, under a key prefix of sim's."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import closing, suppress
from operator import methodcaller

from sim.errors import Refused, SimError
from sim.history import Outcome
from sim.servers.discovered.login import Login
from sim.servers.discovered.persistence import UNEXPECTED, Persistence, RunningPod
from sim.servers.discovered.tuning import SettingValues
from sim.servers.ledger_store import Fullness, LedgerAccess, LedgerStore
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.servers.redis.discovered import persistence
from sim.servers.redis.discovered.connection import RedisConnection
from sim.servers.redis.discovered.sentinel import ask_sentinel
from sim.servers.redis.discovered.sharded_ledger import ShardedLedger
from sim.servers.redis.discovered.usage import USAGE
from sim.servers.redis.ledger_store import RedisLedgerStore
from sim.servers.scratch import SCRATCH

_DENIED = frozenset({"DISABLED", "NOPERM"})
_IN_INFO = {"maxmemory": "maxmemory", "maxmemory-policy": "maxmemory_policy"}
_VALUE_BYTES = 2**16 - 64
"""With its header just below one of the allocator's sizes, so that all of it is resident."""
_KEYS_AT_ONCE = 8
"""Redis evicts only between two commands."""
_EXPIRES_S = 90
_FILL = """
redis.replicate_commands()
redis.set_repl(redis.REPL_NONE)
for _, key in ipairs(KEYS) do
  redis.call('SETRANGE', key, ARGV[1], 'x')
  redis.call('EXPIRE', key, ARGV[2])
end
"""


class _Ledger:
    """Implements :class:`.LedgerStore`. At its first use it asks the server whether it is a node of a Redis Cluster."""

    def __init__(self, login: Login, name: str) -> None:
        self._login = login
        self._prefix = f"{SCRATCH}:{name}:"
        self._connection = RedisConnection(login)
        self._store: LedgerStore | None = None

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        try:
            store = self._fitting_store()
        except SimError as error:
            return OperationResult(id, Outcome.FAILED, f"{error.what} {error.evidence}")
        return store.write(id)

    def begin(self, id: str) -> bool:  # noqa: A002, ARG002 - the entry's name; a SET cannot be left incomplete
        return False

    def inventory(self) -> Mapping[str, bool]:
        return self._fitting_store().inventory()

    def clear(self) -> None:
        self._fitting_store().clear()

    def close(self) -> None:
        self._connection.close()
        if self._store is not None:
            self._store.close()

    def _fitting_store(self) -> LedgerStore:
        if self._store is not None:
            return self._store
        if _is_cluster_node(self._connection):
            self._connection.close()
            self._store = ShardedLedger(self._login, self._prefix)
        else:
            self._store = RedisLedgerStore(self._prefix, self._connection.ask)
        return self._store


def _is_cluster_node(connection: RedisConnection) -> bool:
    """False, too, for a server that denies INFO."""
    try:
        return bool(connection.ask(methodcaller("info", "cluster")).get("cluster_enabled"))
    except Refused as refusal:
        if refusal.code not in _DENIED:
            raise
        return False


def _is_replica(login: Login) -> bool:
    """Raises Refused for a Sentinel, and for a Redis Cluster, where each shard has a primary of its own."""
    with closing(RedisConnection(login)) as connection:
        info = connection.ask(methodcaller("info"))
    persistence.require_data_server(info)
    if info.get("cluster_enabled"):
        raise Refused(f"{login.server} is a Redis Cluster, and has no single primary.", UNEXPECTED)
    return bool(info["role"] != "master")


def _settings(login: Login) -> SettingValues:
    """Reads most of them from INFO, since many servers have CONFIG disabled."""
    with closing(RedisConnection(login)) as connection:
        info = connection.ask(methodcaller("info"))
        persistence.require_data_server(info)
        settings = {name: str(info[key]) for name, key in _IN_INFO.items() if key in info}
        settings["appendonly"] = "yes" if info.get("aof_enabled") else "no"
        with suppress(Refused):
            for name in ("appendfsync", "save"):
                settings |= connection.ask(methodcaller("config_get", name))
        return settings


def _persistence(login: Login, pod: RunningPod) -> Persistence:
    with closing(RedisConnection(login)) as connection:
        persistence.require_data_server(connection.ask(methodcaller("info", "server")))
        config: dict[str, str] = {}
        for name in persistence.SETTINGS:
            config |= connection.ask(methodcaller("config_get", name))
        # Last, so that it counts every CONFIG SET before these values were read.
        info = connection.ask(methodcaller("info", "all"))
    return persistence.persistence_of(info, config, pod)


class _Filler:
    """The server makes the values itself. Were they in its append-only file, it would be killed at each start."""

    def __init__(self, login: Login) -> None:
        self._connection = RedisConnection(login)
        self._keys: list[str] = []
        self._evicted_before: int | None = None

    def add(self) -> Fullness:
        if self._evicted_before is None:
            self._evicted_before = int(self._connection.ask(methodcaller("info", "stats"))["evicted_keys"])
        keys = [f"{SCRATCH}:filler:{len(self._keys) + number}" for number in range(_KEYS_AT_ONCE)]
        self._keys += keys
        try:
            self._connection.ask(methodcaller("eval", _FILL, len(keys), *keys, _VALUE_BYTES - 1, _EXPIRES_S))
        except Refused as refusal:
            if "maxmemory" not in refusal.evidence:
                raise
            keys = []
        info = self._connection.ask(methodcaller("info"))
        evicted = int(info["evicted_keys"]) - self._evicted_before
        return Fullness(len(keys) * _VALUE_BYTES, int(info["used_memory"]), evicted, refused=not keys)

    def clear(self) -> None:
        keys, self._keys = self._keys, []
        if keys:
            self._connection.ask(methodcaller("delete", *keys))

    def close(self) -> None:
        self._connection.close()


# Redis does not start on damaged files, so no error of a running one is about them.
LEDGER = LedgerAccess(
    open=_Ledger,
    shows_damage=lambda _: False,
    is_replica=_is_replica,
    ask_monitor=ask_sentinel,
    settings=_settings,
    filler=_Filler,
    persistence=_persistence,
    usage=USAGE,
)
