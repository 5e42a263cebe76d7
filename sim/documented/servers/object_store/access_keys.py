"""Adds and removes access keys. S3 has no request for that, so each server has its own way."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any, Protocol

from minio import MinioAdmin

from sim.documented.servers.object_store.plan import S3_CONFIG
from sim.errors import Refused, RigError
from sim.servers.endpoint import Exec
from sim.servers.object_store.permission_probes import S3Key
from sim.servers.object_store.s3.s3_connection import mapped_errors

# The content comes by the environment, because a command line shows in the node's process list.
_RELOAD = f'printf %s "$CONTENT" > {S3_CONFIG}.new && mv -f {S3_CONFIG}.new {S3_CONFIG} && kill -HUP 1'


class AccessKeys(Protocol):
    """As the methods of these names in :class:`sim.servers.protocols.access_protocol.StoreAccess`."""

    def add_key(self, user: str, key: S3Key) -> None: ...
    def remove_key(self, access_key: str) -> None: ...


class MinioKeys:
    """In MinIO an access key is a user; the policy that is named after the service is attached to it."""

    def __init__(self, name: str, administration: Callable[[], MinioAdmin]) -> None:
        self._name = name
        self._administration = administration

    def add_key(self, user: str, key: S3Key) -> None:
        with mapped_errors(self._name):
            self._administration().user_add(key.access, key.secret)
            self._administration().policy_set(user, user=key.access)

    def remove_key(self, access_key: str) -> None:
        with mapped_errors(self._name):
            if access_key in json.loads(self._administration().user_list()):
                self._administration().user_remove(access_key)


class SeaweedKeys:
    """SeaweedFS lists each identity's keys in a file, which it reads again on SIGHUP."""

    def __init__(self, name: str, execute: Exec) -> None:
        self._name = name
        self._execute = execute

    def add_key(self, user: str, key: S3Key) -> None:
        identities = self._identities_without(key.access)
        owner = next((identity for identity in identities if identity["name"] == user), None)
        if owner is None:
            raise Refused(f"{self._name} has no identity {user}.", "NoSuchEntity")
        owner["credentials"].append({"accessKey": key.access, "secretKey": key.secret})
        self._reload(identities)

    def remove_key(self, access_key: str) -> None:
        self._reload(self._identities_without(access_key))

    def _identities_without(self, access_key: str) -> list[dict[str, Any]]:
        return [
            {**identity, "credentials": [key for key in identity["credentials"] if key["accessKey"] != access_key]}
            for identity in json.loads(self._run(f"cat {S3_CONFIG}"))["identities"]
        ]

    def _reload(self, identities: list[dict[str, Any]]) -> None:
        settings = json.loads(self._run(f"cat {S3_CONFIG}")) | {"identities": identities}
        self._run(_RELOAD, CONTENT=json.dumps(settings, indent=1) + "\n")

    def _run(self, script: str, **environment: str) -> str:
        code, output = self._execute(self._name, ("sh", "-c", script), environment)
        if code:
            raise RigError(f"{self._name}: the keys in {S3_CONFIG} cannot be changed.", evidence=output[-300:])
        return output
