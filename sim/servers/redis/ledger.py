"""A ledger on a user's Redis, under a key prefix of sim's."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing
from functools import cache
from typing import Any

from sim.errors import SimError
from sim.servers.container import text_of
from sim.servers.ledger_store import SCRATCH, LedgerAccess
from sim.servers.login import Login
from sim.servers.redis.client import client_of, map_driver_errors
from sim.servers.redis.ledger_store import RedisLedgerStore
from sim.servers.redis.sentinel import ask_sentinel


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


# Redis does not start on damaged files, so no error of a running one is about them.
LEDGER = LedgerAccess(_Ledger, lambda _: False, _is_replica, ask_monitor=ask_sentinel)
