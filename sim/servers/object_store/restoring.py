"""Saves all objects of a store, and restores them."""

from __future__ import annotations

import base64
from collections.abc import Mapping
from io import BytesIO
from typing import Any

from minio import Minio
from minio.error import S3Error

from sim.servers.object_store import bulk, contents
from sim.servers.object_store.contents import Objects, StoredObject

_NO_BUCKET = "NoSuchBucket"


def read(client: Minio) -> Objects:
    """Every object with its body."""
    found: dict[str, dict[str, StoredObject]] = {}
    for bucket, keys in contents.listed(_versions(client)).items():
        found[bucket] = {key: _stored(client, bucket, key, tags[0]) for key, tags in keys.items() if tags[0]}
    return found


def differences(client: Minio, fresh: Objects) -> tuple[str, ...]:
    """``bucket/key`` of everything that differs from ``fresh``."""
    return tuple(f"{b}/{key}" for b, key in contents.differences(fresh, contents.listed(_versions(client))))


def restore(client: Minio, fresh: Objects) -> tuple[int, int]:
    """Restore every bucket's objects, with one version each: (versions deleted, objects uploaded).

    A missing bucket is not recreated here, because its life-cycle rules and policies are not saved with the objects.
    """
    removed = returned = 0
    found = _versions(client)
    wrong = contents.differences(fresh, contents.listed(found))
    for bucket in sorted({bucket for bucket, _ in wrong} & {*found}):
        keys = {key for where, key in wrong if where == bucket}
        is_new = "" in keys
        gone = [one for one in found[bucket] if is_new or str(one.object_name) in keys]
        removed += bulk.take_away(client, bucket, gone)
        if is_new:
            client.remove_bucket(bucket)
            continue
        for key, kept in fresh[bucket].items():
            if key in keys:
                body = kept.content
                client.put_object(bucket, key, BytesIO(body), len(body), content_type=kept.content_type)
                returned += 1
    return removed, returned


def _versions(client: Minio) -> Mapping[str, list[Any]]:
    """Bucket → every version and delete marker in it, as the client lists them."""
    found: dict[str, list[Any]] = {}
    for bucket in client.list_buckets():
        try:
            found[bucket.name] = list(client.list_objects(bucket.name, recursive=True, include_version=True))
        except S3Error as error:
            if error.code != _NO_BUCKET:  # the bucket may have been removed since it was listed
                raise
    return found


def _stored(client: Minio, bucket: str, key: str, tag: str) -> StoredObject:
    answer = client.get_object(bucket, key)
    try:
        kind = answer.headers.get("content-type", "application/octet-stream")
        return StoredObject(tag, base64.b64encode(answer.read()).decode(), kind)
    finally:
        answer.close()
        answer.release_conn()
