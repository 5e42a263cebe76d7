"""Signs S3 requests and URLs without sending them."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from datetime import UTC, datetime
from urllib.parse import urlsplit

from minio.credentials.credentials import Credentials
from minio.signer import presign_v4, sign_v4_s3

from sim.servers.object_store.s3.s3_connection import REGION


def signed_headers(method: str, url: str, key: tuple[str, str], body: bytes) -> Mapping[str, str]:
    """The headers that sign one request with ``key`` (access key, secret key)."""
    now, digest, parts = datetime.now(UTC), hashlib.sha256(body).hexdigest(), urlsplit(url)
    headers: dict[str, str | list[str] | tuple[str]] = {
        "Host": parts.netloc,
        "x-amz-content-sha256": digest,
        "x-amz-date": now.strftime("%Y%m%dT%H%M%SZ"),
    }
    signed = sign_v4_s3(
        method=method,
        url=parts,
        region=REGION,
        headers=headers,
        credentials=Credentials(*key),
        content_sha256=digest,
        date=now,
    )
    return {name: str(value) for name, value in signed.items()}


def signed_url(method: str, url: str, key: tuple[str, str], signed_at: datetime, lifetime_s: int) -> str:
    """A pre-signed URL, as of ``signed_at``. Sends no request."""
    signed = presign_v4(
        method=method,
        url=urlsplit(url),
        region=REGION,
        credentials=Credentials(*key),
        date=signed_at,
        expires=lifetime_s,
    )
    return str(signed.geturl())
