"""A user's Redis: its client, its variables, and the reset of its keys."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import closing, suppress
from dataclasses import replace
from operator import methodcaller

from sim.errors import Refused, RigError
from sim.servers.discovered.container import text_of
from sim.servers.discovered.developing import Developing, OwnData, Terminal, url_of
from sim.servers.discovered.login import Credentials
from sim.servers.endpoint import Endpoint
from sim.servers.ledger_store import SCRATCH
from sim.servers.redis import holders
from sim.servers.redis.discovered.connection import Connection
from sim.servers.redis.discovered.inspection import DEFAULT_USER


def _variables(endpoint: Endpoint, account: Credentials) -> dict[str, str]:
    if not text_of(account.password):
        account = replace(account, user=None)
    return {
        "REDIS_HOST": endpoint.host,
        "REDIS_PORT": str(endpoint.port),
        "REDIS_USERNAME": text_of(account.user),
        "REDIS_PASSWORD": text_of(account.password),
        "REDIS_URL": url_of("redis", endpoint, account, text_of(account.database) or "0"),
    }


def _terminal(port: int, account: Credentials) -> Terminal:
    user, password = text_of(account.user), text_of(account.password)
    named = ("--user", user) if user not in {"", DEFAULT_USER} else ()
    return ("redis-cli", "-p", str(port), *named), {"REDISCLI_AUTH": password} if password else {}


class _Keys(OwnData):
    """Applications write keys all the time, so only canaries are compared.

    It is not just emptied: a worker makes its stream's group, or its queue's binding, only when it starts.
    """

    kind = "cache"

    def record(self) -> None:
        with closing(Connection(self.client.login)) as connection:
            if connection.ask(methodcaller("info", "cluster")).get("cluster_enabled"):
                raise RigError("It is a Redis Cluster.")
            for database, keys in self._keys(connection):
                values = connection.ask_all([("DUMP", key) for key in keys])
                lifetimes_ms = connection.ask_all([("PTTL", key) for key in keys])
                if keys and not any(values):
                    raise RigError("It does not answer DUMP.")
                rows = zip(keys, lifetimes_ms, values, strict=True)
                self.fresh.other[database] = {key.hex(): [max(0, ms), value.hex()] for key, ms, value in rows if value}

    def differences(self) -> Sequence[str]:
        with closing(Connection(self.client.login)) as connection:
            return list(connection.ask(lambda client: set(client.scan_iter(f"{SCRATCH}:sim_canary*", count=1000))))

    def restore(self) -> tuple[int, int]:
        removed = returned = 0
        with closing(Connection(self.client.login)) as connection:
            for database, keys in self._keys(connection):
                recorded = self.fresh.other.get(database, {})
                removals = [("UNLINK", key) for key in keys if key.hex() not in recorded]
                returns = [
                    ("RESTORE", bytes.fromhex(key), lifetime_ms, bytes.fromhex(value), "REPLACE")
                    for key, (lifetime_ms, value) in recorded.items()
                ]
                if None in connection.ask_all([*removals, *returns]):
                    raise RigError(f"{self.name} has rejected UNLINK or RESTORE.")
                removed, returned = removed + len(removals), returned + len(returns)
        return removed, returned

    def release(self, spared: Collection[str]) -> Sequence[str]:
        with closing(Connection(self.client.login)) as connection, suppress(Refused):  # CLIENT may be disabled
            return list(connection.ask(lambda client: holders.close_waiting(client, spared)))
        return ()

    def _keys(self, connection: Connection) -> Iterator[tuple[str, list[bytes]]]:
        """Selects each database that has or had keys, and yields its number and its present keys."""
        used = {name.removeprefix("db") for name in connection.ask(methodcaller("info", "keyspace"))}
        for database in sorted(used | self.fresh.other.keys()):
            connection.ask(methodcaller("execute_command", "SELECT", database))
            yield database, connection.ask(lambda client: list(client.scan_iter(count=1000, NEVER_DECODE=True)))


DEVELOPING = Developing(variables=_variables, data=_Keys, terminal=_terminal)
