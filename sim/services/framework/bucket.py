"""The service's own bucket over S3, path-style. Creating URLs needs no network, so it works while the store is down."""

from __future__ import annotations

from collections.abc import Callable
from datetime import timedelta
from io import BytesIO
from random import Random
from typing import Final, TypeVar
from urllib.parse import quote, urlsplit

import urllib3
from minio import Minio
from minio.error import MinioException, S3Error
from urllib3.exceptions import HTTPError

from sim.services.contract.problem import Problem, not_found, unavailable
from sim.services.framework.broker.link import Log
from sim.services.framework.dependency import Dependency
from sim.services.framework.settings import BucketSettings
from sim.services.framework.telemetry.span_conventions import s3_call
from sim.services.framework.telemetry.spans import SpanKind, operation

_CONNECT_TIMEOUT_S: Final = 1.0
_READ_TIMEOUT_S: Final = 3.0
_ABSENT: Final = frozenset({"NoSuchKey", "NoSuchObject", "ResourceNotFound"})
_Value = TypeVar("_Value")


class S3Bucket:
    """Implements Bucket (see ``service.py``)."""

    def __init__(self, settings: BucketSettings, *, connections: int, log: Log, random: Random) -> None:
        self.name = settings.name
        self._public_url = settings.public_url
        self._host = urlsplit(settings.endpoint).hostname or ""
        pool = urllib3.PoolManager(
            maxsize=connections,
            timeout=urllib3.Timeout(connect=_CONNECT_TIMEOUT_S, read=_READ_TIMEOUT_S),
            retries=urllib3.Retry(total=1, backoff_factor=0.05, status_forcelist=()),
        )
        self._client = _client(settings.endpoint, settings, pool)
        # The host is part of what is signed.
        self._signer = _client(settings.public_url, settings, pool)
        self.dependency = Dependency("bucket", self._try_it, required=False, log=log, random=random)

    def put(self, key: str, body: bytes, content_type: str) -> None:
        self._do(
            "PutObject",
            lambda: self._client.put_object(self.name, key, BytesIO(body), len(body), content_type=content_type),
        )

    def get(self, key: str) -> bytes:
        """Raises Problem 404 when there is no such object."""
        return self._do("GetObject", lambda: self._get(key))

    def size_bytes(self, key: str) -> int | None:
        try:
            return self._do("HeadObject", lambda: self._client.stat_object(self.name, key).size)
        except Problem as problem:
            if problem.status == 404:
                return None
            raise

    def delete(self, key: str) -> None:
        self._do("DeleteObject", lambda: self._client.remove_object(self.name, key))

    def public_url(self, key: str) -> str:
        return f"{self._public_url}/{self.name}/{quote(key)}"

    def presigned_put(self, key: str, expires_s: int) -> str:
        return self._signer.presigned_put_object(self.name, key, expires=timedelta(seconds=expires_s))

    def presigned_get(self, key: str, expires_s: int) -> str:
        return self._signer.presigned_get_object(self.name, key, expires=timedelta(seconds=expires_s))

    def _get(self, key: str) -> bytes:
        response = self._client.get_object(self.name, key)
        try:
            return bytes(response.read())
        finally:
            response.close()
            response.release_conn()

    def _do(self, method: str, call: Callable[[], _Value]) -> _Value:
        if not self.dependency.up:
            raise unavailable("The object store")
        try:
            with operation(SpanKind.CLIENT, s3_call, method, self.name, self._host):
                value = call()
        except S3Error as error:
            if error.code in _ABSENT:
                raise not_found("The object") from error
            self.dependency.suspect()
            raise unavailable("The object store") from error
        except (MinioException, HTTPError, OSError, ValueError) as error:
            self.dependency.suspect()
            raise unavailable("The object store") from error
        self.dependency.proved()
        return value

    def _try_it(self) -> None:
        if not self._client.bucket_exists(self.name):
            raise LookupError(f"there is no bucket {self.name}")


def _client(url: str, settings: BucketSettings, pool: urllib3.PoolManager) -> Minio:
    address = urlsplit(url)
    client = Minio(
        address.netloc,
        access_key=settings.access_key,
        secret_key=settings.secret_key,
        secure=address.scheme == "https",
        region=settings.region,
        http_client=pool,
    )
    client.disable_virtual_style_endpoint()  # type: ignore[no-untyped-call] # path-style
    return client
