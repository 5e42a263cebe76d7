"""A client for one Redis server."""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, cast

import redis
from redis.backoff import NoBackoff
from redis.client import NEVER_DECODE
from redis.retry import Retry

from sim.errors import Refused, Unreachable
from sim.servers.answers import AccessAnswer
from sim.servers.endpoint import Endpoint
from sim.servers.redis import holders
from sim.servers.redis.ledger_store import RedisLedgerStore
from sim.servers.redis.streams import RedisStreams

_CONNECT_TIMEOUT_S = 2.0
_READ_TIMEOUT_S = 5.0


class RedisServer:
    """``kept_prefix``: :meth:`clear` keeps the keys of database 0 that begin with it; empty to keep none."""

    def __init__(self, name: str, endpoint: Callable[[], Endpoint], *, password: str, kept_prefix: str = "") -> None:
        self.name = name
        self._kept_prefix = kept_prefix.encode()
        self._endpoint = endpoint
        self._password = password

    def authenticate(self, password: str | None) -> AccessAnswer:
        return redis_ping(self.name, self._endpoint(), password)

    def version(self) -> str:
        """Raises Unreachable until the server has loaded its data, although INFO alone is answered before."""
        with self._client() as client:
            client.ping()
            return str(client.info("server")["redis_version"])

    def config(self, *names: str) -> Mapping[str, str]:
        """Effective directives by name; those the server does not have are left out."""
        if not names:
            return {}
        with self._client() as client:
            return {str(k): str(v) for k, v in cast("dict[str, str]", client.config_get(*names)).items()}

    def set(self, key: str, value: str, expires_s: int | None = None) -> None:
        with self._client() as client:
            client.set(key, value, ex=expires_s)

    def get(self, key: str) -> str | None:
        with self._client() as client:
            return cast("str | None", client.get(key))

    def delete(self, *keys: str) -> None:
        if keys:
            with self._client() as client:
                client.delete(*keys)

    def time_to_live_s(self, key: str) -> int:
        """Seconds left; -1 for a key that never expires, -2 for one that does not exist."""
        with self._client() as client:
            return int(client.ttl(key))

    def session(self) -> RedisSession:
        """A session that connects on first use."""
        return RedisSession(self.name, client_of(self._endpoint(), self._password))

    def stream_round_trip(self, stream: str, fields: Mapping[str, str]) -> Mapping[str, str]:
        entry: dict[Any, Any] = dict(fields)
        with self._client() as client:
            try:
                client.xadd(stream, entry)
                # [[stream, [(entry id, fields)]]] in RESP 2
                read: Any = client.xread({stream: "0"}, count=1)
            finally:
                client.delete(stream)
        return dict(read[0][1][0][1]) if read else {}

    def ledger_store(self, prefix: str) -> RedisLedgerStore:
        return RedisLedgerStore(prefix, self._ask)

    def save(self) -> None:
        """Write all keys to the data directory; returns when they are there."""
        self._ask(lambda client: client.save())

    def has_keys(self) -> bool:
        return bool(self._ask(lambda client: client.info("keyspace")))

    def clear(self) -> int:
        """Delete the keys of every database. Returns how many."""

        def work(client: Any) -> int:
            removed = 0
            for database in [int(name.removeprefix("db")) for name in client.info("keyspace")]:
                client.execute_command("SELECT", database)
                kept = self._kept_prefix if database == 0 else b""
                keys = client.scan_iter(count=1000, **{NEVER_DECODE: True})  # a key need not be text
                found = [key for key in keys if not (kept and key.startswith(kept))]
                removed += client.unlink(*found) if found else 0
            return removed

        return int(self._ask(work))

    def release(self, spared: Container[str]) -> list[str]:
        """Close the connections that wait for something, except those from ``spared``; returns what was held."""
        with self._client() as client:
            return holders.release(client, spared)

    def streams(self, prefix: str) -> RedisStreams:
        return RedisStreams(prefix, self._ask)

    def configure(self, name: str, value: str) -> None:
        self._ask(lambda client: client.config_set(name, value))

    def _ask(self, work: Callable[[redis.Redis], Any]) -> Any:
        with self._client() as client:
            return work(client)

    @contextmanager
    def _client(self) -> Iterator[redis.Redis]:
        with map_driver_errors(self.name), client_of(self._endpoint(), self._password) as client:
            yield client


