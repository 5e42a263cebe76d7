"""Mutants that extend bucket policies."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from sim.documented.topology.plan.access import bucket_users
from sim.scenario import ScenarioContext
from sim.servers.object_store.policies import allowing
from sim.topology.model import Bucket

from . import object_store
from .mutant import Mutant, Probes

_ANYBODY = "*"
_READ, _LIST = "s3:GetObject", "s3:ListBucket"
_ACTIONS = (_READ, _LIST, "s3:PutObject", "s3:DeleteObject", "s3:GetBucketPolicy", "s3:PutBucketPolicy", "s3:*")


def mutants(context: ScenarioContext) -> Iterator[Mutant]:
    for bucket in context.topology.object_store.buckets:
        for action in _ACTIONS:
            if not (action == _READ and bucket.policy == "public-read"):
                yield _opened(context, bucket, _ANYBODY, "anybody", action)
        for user in bucket_users(context.topology):
            if user.bucket != bucket.name:
                # Any account number, because S3 servers use different ones for themselves.
                yield _opened(context, bucket, f"arn:aws:iam::*:user/{user.name}", user.name, "s3:PutObject")


def _opened(context: ScenarioContext, bucket: Bucket, principal: str, who: str, action: str) -> Mutant:
    """Add a statement to the bucket's policy; those that it has remain.

    S3 servers differ in which statements they apply to which users. So the check reads the policy itself, and tries
    requests only where all servers apply it (anonymous reading and listing).
    """
    access = context.servers.store_access()
    before = dict(access.policy(bucket.name)) or None
    statements = [*(before or {}).get("Statement", ()), *allowing([principal], [action], bucket.name)["Statement"]]
    probes: Probes = {"isolation/buckets-policies": partial(object_store.policies, buckets=(bucket.name,))}
    if principal == _ANYBODY and action in {_READ, _LIST}:
        probes = {"isolation/buckets-anonymous": partial(object_store.anonymous, buckets=(bucket,))}
    return Mutant(
        f"bucket {bucket.name}: {who} may {action}",
        "open a bucket to anybody" if principal == _ANYBODY else "open a bucket to another service",
        access.name,
        partial(access.set_policy, bucket.name, {"Version": "2012-10-17", "Statement": statements}),
        partial(access.set_policy, bucket.name, before),
        probes,
    )
