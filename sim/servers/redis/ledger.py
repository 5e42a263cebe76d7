"""A ledger on a user's Redis, under a key prefix of sim's."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing, suppress
from functools import cache
from operator import methodcaller
from typing import Any

from sim.errors import Refused, SimError
from sim.servers.container import text_of
from sim.servers.ledger_store import SCRATCH, Fullness, LedgerAccess
from sim.servers.login import Login
from sim.servers.redis.client import client_of, map_driver_errors
from sim.servers.redis.ledger_store import RedisLedgerStore
from sim.servers.redis.sentinel import ask_sentinel
from sim.servers.tuning import SettingValues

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


class _Ledger(RedisLedgerStore):
    """Keeps its connection until it fails, as applications do."""

    def __init__(self, login: Login, name: str) -> None:
        super().__init__(f"{SCRATCH}:{name}:", self.ask)
        self._name = login.server
        self._client = cache(lambda: client_of(login.route(), text_of(login.account.password) or None))

    def ask(self, work: Callable[[Any], Any]) -> Any:
        try:
            with map_driver_errors(self._name):
                return work(self._client())
        except SimError:
            self.close()
            raise

    def close(self) -> None:
        if self._client.cache_info().currsize:
            self._client().close()
        self._client.cache_clear()


def _is_replica(login: Login) -> bool:
    with closing(_Ledger(login, "")) as ledger:
        return bool(ledger.ask(lambda client: client.info("replication"))["role"] != "master")


def _settings(login: Login) -> SettingValues:
    """INFO has most of them, and many servers have CONFIG disabled."""
    with closing(_Ledger(login, "")) as ledger:
        info = ledger.ask(lambda client: client.info())
        found = {name: str(info[key]) for name, key in _IN_INFO.items() if key in info}
        found["appendonly"] = "yes" if info.get("aof_enabled") else "no"
        with suppress(Refused):
            for name in ("appendfsync", "save"):
                found |= ledger.ask(methodcaller("config_get", name))
        return found


class _Filler:
    """The server makes the values itself. Were they in its append-only file, it would be killed at each start."""

    def __init__(self, login: Login) -> None:
        self._ledger = _Ledger(login, "filler")
        self._keys: list[str] = []
        self._evicted_before: int | None = None

    def add(self) -> Fullness:
        if self._evicted_before is None:
            self._evicted_before = int(self._ledger.ask(methodcaller("info", "stats"))["evicted_keys"])
        keys = [f"{SCRATCH}:filler:{len(self._keys) + each}" for each in range(_KEYS_AT_ONCE)]
        self._keys += keys
        try:
            self._ledger.ask(methodcaller("eval", _FILL, len(keys), *keys, _VALUE_BYTES - 1, _EXPIRES_S))
        except Refused as refusal:
            if "maxmemory" not in refusal.evidence:
                raise
            keys = []
        info = self._ledger.ask(methodcaller("info"))
        evicted = int(info["evicted_keys"]) - self._evicted_before
        return Fullness(len(keys) * _VALUE_BYTES, int(info["used_memory"]), evicted, refused=not keys)

    def clear(self) -> None:
        keys, self._keys = self._keys, []
        if keys:
            self._ledger.ask(methodcaller("delete", *keys))

    def close(self) -> None:
        self._ledger.close()


# Redis does not start on damaged files, so no error of a running one is about them.
LEDGER = LedgerAccess(
    _Ledger, lambda _: False, _is_replica, ask_monitor=ask_sentinel, settings=_settings, filler=_Filler
)
