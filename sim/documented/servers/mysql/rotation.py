"""Rotates a MySQL password with the server's dual passwords: ``RETAIN CURRENT PASSWORD``, later ``DISCARD OLD``."""

from __future__ import annotations

from sim.servers.credentials import Credential
from sim.servers.protocol import Servers


class MySqlRotator:
    """Implements :class:`sim.servers.credentials.Rotator`."""

    def __init__(self, servers: Servers, server: str, schema: str) -> None:
        self._sql = servers.sql(server)
        self._schema = schema

    def successor(self, old: Credential, password: str) -> Credential:
        return Credential(old.user, password)

    def add(self, old: Credential, new: Credential) -> None:
        self._sql.change_password(old.user, new.password)

    def revoke(self, old: Credential) -> None:
        self._sql.discard_old_password(old.user)

    def restore(self, old: Credential) -> None:
        self._sql.change_password(old.user, old.password)
        self._sql.discard_old_password(old.user)

    def log_in(self, credential: Credential) -> str:
        return self._sql.login(credential.user, credential.password, self._schema).code
