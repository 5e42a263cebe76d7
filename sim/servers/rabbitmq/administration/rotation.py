"""Rotates a RabbitMQ credential. A user has one password, so a second user gets the same permissions.

Deleting the old user also closes the connections that it still has.
"""

from __future__ import annotations

from sim.servers.credentials import Credential, second_user
from sim.servers.protocol import Servers
from sim.servers.rabbitmq.permission_probes import Patterns


class RabbitRotator:
    """Implements :class:`sim.servers.credentials.Rotator`."""

    def __init__(self, servers: Servers, _server: str, vhost: str) -> None:
        self._cluster = servers.broker()
        self._access = servers.broker_access()
        self._vhost = vhost

    def successor(self, old: Credential, password: str) -> Credential:
        return Credential(second_user(old.user), password)

    def add(self, old: Credential, new: Credential) -> None:
        patterns = Patterns(*self._cluster.permissions(self._vhost)[old.user])
        self._access.make_user(new.user, new.password)
        self._access.permit(new.user, self._vhost, patterns)

    def revoke(self, old: Credential) -> None:
        self._access.delete_user(old.user)

    def restore(self, old: Credential) -> None:
        """The second user goes last: until then it holds the only copy of the permissions."""
        second = second_user(old.user)
        permissions = self._cluster.permissions(self._vhost)
        if old.user not in permissions and second in permissions:
            self.add(Credential(second, ""), old)
        self._access.delete_user(second)

    def log_in(self, credential: Credential) -> str:
        """On every node, because a pod may connect to any; lists each code where they disagree."""
        user, password, cluster = credential.user, credential.password, self._cluster
        return ", ".join(sorted({cluster.handshake(node, user, password, self._vhost).code for node in cluster.nodes}))
