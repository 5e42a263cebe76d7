"""Access control of the in-memory broker: permissions are checked before anything else, as in RabbitMQ."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from sim.errors import Refused, Unreachable
from sim.servers.answers import AccessAnswer
from sim.servers.rabbitmq.permission_probes import BrokerAttempt, Patterns
from tests.memory.servers.rabbitmq.fake.cluster import FakeBrokerCluster
from tests.memory.servers.rabbitmq.fake.queues import FakeBroker, FakeUser


class FakeBrokerAccess:
    """Implements :class:`sim.servers.protocols.access_protocol.BrokerAccess`."""

    def __init__(self, broker: FakeBroker) -> None:
        self._broker = broker

    def attempts(
        self, user: str, password: str, vhost: str, attempts: Sequence[BrokerAttempt]
    ) -> tuple[AccessAnswer, ...]:
        login = FakeBrokerCluster(self._broker).handshake(self._node(), user, password, vhost)
        if not login.accepted:
            return (login,)
        patterns = Patterns(*self._broker.permissions[vhost][user])
        return tuple(self._tried(user, patterns, attempt) for attempt in attempts)

    def _tried(self, user: str, patterns: Patterns, attempt: BrokerAttempt) -> AccessAnswer:
        if not attempt.allowed_by(patterns):
            return AccessAnswer(
                accepted=False, code="403", message=f"ACCESS_REFUSED - {attempt.resource} for user '{user}'"
            )
        if attempt.action == "purge" and attempt.resource in self._broker.queues:
            self._broker.queues[attempt.resource].messages.clear()
        if attempt.action == "declare-queue":
            self._broker.declare(attempt.resource, {}, None)
        code = self._reply_if_permitted(attempt)
        return AccessAnswer(accepted=code == "0", code=code)

    def _reply_if_permitted(self, attempt: BrokerAttempt) -> str:
        """The reply of a real broker to a permitted operation. The operations are designed to fail harmlessly."""
        exchanges = {"", *self._broker.exchanges}
        match attempt.action:
            case "publish" | "redeclare-exchange":
                return "406" if attempt.resource in exchanges else "404"
            case "delete-queue":
                return "540" if attempt.resource in self._broker.queues else "0"
            case "consume" | "purge":
                return "0" if attempt.resource in self._broker.queues else "404"
            case _:
                return "0"

    def management(self, user: str, password: str, path: str) -> AccessAnswer:
        self._node()
        known = self._broker.users.get(user)
        if known is None or known.password != password or not known.tags:
            return AccessAnswer(accepted=False, code="401", message="Not management user")
        return AccessAnswer(accepted=True, code="200", message=path)

    def make_user(self, user: str, password: str, tags: tuple[str, ...] = ()) -> None:
        self._node()
        self._broker.users[user] = FakeUser(password, tags)

    def delete_user(self, user: str) -> None:
        self._node()
        self._broker.users.pop(user, None)
        for permissions in self._broker.permissions.values():
            permissions.pop(user, None)

    def tag(self, user: str, tags: tuple[str, ...]) -> None:
        self._node()
        self._broker.users[user] = replace(self._broker.users[user], tags=tags)

    def permit(self, user: str, vhost: str, patterns: Patterns) -> None:
        self._node()
        if vhost not in self._broker.vhosts or user not in self._broker.users:
            raise Refused(f"The broker refused PUT permissions/{vhost}/{user} (400).", "400")
        held = self._broker.permissions.setdefault(vhost, {})
        held[user] = (patterns.configure, patterns.write, patterns.read)

    def forbid(self, user: str, vhost: str) -> None:
        self._node()
        self._broker.permissions.get(vhost, {}).pop(user, None)

    def make_vhost(self, vhost: str) -> None:
        self._node()
        self._broker.vhosts[vhost] = "classic"

    def delete_vhost(self, vhost: str) -> None:
        self._node()
        self._broker.vhosts.pop(vhost, None)
        self._broker.permissions.pop(vhost, None)

    def _node(self) -> str:
        alive = self._broker.alive()
        if not alive:
            raise Unreachable("No node of the broker answers.", evidence="connection refused by every node")
        return alive[0]
