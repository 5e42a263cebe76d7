"""The protocol for scenarios about the secrets store, whose entries are called like ``database/orders-service-mysql``.

Methods raise Refused with the HTTP status: 400 for a wrong login, 403 where no policy allows it, 503 when it is sealed.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Protocol


class SecretsSession(Protocol):
    """What one token may do."""

    def read(self, path: str) -> Mapping[str, str]:
        """The newest version of an entry."""
        ...

    def write(self, path: str, properties: Mapping[str, str]) -> int:
        """A new version of an entry; returns its number."""
        ...

    def names(self, folder: str) -> tuple[str, ...]:
        """The entries and folders (``root/``) in a folder."""
        ...

    def set_policy(self, service: str, paths: tuple[str, ...]) -> None:
        """Let a service read these entries, where ``*`` ends a pattern, and nothing else."""
        ...

    def seal(self) -> None: ...


class SecretsStore(Protocol):
    name: str

    def log_in(self, service: str, secret_id: str) -> SecretsSession:
        """As a service, by its AppRole."""
        ...

    def session(self, token: str) -> SecretsSession: ...
