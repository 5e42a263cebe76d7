"""A service's credential on one server, and the protocol for replacing it without an outage."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Protocol

ACCEPTED = "0"
"""The code of a successful login, on every kind of server."""


@dataclass(frozen=True, slots=True)
class Credential:
    """A user and password; for S3 an access key and secret key."""

    user: str
    password: str = field(repr=False)


class Rotator(Protocol):
    """Each kind has one in its ``rotation.py``, created with (servers, server name, scope).

    The scope is what the credential opens: a schema, virtual host, key prefix or bucket.
    """

    def successor(self, old: Credential, password: str) -> Credential:
        """The credential that follows ``old``. Contacts no server."""
        ...

    def add(self, old: Credential, new: Credential) -> None:
        """Make ``new`` valid beside ``old``, with the same permissions."""
        ...

    def revoke(self, old: Credential) -> None: ...
    def restore(self, old: Credential) -> None:
        """Make ``old`` the only valid credential again, at whichever step the rotation stopped."""
        ...

    def log_in(self, credential: Credential) -> str:
        """Try it on a new connection; returns :data:`ACCEPTED` or the server's error code."""
        ...


def second_user(user: str) -> str:
    """The successor's name on servers where a name has only one password."""
    return f"{user}-2"
