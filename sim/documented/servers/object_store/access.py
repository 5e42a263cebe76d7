"""Requests to the object store's buckets with any key or none: plain HTTP, signed here, without extra requests.

A client library would look up a bucket's region or retry under another name, and a refusal could then belong to that
request instead of the tested one.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from datetime import UTC, datetime, timedelta
from typing import Any
from urllib.parse import quote

from sim.documented.servers.object_store.access_keys import AccessKeys
from sim.errors import Refused
from sim.servers.answers import AccessAnswer
from sim.servers.endpoint import Endpoint
from sim.servers.object_store.client import S3Server
from sim.servers.object_store.permission_probes import S3Key, StoreAttempt
from sim.servers.object_store.s3.s3_error import s3_error_code
from sim.servers.object_store.s3.signing import signed_headers, signed_url
from sim.servers.web import HttpAnswer, http_request


class S3Access:
    """Implements :class:`.StoreAccess`. ``owner`` is the client that administers the buckets."""

    def __init__(self, endpoint: Callable[[], Endpoint], owner: S3Server, keys: AccessKeys) -> None:
        self.name = owner.name
        self._endpoint = endpoint
        self._owner = owner
        self._keys = keys

    def attempt(self, key: S3Key | None, attempt: StoreAttempt, bucket: str, name: str) -> AccessAnswer:
        path = f"/{bucket}/{quote(name)}" if attempt.object else f"/{bucket}"
        query = "&".join(part if "=" in part else f"{part}=" for part in sorted(attempt.query.split("&"))) or ""
        url = f"http://{self._endpoint()}{path}" + (f"?{query}" if attempt.query else "")
        headers = signed_headers(attempt.method, url, (key.access, key.secret), attempt.body) if key else {}
        return _answer(http_request(attempt.method, url, headers=headers, body=attempt.body or None))

    def presigned(self, key: S3Key, method: str, bucket: str, name: str, expires_s: int) -> str:
        lifetime_s = abs(expires_s)
        signed_at = datetime.now(UTC) - (timedelta(seconds=2 * lifetime_s) if expires_s < 0 else timedelta())
        url = f"http://{self._endpoint()}/{bucket}/{quote(name)}"
        return signed_url(method, url, (key.access, key.secret), signed_at, lifetime_s)

    def follow(self, method: str, url: str, body: bytes = b"") -> AccessAnswer:
        return _answer(http_request(method, url, body=body or None))

    def policy(self, bucket: str) -> Mapping[str, Any]:
        text = self._owner.policy(bucket)
        try:
            document = json.loads(text or "{}")
        except ValueError as error:
            raise Refused(f"{self.name} gave a policy of {bucket} that is not JSON.", "200", evidence=text) from error
        return dict(document)

    def set_policy(self, bucket: str, document: Mapping[str, Any] | None) -> None:
        self._owner.set_policy(bucket, document)

    def make_bucket(self, bucket: str) -> None:
        self._owner.make_bucket(bucket)

    def remove_bucket(self, bucket: str) -> None:
        try:
            self._owner.remove_bucket(bucket)
        except Refused as refusal:
            if refusal.code != "NoSuchBucket":  # an undo may run twice, or after a creation that failed
                raise

    def add_key(self, user: str, key: S3Key) -> None:
        self._keys.add_key(user, key)

    def remove_key(self, access_key: str) -> None:
        self._keys.remove_key(access_key)


def _answer(answer: HttpAnswer) -> AccessAnswer:
    accepted = 200 <= answer.status < 300
    return AccessAnswer(accepted, str(answer.status), "" if accepted else s3_error_code(answer.body))
