"""A client for the S3 endpoint: signed requests use the minio library, unsigned ones plain HTTP."""

from __future__ import annotations

import json
import math
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from io import BytesIO
from typing import Any, BinaryIO, cast

from minio import Minio, MinioAdmin
from minio.commonconfig import ENABLED, Filter
from minio.credentials.providers import StaticProvider
from minio.error import S3Error
from minio.lifecycleconfig import Expiration, LifecycleConfig, NoncurrentVersionExpiration, Rule
from minio.versioningconfig import VersioningConfig

from sim.errors import Refused, Unreachable
from sim.servers.endpoint import Endpoint
from sim.servers.object_store import restoring
from sim.servers.object_store.contents import Objects
from sim.servers.object_store.ledger_store import ObjectLedgerStore
from sim.servers.object_store.policies import EXPIRY_RULE
from sim.servers.object_store.s3 import bulk
from sim.servers.object_store.s3.s3_connection import (
    READ_TIMEOUT_S,
    REGION,
    connection_pool,
    list_buckets,
    mapped_errors,
    s3_client,
)
from sim.servers.object_store.s3.s3_error import s3_error_code
from sim.servers.protocol import ObjectAnswer
from sim.servers.web import HttpAnswer, http_get, http_request

_ADMINISTRATION_S = 60.0
"""A new user costs a second of CPU time, which is five under the documented limit on an idle machine."""
_NO_POLICY = "NoSuchBucketPolicy"
_ALREADY_THERE = frozenset({"BucketAlreadyOwnedByYou", "BucketAlreadyExists"})


