"""``python -m sim.services.framework.bucket_setup FILE``: creates the object store's buckets and users, then exits.

FILE is JSON: the store's endpoint, the administrator's key, and the buckets and users to create. Idempotent: a second
run reverts manual changes.
"""

from __future__ import annotations

import json
import sys
import time
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlsplit

import urllib3
from minio import Minio, MinioAdmin
from minio.commonconfig import ENABLED, Filter
from minio.credentials.providers import StaticProvider
from minio.error import MinioException, S3Error
from minio.lifecycleconfig import LifecycleConfig, NoncurrentVersionExpiration, Rule
from minio.versioningconfig import VersioningConfig
from urllib3.exceptions import HTTPError

_REGION: Final = "us-east-1"
_DEADLINE_S: Final = 120.0
_PAUSE_S: Final = 1.0
_ALREADY_THERE: Final = frozenset({"BucketAlreadyOwnedByYou", "BucketAlreadyExists"})
_NO_POLICY: Final = "NoSuchBucketPolicy"


def main(arguments: list[str]) -> int:
    """Returns the exit code: 0 on success, 1 when the store did not answer in time, 2 for wrong arguments."""
    if len(arguments) != 1:
        sys.stderr.write("Usage: python -m sim.services.framework.bucket_setup FILE\n")
        return 2
    wanted = json.loads(Path(arguments[0]).read_text(encoding="utf-8"))
    ends_s = time.monotonic() + _DEADLINE_S
    while True:
        try:
            set_up(wanted)
        except (MinioException, HTTPError, OSError) as error:
            sys.stderr.write(f"{wanted['endpoint']}: {error}\n")
            if time.monotonic() > ends_s:
                return 1
            time.sleep(_PAUSE_S)
        else:
            sys.stdout.write(f"{len(wanted['buckets'])} buckets and {len(wanted['users'])} users are set up\n")
            return 0


def set_up(wanted: dict[str, Any]) -> None:
    """Create the buckets and users. Raises the errors of the store's client."""
    address = urlsplit(wanted["endpoint"])
    key = wanted["access_key"], wanted["secret_key"]
    pool = urllib3.PoolManager(timeout=urllib3.Timeout(connect=2.0, read=10.0), retries=False)
    client = Minio(address.netloc, *key, secure=address.scheme == "https", region=_REGION, http_client=pool)
    client.disable_virtual_style_endpoint()  # type: ignore[no-untyped-call] # path-style
    for bucket in wanted["buckets"]:
        _bucket(client, bucket)
    administration = MinioAdmin(
        endpoint=address.netloc,
        credentials=StaticProvider(*key),
        region=_REGION,
        secure=address.scheme == "https",
        http_client=pool,
    )
    for user in wanted["users"]:
        administration.policy_add(user["name"], policy=user["policy"])
        administration.user_add(user["name"], user["secret_key"])
        administration.policy_set(user["name"], user=user["name"])


def _bucket(client: Minio, bucket: dict[str, Any]) -> None:
    name = bucket["name"]
    try:
        client.make_bucket(name)
    except S3Error as error:
        if error.code not in _ALREADY_THERE:
            raise
    if bucket["versioning"]:
        client.set_bucket_versioning(name, VersioningConfig(ENABLED))
    expiration = NoncurrentVersionExpiration(noncurrent_days=bucket["noncurrent_expiry_days"])
    rule = Rule(
        ENABLED,
        rule_filter=Filter(prefix=""),
        rule_id=bucket["expiry_rule"],
        noncurrent_version_expiration=expiration,
    )
    client.set_bucket_lifecycle(name, LifecycleConfig([rule]))
    if bucket["policy"] is not None:
        client.set_bucket_policy(name, json.dumps(bucket["policy"]))
        return
    try:
        client.delete_bucket_policy(name)
    except S3Error as error:
        if error.code != _NO_POLICY:
            raise


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
