"""A user's Redis: its client, its variables, and the reset of its keys."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import closing, suppress
from dataclasses import replace
from itertools import islice
from operator import methodcaller
from typing import Any

from sim.errors import Refused, RigError
from sim.servers.discovered.container import text_of
from sim.servers.discovered.developing import Developing, OwnData, Terminal, url_of
from sim.servers.discovered.login import Credentials
from sim.servers.endpoint import Endpoint
from sim.servers.redis import holders
from sim.servers.redis.discovered.connection import RedisConnection
from sim.servers.redis.discovered.inspection import DEFAULT_USER

_KEYS_AT_ONCE = 200
_EXPIRED = -2
_FUNCTIONS, _IN_ITS_FILES = "functions", "append-only file"
"""The names of files beside those of the databases. The second says that no key had to be recorded."""
_PAUSE_MS = 60_000
_Entry = Sequence[Any]
"""A key in hex, its lifetime in ms or 0, and its ``DUMP`` in hex."""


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


def _functions(connection: RedisConnection) -> bytes | None:
    """None before Redis 7, which has none."""
    dump: bytes | None = connection.ask_all([("FUNCTION", "DUMP")])[0]
    return dump


class _Keys(OwnData):
    """Applications write keys all the time, so nothing is compared.

    It is not just emptied: a worker makes its stream's group, or its queue's binding, only when it starts.
    """

    kind = "cache"
    lives_in_memory = has_unsaved = True

    def unrecordable(self) -> str:
        with closing(RedisConnection(self.client.login)) as connection:
            self._require_readable(connection)
        return ""

    def _require_readable(self, connection: RedisConnection) -> None:
        if connection.ask(methodcaller("info", "cluster")).get("cluster_enabled"):
            raise RigError("It is a Redis Cluster.")
        connection.ask(methodcaller("dump", ""))  # the command may be disabled

    def record(self) -> None:
        with closing(RedisConnection(self.client.login)) as connection:
            self._require_readable(connection)
            for database, keys in self._keys(connection):
                self.client.rows.write(self._dumps(connection, keys), database)
                self.fresh.other[database] = {}
            if functions := _functions(connection):
                self.client.rows.file(_FUNCTIONS).write_bytes(functions)

    def _dumps(self, connection: RedisConnection, keys: Iterator[bytes]) -> Iterator[_Entry]:
        while some := list(islice(keys, _KEYS_AT_ONCE)):
            values = connection.ask_all([("DUMP", key) for key in some])
            lifetimes_ms = connection.ask_all([("PTTL", key) for key in some])
            for key, lifetime_ms, value in zip(some, lifetimes_ms, values, strict=True):
                if lifetime_ms == _EXPIRED:
                    continue
                if not value:
                    raise RigError("It does not answer DUMP.")
                yield key.hex(), max(0, lifetime_ms), value.hex()

    def record_unsaved(self, *, is_shut_down: bool) -> None:
        if is_shut_down:
            with closing(RedisConnection(self.client.login)) as connection:
                if connection.ask(methodcaller("info", "persistence")).get("aof_enabled"):
                    self.client.rows.file(_IN_ITS_FILES).touch()
                    return
                # For the clients inside its pod, as of kubectl exec. Redis has this from 6.2 on.
                connection.ask_all([("CLIENT", "PAUSE", _PAUSE_MS, "WRITE")])
        self.record()

    def differences(self) -> Sequence[str]:
        return ()

    def restore(self) -> tuple[int, int]:
        return self._restore(self.client.rows.read)

    def restore_unsaved(self) -> None:
        if not self.client.rows.file(_IN_ITS_FILES).exists():
            with closing(RedisConnection(self.client.login)) as connection:
                connection.ask_all([("CLIENT", "UNPAUSE")])  # its shutdown may have been called off
            self.restore()

    def load_earlier_record(self) -> None:
        self._restore(lambda database: ((key, *rest) for key, rest in self.fresh.other[database].items()))

    def _restore(self, entries_of: Callable[[str], Iterator[_Entry]]) -> tuple[int, int]:
        removed = returned = 0
        with closing(RedisConnection(self.client.login)) as connection:
            for database, keys in self._keys(connection):
                added = set(keys)
                entries = entries_of(database) if database in self.fresh.other else iter(())
                while some := list(islice(entries, _KEYS_AT_ONCE)):
                    returns = [
                        ("RESTORE", bytes.fromhex(key), lifetime_ms, bytes.fromhex(value), "REPLACE")
                        for key, lifetime_ms, value in some
                    ]
                    self._send(connection, returns)
                    added.difference_update(command[1] for command in returns)
                    returned += len(returns)
                self._send(connection, [("UNLINK", key) for key in added])
                removed += len(added)
            file = self.client.rows.file(_FUNCTIONS)
            if file.exists() and (recorded := file.read_bytes()) != _functions(connection):
                self._send(connection, [("FUNCTION", "RESTORE", recorded, "FLUSH")])
        return removed, returned

    def _send(self, connection: RedisConnection, commands: Sequence[Sequence[object]]) -> None:
        if None in connection.ask_all(commands):
            raise RigError(f"{self.name} has rejected {commands[0][0]}.")

    def release(self, spared: Collection[str]) -> Sequence[str]:
        with closing(RedisConnection(self.client.login)) as connection, suppress(Refused):  # CLIENT may be disabled
            return list(connection.ask(lambda client: holders.close_waiting(client, spared)))
        return ()

    def _keys(self, connection: RedisConnection) -> Iterator[tuple[str, Iterator[bytes]]]:
        """Selects each database that has or had keys, and yields its number and its present keys."""
        used = {name.removeprefix("db") for name in connection.ask(methodcaller("info", "keyspace"))}
        for database in sorted(used | self.fresh.other.keys()):
            connection.ask(methodcaller("execute_command", "SELECT", database))
            yield database, iter(connection.ask(lambda client: set(client.scan_iter(count=1000, NEVER_DECODE=True))))


DEVELOPING = Developing(variables=_variables, data=_Keys, terminal=_terminal)