class S3Server:
    """``console`` is None where the server has no console port; :meth:`console` then raises Unreachable."""

    def __init__(
        self,
        name: str,
        endpoint: Callable[[], Endpoint],
        *,
        access_key: str,
        secret_key: str,
        console: Callable[[], Endpoint] | None = None,
        timeout_s: float = READ_TIMEOUT_S,
    ) -> None:
        self.name = name
        self._timeout_s = timeout_s
        self._endpoint = endpoint
        self._console = console
        self._access_key = access_key
        self._secret_key = secret_key

    def buckets(self) -> tuple[str, ...]:
        return list_buckets(self.name, self._endpoint(), self._access_key, self._secret_key)

    def put(self, bucket: str, key: str, body: bytes, *, storage_class: str = "") -> ObjectAnswer:
        def put(client: Minio) -> ObjectAnswer:
            headers: Any = {"x-amz-storage-class": storage_class} if storage_class else None
            done = client.put_object(bucket, key, BytesIO(body), len(body), metadata=headers)
            return ObjectAnswer(200, version_id=done.version_id or "")

        return self._ask(put)

    def get(self, bucket: str, key: str) -> ObjectAnswer:
        return self._ask(lambda client: _download(client, bucket, key))

    def delete(self, bucket: str, key: str, *, every_version: bool = False) -> ObjectAnswer:
        def delete(client: Minio) -> ObjectAnswer:
            if every_version:
                bulk.take_away(client, bucket, _versions(client, bucket, key))
            else:
                client.remove_object(bucket, key)
            return ObjectAnswer(204)

        return self._ask(delete)

    def put_parts(self, bucket: str, key: str, parts: Iterator[bytes], part_bytes: int) -> ObjectAnswer:
        """A multipart upload, each part sent when it is available; all but the last have ``part_bytes``."""

        def put(client: Minio) -> ObjectAnswer:
            stream = cast("BinaryIO", _Parts(parts))  # the client only calls read()
            done = client.put_object(bucket, key, stream, -1, part_size=part_bytes, num_parallel_uploads=1)
            return ObjectAnswer(200, version_id=done.version_id or "")

        return self._ask(put)

    def keys(self, bucket: str, prefix: str) -> tuple[str, ...]:
        with self._map_driver_errors() as client:
            return tuple(str(o.object_name) for o in client.list_objects(bucket, prefix=prefix, recursive=True))

    def bodies(self, bucket: str, prefix: str) -> Iterator[tuple[str, bytes]]:
        """(key, body) of every object under ``prefix``; an empty body where the store refuses to return it."""
        with self._map_driver_errors() as client:
            yield from bulk.bodies(client, bucket, prefix)

    def clear(self, bucket: str, prefix: str) -> int:
        """Delete every object under ``prefix``, with all versions and delete markers; returns how many there were."""
        with self._map_driver_errors() as client:
            found = client.list_objects(bucket, prefix=prefix, recursive=True, include_version=True)
            return bulk.take_away(client, bucket, found)

    def contents(self, max_bytes: float = math.inf) -> Objects:
        """Every object, with their bodies as long as those fit into ``max_bytes``."""
        with self._map_driver_errors() as client:
            return restoring.read(client, max_bytes)

    def differences(self, fresh: Objects) -> tuple[str, ...]:
        """``bucket/key`` of everything that differs from ``fresh``."""
        with self._map_driver_errors() as client:
            return restoring.differences(client, fresh)

    def restore(self, fresh: Objects) -> tuple[int, int]:
        """Restore every bucket's objects: (versions deleted, versions uploaded)."""
        with self._map_driver_errors() as client:
            return restoring.restore(client, fresh)

    def ledger_store(self, bucket: str, prefix: str) -> ObjectLedgerStore:
        return ObjectLedgerStore(self, bucket, prefix)

    def versions(self, bucket: str, key: str) -> tuple[str, ...]:
        """Version ids, newest first, delete markers left out."""
        with self._map_driver_errors() as client:
            return tuple(str(v.version_id) for v in _versions(client, bucket, key) if not v.is_delete_marker)

    def versioning(self, bucket: str) -> bool:
        with self._map_driver_errors() as client:
            return bool(client.get_bucket_versioning(bucket).status == ENABLED)

    def lifecycle(self, bucket: str) -> Mapping[str, int]:
        """Enabled rules only."""
        with self._map_driver_errors() as client:
            configuration = client.get_bucket_lifecycle(bucket)
        found: dict[str, int] = {}
        for rule in configuration.rules if configuration else ():
            if rule.status == ENABLED and rule.noncurrent_version_expiration:
                found[str(rule.rule_id)] = int(rule.noncurrent_version_expiration.noncurrent_days or 0)
            elif rule.status == ENABLED and rule.expiration:
                found[str(rule.rule_id)] = int(rule.expiration.days or 0)
        return found

    def policy(self, bucket: str) -> str:
        """The bucket policy's JSON, empty when it has none."""
        with self._map_driver_errors() as client:
            try:
                return str(client.get_bucket_policy(bucket))
            except S3Error as error:
                if error.code == _NO_POLICY:
                    return ""
                raise

    def anonymous_get(self, bucket: str, key: str) -> ObjectAnswer:
        return _object_answer(http_get(self._endpoint(), f"/{bucket}/{key}"))

    def anonymous_put(self, bucket: str, key: str, body: bytes) -> ObjectAnswer:
        return _object_answer(http_request("PUT", f"http://{self._endpoint()}/{bucket}/{key}", body=body))

    def anonymous_list(self, bucket: str) -> ObjectAnswer:
        return _object_answer(http_get(self._endpoint(), f"/{bucket}", parameters={"list-type": "2"}))

    def presigned_get(self, bucket: str, key: str, expires_s: int, *, tampered: bool = False) -> ObjectAnswer:
        """GET through a pre-signed URL. A negative ``expires_s`` signs one that expired that long ago, without waiting.

        ``tampered`` uses that URL's signature to request another key.
        """
        lifetime_s = expires_s if expires_s > 0 else 60
        signed_at = None if expires_s > 0 else datetime.now(UTC) - timedelta(seconds=lifetime_s + max(1, -expires_s))
        with self._map_driver_errors() as client:
            url = client.get_presigned_url(
                "GET", bucket, key, expires=timedelta(seconds=lifetime_s), request_date=signed_at
            )
        if tampered:
            path, _, query = url.partition("?")
            url = f"{path}.tampered?{query}"
        return _object_answer(http_request("GET", url))

    def wrong_key_get(self, bucket: str, key: str) -> ObjectAnswer:
        """GET signed with this server's access key and a wrong secret key."""
        return self._ask(lambda client: _download(client, bucket, key), secret_key=self._secret_key[::-1] + "x")

    def console(self) -> ObjectAnswer:
        if self._console is None:
            raise Unreachable(f"{self.name} has no console port.")
        return _object_answer(http_get(self._console(), "/"))

    def make_bucket(self, bucket: str) -> None:
        """Create a bucket. Idempotent."""
        with self._map_driver_errors() as client:
            try:
                client.make_bucket(bucket)
            except S3Error as error:
                if error.code not in _ALREADY_THERE:
                    raise

    def remove_bucket(self, bucket: str) -> None:
        """Remove an empty bucket. Raises Refused for any other."""
        with self._map_driver_errors() as client:
            client.remove_bucket(bucket)

    def enable_versioning(self, bucket: str) -> None:
        with self._map_driver_errors() as client:
            client.set_bucket_versioning(bucket, VersioningConfig(ENABLED))

    def expire_noncurrent_versions(self, bucket: str, rule_id: str, days: int) -> None:
        expiration = NoncurrentVersionExpiration(noncurrent_days=days)
        self._set_rule(bucket, rule_id, noncurrent_version_expiration=expiration)

    def _set_rule(self, bucket: str, rule_id: str, **expiration: Any) -> None:
        rule = Rule(ENABLED, rule_filter=Filter(prefix=""), rule_id=rule_id, **expiration)
        with self._map_driver_errors() as client:
            client.set_bucket_lifecycle(bucket, LifecycleConfig([rule]))

    def make_private_bucket(self, bucket: str, expiry_days: int) -> None:
        self.make_bucket(bucket)
        self.set_policy(bucket, None)
        self._set_rule(bucket, EXPIRY_RULE, expiration=Expiration(days=expiry_days))

    def set_policy(self, bucket: str, document: Mapping[str, Any] | None) -> None:
        """None deletes the policy, which leaves the bucket accessible to its owner only."""
        with self._map_driver_errors() as client:
            if document is not None:
                client.set_bucket_policy(bucket, json.dumps(document))
                return
            try:
                client.delete_bucket_policy(bucket)
            except S3Error as error:
                if error.code != _NO_POLICY:
                    raise

    def administration(self) -> MinioAdmin:
        """A client of MinIO's own admin API, which no other S3 server has."""
        return MinioAdmin(
            endpoint=str(self._endpoint()),
            credentials=StaticProvider(self._access_key, self._secret_key),
            region=REGION,
            secure=False,
            http_client=connection_pool(_ADMINISTRATION_S),
        )

    def admit(self, user: str, secret_key: str, policy: Mapping[str, Any]) -> None:
        """Create a MinIO user with ``policy`` as its only permissions."""
        administration = self.administration()
        with mapped_errors(self.name):
            administration.policy_add(user, policy=dict(policy))
            # A new secret travels encrypted with Argon2, which costs a second of CPU time: half of a reset.
            if not self._accepts(user, secret_key):
                administration.user_add(user, secret_key)
            administration.policy_set(user, user=user)

    def _accepts(self, user: str, secret_key: str) -> bool:
        try:
            list_buckets(self.name, self._endpoint(), user, secret_key)
        except Refused:
            return False
        return True

    def _ask(self, work: Callable[[Minio], ObjectAnswer], *, secret_key: str | None = None) -> ObjectAnswer:
        """The result of ``work``; a refusal is returned as an answer too."""
        client = s3_client(self._endpoint(), self._access_key, secret_key or self._secret_key, self._timeout_s)
        try:
            with mapped_errors(self.name):
                return work(client)
        except Refused as refusal:
            error = refusal.__cause__
            status = error.response.status if isinstance(error, S3Error) else 0
            return ObjectAnswer(int(status), refusal.code, refusal.evidence.encode())

    @contextmanager
    def _map_driver_errors(self) -> Iterator[Minio]:
        with mapped_errors(self.name):
            yield s3_client(self._endpoint(), self._access_key, self._secret_key, self._timeout_s)


class _Parts:
    """A readable stream over parts: one read never crosses the end of a part."""

    def __init__(self, parts: Iterator[bytes]) -> None:
        self._parts = parts
        self._rest = b""

    def read(self, size: int) -> bytes:
        """Up to ``size`` bytes; empty at the end of the stream."""
        if not self._rest:
            self._rest = next(self._parts, b"")
        taken, self._rest = self._rest[:size], self._rest[size:]
        return taken


def _download(client: Minio, bucket: str, key: str) -> ObjectAnswer:
    answer = client.get_object(bucket, key)
    try:
        return ObjectAnswer(answer.status, "", answer.read(), answer.headers.get("x-amz-version-id", ""))
    finally:
        answer.close()
        answer.release_conn()


def _versions(client: Minio, bucket: str, key: str) -> tuple[Any, ...]:
    found = client.list_objects(bucket, prefix=key, include_version=True)
    return tuple(o for o in found if o.object_name == key)


def _object_answer(answer: HttpAnswer) -> ObjectAnswer:
    refused = not 200 <= answer.status < 300
    return ObjectAnswer(
        answer.status,
        s3_error_code(answer.body) if refused else "",
        answer.body,
        answer.headers.get("x-amz-version-id", ""),
    )
