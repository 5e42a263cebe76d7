"""One connection to a user's Redis."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from sim.errors import SimError
from sim.servers.discovered.container import text_of
from sim.servers.discovered.login import Login
from sim.servers.redis.client import client_of, map_driver_errors
from sim.servers.redis.discovered.inspection import DEFAULT_USER


class RedisConnection:
    """Connects when it is first used, and stays connected until a command fails, as applications do."""

    def __init__(self, login: Login) -> None:
        self._login = login
        self._client: Any = None

    def ask(self, work: Callable[[Any], Any]) -> Any:
        """Calls ``work`` with the driver's client. Raises Unreachable or Refused."""
        try:
            with map_driver_errors(self._login.server):
                if self._client is None:
                    self._client = self._connect()
                return work(self._client)
        except SimError:
            self.close()
            raise

    def _connect(self) -> Any:
        """The default user is not named, since Redis 5 knows no users."""
        account = self._login.account
        user, password = text_of(account.user), text_of(account.password) or None
        return client_of(self._login.route(), password, user if password and user not in {"", DEFAULT_USER} else None)

    def ask_all(self, commands: Sequence[Sequence[object]]) -> list[Any]:
        """The replies as they were sent, in bytes and in one round trip. None for a command that Redis rejects."""

        def run(client: Any) -> list[Any]:
            pipeline = client.pipeline(transaction=False)
            pipeline.response_callbacks = {}
            for command in commands:
                pipeline.execute_command(*command, NEVER_DECODE=True)
            return list(map(_as_sent, pipeline.execute(raise_on_error=False)))

        replies: list[Any] = self.ask(run)
        return replies

    def close(self) -> None:
        if self._client is not None:
            self._client.close()
        self._client = None


def _as_sent(reply: object) -> object:
    """Some versions of the driver decode the reply to INFO all the same."""
    if isinstance(reply, Exception):
        return None
    return reply.encode() if isinstance(reply, str) else reply
