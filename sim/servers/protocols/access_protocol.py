"""Protocols for isolation scenarios: attempts with any credentials, and changes to permissions.

Attempts return the server's answer, including refusals, and raise :class:`sim.errors.Unreachable` when there was none.
Permissions are granted only for control tests and mutants, and always revoked by the code that granted them.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Protocol

from sim.servers.answers import AccessAnswer
from sim.servers.mysql.permission_probes import SqlAttempt
from sim.servers.object_store.permission_probes import S3Key, StoreAttempt
from sim.servers.rabbitmq.permission_probes import BrokerAttempt, Patterns
from sim.servers.redis.permission_probes import CacheAcl


class SqlAccess(Protocol):
    """One MySQL server's accounts."""

    name: str

    def attempts(
        self, user: str, password: str, schema: str, attempts: Sequence[SqlAttempt]
    ) -> tuple[AccessAnswer, ...]:
        """Try each statement over one connection; a single answer if the login itself is refused."""
        ...

    def visible_schemas(self, user: str, password: str) -> tuple[str, ...]:
        """The schemas that the account sees in ``information_schema``."""
        ...

    def make_schema(self, schema: str) -> None: ...
    def drop_schema(self, schema: str) -> None: ...
    def make_account(self, user: str, host: str, password: str) -> None: ...
    def drop_account(self, user: str, host: str) -> None: ...
    def grant(self, user: str, host: str, privileges: str, on: str) -> None:
        """``on`` is ``*.*`` or a schema's ``name.*``; ``GRANT OPTION`` counts as a privilege."""
        ...

    def revoke(self, user: str, host: str, privileges: str, on: str) -> None: ...


class BrokerAccess(Protocol):
    """The cluster's users and permissions."""

    def attempts(
        self, user: str, password: str, vhost: str, attempts: Sequence[BrokerAttempt]
    ) -> tuple[AccessAnswer, ...]:
        """Try each operation, with one answer each; a single answer if the login itself is refused."""
        ...

    def management(self, user: str, password: str, path: str) -> AccessAnswer:
        """``GET /api/<path>``; the HTTP status is the code."""
        ...

    def make_user(self, user: str, password: str, tags: tuple[str, ...] = ()) -> None: ...
    def delete_user(self, user: str) -> None: ...
    def tag(self, user: str, tags: tuple[str, ...]) -> None:
        """Replace the tags of an existing user and keep its password."""
        ...

    def permit(self, user: str, vhost: str, patterns: Patterns) -> None: ...
    def forbid(self, user: str, vhost: str) -> None: ...
    def make_vhost(self, vhost: str) -> None: ...
    def delete_vhost(self, vhost: str) -> None: ...


class StoreAccess(Protocol):
    """The object store's buckets, with any key or none."""

    name: str

    def attempt(self, key: S3Key | None, attempt: StoreAttempt, bucket: str, name: str) -> AccessAnswer:
        """The code is the HTTP status, the message S3's own error code."""
        ...

    def presigned(self, key: S3Key, method: str, bucket: str, name: str, expires_s: int) -> str:
        """A pre-signed URL; a negative ``expires_s`` gives one that expired that long ago. Sends no request."""
        ...

    def follow(self, method: str, url: str, body: bytes = b"") -> AccessAnswer: ...
    def policy(self, bucket: str) -> Mapping[str, Any]:
        """The bucket's policy document, empty when it has none."""
        ...

    def set_policy(self, bucket: str, document: Mapping[str, Any] | None) -> None: ...
    def make_bucket(self, bucket: str) -> None: ...
    def remove_bucket(self, bucket: str) -> None: ...
    def add_key(self, user: str, key: S3Key) -> None:
        """Give ``key`` the permissions of the service ``user``. Idempotent; may take a moment to apply."""
        ...

    def remove_key(self, access_key: str) -> None:
        """No error when there is no such key; may take a moment to apply."""
        ...


class CacheAccess(Protocol):
    """Redis' ACL users."""

    name: str

    def attempts(
        self, user: str | None, password: str | None, commands: Sequence[tuple[str, ...]]
    ) -> tuple[AccessAnswer, ...]:
        """Run each command over one connection; sends no AUTH when ``password`` is None.

        ``user`` None is the default user. A single answer if AUTH itself is refused.
        """
        ...

    def users(self) -> Mapping[str, CacheAcl]: ...
    def commands_without_keys(self, user: str) -> Mapping[str, bool]:
        """Each command without key arguments in the server's table, and whether ``user`` may run it (a dry run).

        Commands of modules are left out: each does its own filtering. Raises RigError when the server cannot answer.
        """
        ...

    def set_user(self, user: str, *rules: str) -> None:
        """``ACL SETUSER``: adds these rules to the user's existing ones."""
        ...

    def delete_user(self, user: str) -> None: ...
    def rules(self, user: str) -> tuple[str, ...]:
        """The rules that recreate the user, with its passwords as digests (``ACL LIST``)."""
        ...