class RedisSession:
    """One connection, for repeated requests."""

    def __init__(self, name: str, client: redis.Redis) -> None:
        self._name = name
        self._client = client

    def pipeline(self, values: Mapping[str, str]) -> None:
        with map_driver_errors(self._name):
            pipe = self._client.pipeline(transaction=False)
            for key, value in values.items():
                pipe.set(key, value)
                pipe.get(key)
            answers = pipe.execute()
        if list(answers[1::2]) != list(values.values()):
            raise Refused(f"{self._name} returned other values than were written.", "OTHER")

    def close(self) -> None:
        self._client.close()


def redis_ping(name: str, endpoint: Endpoint, password: str | None) -> AccessAnswer:
    """AUTH with ``password`` unless None, then PING. Raises Unreachable when the server did not answer."""
    try:
        with map_driver_errors(name), client_of(endpoint, password) as client:
            client.ping()
    except Refused as refusal:
        return AccessAnswer(accepted=False, code=refusal.code, message=refusal.evidence)
    return AccessAnswer(accepted=True, code="0")


def client_of(endpoint: Endpoint, password: str | None, user: str | None = None) -> redis.Redis:
    """A client that connects when first used; it sends no AUTH when ``password`` is None."""
    return redis.Redis(
        host=endpoint.host,
        port=endpoint.port,
        username=user,
        password=password,
        protocol=2,
        decode_responses=True,
        encoding_errors="replace",  # a log line that was cut may end within a character
        socket_connect_timeout=_CONNECT_TIMEOUT_S,
        socket_timeout=_READ_TIMEOUT_S,
        retry=Retry(NoBackoff(), 0),
    )


@contextmanager
def map_driver_errors(name: str) -> Iterator[None]:
    """Map the driver's errors to ours, and restore the error code that the driver strips from errors it knows.

    Two refusals have no code of their own: a script that called what its user may not (NOPERM), and a command that the
    server's configuration disabled or renamed (DISABLED).
    """
    try:
        yield
    except redis.AuthenticationError as error:
        code = "NOAUTH" if "required" in str(error).lower() else "WRONGPASS"
        raise Refused(f"{name} refused ({code}).", code, evidence=str(error)) from error
    except redis.exceptions.NoPermissionError as error:
        raise Refused(f"{name} refused (NOPERM).", "NOPERM", evidence=str(error)) from error
    except redis.exceptions.BusyLoadingError as error:
        raise Unreachable(f"{name} is still loading its data.", evidence=str(error)) from error
    except redis.ResponseError as error:
        code = _code_of(str(error))
        raise Refused(f"{name} refused ({code}).", code, evidence=str(error)) from error
    except (redis.RedisError, OSError) as error:
        raise Unreachable(f"{name} gave no answer over RESP.", evidence=str(error)) from error


_CODES = frozenset(
    {"BUSY", "BUSYKEY", "LOADING", "MASTERDOWN", "MISCONF", "NOAUTH", "NOPERM", "NOREPLICAS", "NOSCRIPT", "OOM"}
    | {"READONLY", "WRONGPASS", "WRONGTYPE"}
)
"""Error codes a message may begin with. The driver strips a plain ERR, and such a message can begin with any word."""
_DENIED_IN_SCRIPT = ("The user executing the script can't", "ACL failure in script")  # until 7.0, and since 7.2


def _code_of(message: str) -> str:
    if any(wording in message for wording in _DENIED_IN_SCRIPT):
        return "NOPERM"
    if "command not allowed. If the enable-" in message or message.startswith("unknown command"):
        return "DISABLED"
    first = message.split(" ", 1)[0]
    return first if first in _CODES else "ERR"
