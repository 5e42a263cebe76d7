"""Expected permissions on each bucket, for anonymous clients and each service's key (sections 7 and 10)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sim.documented.checks.facts import exactly
from sim.documented.topology.plan.access import bucket_users
from sim.scenario import Evidence
from sim.servers.object_store.permission_probes import (
    OBJECTS,
    PERMISSION_PROBES,
    READ,
    WRITE_ACL,
    WRITE_POLICY,
    StoreAttempt,
)
from sim.servers.object_store.policies import allowances, public_read
from sim.topology.model import Bucket, Topology

from .access import Access, AccessQuestion

NOBODY = "nobody"
READ_URL, WRITE_URL = "read by URL", "write by URL"
AS_SIGNED = "as signed"
ALTERED = (
    "for another object",
    "for another bucket",
    "by another method",
    "for a longer time",
    "in another's name",
    "with another signature",
    "without its signature",
    "after its time",
    "for a foreign bucket",
)
"""How a pre-signed URL is altered; for the last one, a key signs for a bucket on which it has no rights."""


def expected_anonymous(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    """Anonymous clients may read an object of a public bucket by its name, and nothing else."""
    store = evidence.topology.object_store
    return {
        AccessQuestion(NOBODY, operation.name, bucket.name, store.name): (
            Access.LET_IN if operation is READ and bucket.policy == "public-read" else Access.REFUSED
        )
        for bucket in store.buckets
        for operation in PERMISSION_PROBES
    }


def operations_on(bucket: Bucket, own: str) -> tuple[StoreAttempt, ...]:
    """What to try with a key: everything on other buckets; on its own, only what is clearly allowed or forbidden.

    Whether a key may read its own bucket's policy or tags is harmless, and stores differ there.
    """
    return PERMISSION_PROBES if bucket.name != own else (*OBJECTS, WRITE_POLICY, WRITE_ACL)


def expected_keys(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    store = evidence.topology.object_store
    return {
        AccessQuestion(user.name, operation.name, bucket.name, store.name): _with_key(bucket, user.bucket, operation)
        for user in bucket_users(evidence.topology)
        for bucket in store.buckets
        for operation in operations_on(bucket, user.bucket)
    }


def foreign_public_reads(evidence: Evidence) -> list[AccessQuestion]:
    """MinIO applies a bucket's public policy to anonymous clients alone, and refuses a key that has no such right."""
    store = evidence.topology.object_store
    return [
        AccessQuestion(user.name, READ.name, bucket.name, store.name)
        for user in bucket_users(evidence.topology)
        for bucket in store.buckets
        if bucket.name != user.bucket and bucket.policy == "public-read"
    ]


def _with_key(bucket: Bucket, own: str, operation: StoreAttempt) -> Access:
    if bucket.name == own:
        return Access.LET_IN if operation in OBJECTS else Access.REFUSED
    return Access.LET_IN if operation is READ and bucket.policy == "public-read" else Access.REFUSED


def readable_by_url_alone(topology: Topology, bucket: str) -> bool:
    """Whether the URL's signature decides about reading: only where anonymous clients may not read anyway."""
    return next(b for b in topology.object_store.buckets if b.name == bucket).policy == "private"


def expected_urls(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    topology = evidence.topology
    return {
        AccessQuestion(user.name, f"{action} {how}", user.bucket, topology.object_store.name): (
            Access.LET_IN if how == AS_SIGNED else Access.REFUSED
        )
        for user in bucket_users(topology)
        for action in (WRITE_URL, *([READ_URL] if readable_by_url_alone(topology, user.bucket) else []))
        for how in (AS_SIGNED, *ALTERED)
        if not (action == READ_URL and how in {"for a foreign bucket", "for another bucket"})
    }


def expected_policies(evidence: Evidence) -> Mapping[str, Any]:
    """Bucket → what its policy allows, as sorted (principal, action, resource)."""
    return {
        bucket.name: as_rows(public_read(bucket.name)) if bucket.policy == "public-read" else []
        for bucket in evidence.topology.object_store.buckets
    }


def as_rows(document: Mapping[str, Any]) -> list[str]:
    return sorted(f"{who} may {action} {resource}" for who, action, resource in allowances(document))


def policies_problem(observed: Any, documented: Any) -> str:
    return exactly("its policy's permissions")(observed, documented)
