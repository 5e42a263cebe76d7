"""Redis with the service's own key prefix. The service works without it: while Redis is down, calls fail at once.

Redis is one server or a cluster. On a cluster, deleting several keys is not atomic: the driver deletes slot by slot.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from random import Random
from typing import Any, Final, TypeVar

import redis
from redis.backoff import NoBackoff
from redis.exceptions import ClusterError, RedisClusterException
from redis.retry import Retry

from sim.services.framework.broker.link import Log
from sim.services.framework.cache_cluster import ClusterConnection
from sim.services.framework.dependency import Dependency
from sim.services.framework.service import CacheGone
from sim.services.framework.settings import CacheSettings
from sim.services.framework.telemetry.span_conventions import redis_command
from sim.services.framework.telemetry.spans import SpanKind, operation

_TIMEOUT_S: Final = 0.5
_LOG_INTERVAL_S: Final = 30.0
_DOWN: Final = (
    redis.ConnectionError,
    redis.TimeoutError,
    redis.BusyLoadingError,
    redis.ReadOnlyError,
    ClusterError,
    RedisClusterException,
)
_Value = TypeVar("_Value")


class _ServerConnection:
    def __init__(self, settings: CacheSettings, options: dict[str, Any]) -> None:
        self.client = redis.Redis(settings.host, settings.port, retry_on_error=[redis.ConnectionError], **options)

    def check(self) -> None:
        self.client.ping()

    def close(self) -> None:
        self.client.close()


class RedisCache:
    """Implements Cache (see ``service.py``)."""

    def __init__(self, settings: CacheSettings, *, connections: int, log: Log, random: Random) -> None:
        self._prefix = settings.prefix
        self._address = settings.cluster.nodes[0] if settings.cluster else (settings.host, settings.port)
        options = {
            "username": settings.user,
            "password": settings.password,
            "socket_timeout": _TIMEOUT_S,
            "socket_connect_timeout": _TIMEOUT_S,
            "max_connections": connections,
            # One immediate retry, for a stale connection; after that Redis counts as down.
            "retry": Retry(NoBackoff(), 1),
        }
        self._connection = (
            ClusterConnection(settings.cluster, options) if settings.cluster else _ServerConnection(settings, options)
        )
        self.dependency = Dependency("cache", self._connection.check, required=False, log=log, random=random)
        self.on_rejection: Callable[[], None] = lambda: None
        self._log = log
        self._next_log_s = 0.0

    def get(self, key: str) -> bytes | None:
        found: bytes | None = self._do("GET", lambda client: client.get(self._prefix + key))
        return found

    def set(self, key: str, value: bytes | str, expires_s: int) -> None:
        self._do("SET", lambda client: client.set(self._prefix + key, value, ex=expires_s))

    def delete(self, *keys: str) -> None:
        if keys:
            self._do("DEL", lambda client: client.delete(*(self._prefix + key for key in keys)))

    def add(self, key: str, value: bytes | str, expires_s: int) -> bool:
        return bool(self._do("SET", lambda client: client.set(self._prefix + key, value, ex=expires_s, nx=True)))

    def close(self) -> None:
        self._connection.close()

    def _do(self, command: str, send: Callable[[Any], _Value]) -> _Value:
        if not self.dependency.up:
            raise CacheGone(self.dependency.reason)
        try:
            with operation(SpanKind.CLIENT, redis_command, command, *self._address):
                value = send(self._connection.client)
        except _DOWN as error:
            self.dependency.suspect()
            raise CacheGone(str(error)) from error
        except redis.ResponseError as error:
            # Out of memory, no permission: unusable, but a new connection would not help.
            self._report_rejection(command, error)
            raise CacheGone(str(error)) from error
        self.dependency.proved()
        return value

    def _report_rejection(self, command: str, error: redis.ResponseError) -> None:
        self.on_rejection()
        if time.monotonic() >= self._next_log_s:
            self._next_log_s = time.monotonic() + _LOG_INTERVAL_S
            self._log("warning", "cache rejected a command", command=command, reason=str(error)[:300])
