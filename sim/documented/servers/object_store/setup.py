"""The documented setup Job: creates buckets and sets versioning, life-cycle rules and policies from its table."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING

from sim.documented.topology.plan.access import BucketUser
from sim.servers.object_store.policies import NONCURRENT_RULE, own_bucket, public_read
from sim.topology.model import ObjectStore

if TYPE_CHECKING:
    from sim.servers.object_store.client import S3Server


def set_up_buckets(store: S3Server, documented: ObjectStore) -> None:
    """Idempotent: a second run changes nothing, and reverts manual changes."""
    for bucket in documented.buckets:
        store.make_bucket(bucket.name)
        if bucket.versioning:
            store.enable_versioning(bucket.name)
        store.expire_noncurrent_versions(bucket.name, NONCURRENT_RULE, bucket.noncurrent_expiry_days)
        store.set_policy(bucket.name, public_read(bucket.name) if bucket.policy == "public-read" else None)


def set_up_users(store: S3Server, users: Iterable[BucketUser], secret: Callable[[str], str]) -> None:
    """Create a key for each service with a bucket, valid for that bucket only. Idempotent."""
    for user in users:
        store.admit(user.name, secret(user.secret_key_secret), own_bucket(user.bucket))
