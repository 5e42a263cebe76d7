"""Rotates an S3 key. An access key has one secret, so the service gets a second access key."""

from __future__ import annotations

from sim.servers.credentials import ACCEPTED, Credential, second_user
from sim.servers.object_store.permission_probes import LIST, S3Key
from sim.servers.protocol import Servers


class S3Rotator:
    """Implements :class:`sim.servers.credentials.Rotator`. A service's first access key is its name."""

    def __init__(self, servers: Servers, _server: str, bucket: str) -> None:
        self._access = servers.store_access()
        self._bucket = bucket

    def successor(self, old: Credential, password: str) -> Credential:
        return Credential(second_user(old.user), password)

    def add(self, old: Credential, new: Credential) -> None:
        self._access.add_key(old.user, S3Key(new.user, new.password))

    def revoke(self, old: Credential) -> None:
        self._access.remove_key(old.user)

    def restore(self, old: Credential) -> None:
        self.add(old, old)
        self._access.remove_key(second_user(old.user))

    def log_in(self, credential: Credential) -> str:
        answer = self._access.attempt(S3Key(credential.user, credential.password), LIST, self._bucket, "")
        return ACCEPTED if answer.accepted else answer.code
