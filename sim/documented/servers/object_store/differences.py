"""How the planned object store differs from the documented MinIO after the documented setup Job."""

from __future__ import annotations

from sim.documented.topology.plan.access import bucket_users
from sim.documented.topology.plan.draft import Differences, PlanDraft


def declare_differences(draft: PlanDraft) -> None:
    store = draft.topology.object_store
    image = draft.images["object-store"]
    declare = draft.differences_of(store.name, store.section)
    if image.software == "minio":
        declare.departure(
            "its metrics need no token",
            "the document has Prometheus scrape them, but gives it no token",
            "MINIO_PROMETHEUS_AUTH_TYPE=public",
        )
    else:
        reason = image.reason or "no MinIO image is available (C7)"
        declare.departure(f"{image.software} {image.version} serves S3 in place of MinIO", reason, "*")
        declare.departure(f"no console on {store.console_port}", f"{image.software} has none")
    if store.replicas > 1:
        reason = "a distributed store is planned in the document, not described"
        declare.departure(f"one server instead of {store.replicas}", reason)
    declare.correction(
        "C8",
        "the administrator's name and password are generated",
        "the setup Job has them in plain text",
        "MINIO_ROOT_USER",
        "MINIO_ROOT_PASSWORD",
    )
    if store.buckets:
        _declare_buckets(draft, declare)


def _declare_buckets(draft: PlanDraft, declare: Differences) -> None:
    buckets = draft.topology.object_store.buckets
    allowed = {"public-read": "s3:GetObject", "private": ""}
    settings = [f"anonymous {bucket.name}={allowed[bucket.policy]}" for bucket in buckets]
    if any(bucket.policy == "private" for bucket in buckets):
        what = "anonymous clients cannot read a private bucket, or list any bucket"
        declare.correction("C3", what, "the setup Job allows both on every bucket", *settings)
    else:
        declare.departure("anonymous clients cannot list any bucket", "the setup Job allows that", *settings)
    declare.departure(
        "buckets have the topology's versioning and lifecycle rules",
        "the document promises both, but its setup Job sets neither",
        *(f"versioning {bucket.name}" for bucket in buckets),
        *(f"lifecycle {bucket.name}" for bucket in buckets),
    )
    declare.departure(
        "each service has a key that is limited to its own bucket",
        "the document has only the administrator's",
        *(f"user {user.name}" for user in bucket_users(draft.topology)),
    )
