"""Redis with the service's own key prefix. The service works without it: while Redis is down, calls fail at once."""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Any, Final, TypeVar

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from sim.services.framework.dependency import Dependency
from sim.services.framework.link import Log
from sim.services.framework.service import CacheGone
from sim.services.framework.settings import CacheSettings
from sim.services.framework.span_conventions import redis_command
from sim.services.framework.spans import SpanKind, operation

_TIMEOUT_S: Final = 0.5
_Value = TypeVar("_Value")


class RedisCache:
    """Implements Cache (see ``service.py``)."""

    def __init__(self, settings: CacheSettings, *, connections: int, log: Log, random: Random) -> None:
        self._prefix = settings.prefix
        self._address = settings.host, settings.port
        # One immediate retry, for a stale connection; after that Redis counts as down.
        self._client = redis.Redis(
            host=settings.host,
            port=settings.port,
            username=settings.user,
            password=settings.password,
            socket_timeout=_TIMEOUT_S,
            socket_connect_timeout=_TIMEOUT_S,
            max_connections=connections,
            retry=Retry(NoBackoff(), 1),
            retry_on_error=[redis.ConnectionError],
        )
        self.dependency = Dependency("cache", self._try_it, required=False, log=log, random=random)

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
        self._client.close()

    def _do(self, command: str, send: Callable[[Any], _Value]) -> _Value:
        if not self.dependency.up:
            raise CacheGone(self.dependency.reason)
        try:
            with operation(SpanKind.CLIENT, redis_command, command, *self._address):
                value = send(self._client)
        except (redis.ConnectionError, redis.TimeoutError, redis.BusyLoadingError, redis.ReadOnlyError) as error:
            self.dependency.suspect()
            raise CacheGone(str(error)) from error
        except redis.ResponseError as error:
            # Out of memory, no permission: unusable, but a new connection would not help.
            raise CacheGone(str(error)) from error
        self.dependency.proved()
        return value

    def _try_it(self) -> None:
        self._client.ping()
