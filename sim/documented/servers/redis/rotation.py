"""Rotates a Redis password: an ACL user may have several, which ``ACL SETUSER`` adds and removes one by one."""

from __future__ import annotations

from sim.servers.credentials import ACCEPTED, Credential
from sim.servers.protocol import Servers


class RedisRotator:
    """Implements :class:`sim.servers.credentials.Rotator`."""

    def __init__(self, servers: Servers, _server: str, prefix: str) -> None:
        self._access = servers.cache_access()
        self._prefix = prefix

    def successor(self, old: Credential, password: str) -> Credential:
        return Credential(old.user, password)

    def add(self, old: Credential, new: Credential) -> None:
        self._access.set_user(old.user, f">{new.password}")

    def revoke(self, old: Credential) -> None:
        self._access.set_user(old.user, f"<{old.password}")

    def restore(self, old: Credential) -> None:
        self._access.set_user(old.user, "resetpass", f">{old.password}")

    def log_in(self, credential: Credential) -> str:
        (answer,) = self._access.attempts(credential.user, credential.password, [("GET", f"{self._prefix}sim-probe")])
        return ACCEPTED if answer.accepted else answer.code
