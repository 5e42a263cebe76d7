"""Saves all objects of a store, and restores them."""

from __future__ import annotations

import base64
from collections.abc import Iterator, Mapping
from io import BytesIO
from typing import Any

from minio import Minio
from minio.commonconfig import Tags
from minio.error import S3Error

from sim.servers.object_store import contents
from sim.servers.object_store.contents import Objects, StoredObject
from sim.servers.object_store.s3 import bulk

_NO_BUCKET = "NoSuchBucket"
_NO_UPLOAD = "NoSuchUpload"
_METADATA = ("x-amz-meta-", "cache-control", "content-disposition", "content-encoding", "content-language")


def read(client: Minio) -> Objects:
    """Every object with its body."""
    found: dict[str, dict[str, StoredObject]] = {}
    for bucket, keys in contents.listed(_versions(client)).items():
        found[bucket] = {key: _stored(client, bucket, key, tags[0]) for key, tags in keys.items() if tags[0]}
    return found


def differences(client: Minio, fresh: Objects) -> tuple[str, ...]:
    """``bucket/key`` of everything that differs from ``fresh``."""
    found = _versions(client)
    return (
        *(f"{bucket}/{key}" for bucket, key in _changed(client, fresh, found)),
        *(f"unfinished upload of {bucket}/{one.object_name}" for bucket in found for one in _uploads(client, bucket)),
    )


def restore(client: Minio, fresh: Objects) -> tuple[int, int]:
    """Restore every bucket's objects, with one version each: (versions deleted, objects uploaded).

    Unfinished multipart uploads are aborted, and the tags of buckets deleted: the set-up gives them none.
    A missing bucket is not recreated here, because its life-cycle rules and policies are not saved with the objects.
    """
    removed = returned = 0
    found = _versions(client)
    for bucket in found:
        removed += _abort_uploads(client, bucket)
        if bucket in fresh and client.get_bucket_tags(bucket):
            client.delete_bucket_tags(bucket)
    wrong = _changed(client, fresh, found)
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
                _upload(client, bucket, key, kept)
                returned += 1
    return removed, returned


def _changed(client: Minio, fresh: Objects, found: Mapping[str, list[Any]]) -> list[tuple[str, str]]:
    """As :func:`contents.differences`, and the objects whose tags were changed, which makes no new version."""
    wrong = contents.differences(fresh, contents.listed(found))
    same = {(bucket, key) for bucket in {*fresh} & {*found} for key in fresh[bucket]} - {*wrong}
    recorded = ((bucket, key, fresh[bucket][key].tags) for bucket, key in sorted(same))
    return [*wrong, *((b, key) for b, key, tags in recorded if tags is not None and tags != _tags(client, b, key))]


def _upload(client: Minio, bucket: str, key: str, kept: StoredObject) -> None:
    body, tags = kept.content, Tags.new_object_tags()
    tags.update(kept.tags or {})
    metadata: Any = dict(kept.metadata)
    client.put_object(bucket, key, BytesIO(body), len(body), kept.content_type, metadata, tags=tags)


def _uploads(client: Minio, bucket: str) -> Iterator[Any]:
    """The first 1000 unfinished uploads. MinIO lists only those begun since its last start."""
    try:
        yield from client._list_multipart_uploads(bucket).uploads  # noqa: SLF001 - the driver has no public call
    except S3Error as error:
        if error.code != _NO_BUCKET:
            raise


def _abort_uploads(client: Minio, bucket: str) -> int:
    found = list(_uploads(client, bucket))
    for one in found:
        try:
            client._abort_multipart_upload(bucket, one.object_name, one.upload_id)  # noqa: SLF001 - as above
        except S3Error as error:
            if error.code != _NO_UPLOAD:
                raise
    return len(found)


def _tags(client: Minio, bucket: str, key: str) -> dict[str, str]:
    return dict(client.get_object_tags(bucket, key) or {})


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
        metadata = {name: value for name, value in answer.headers.items() if name.lower().startswith(_METADATA)}
        return StoredObject(tag, base64.b64encode(answer.read()).decode(), kind, metadata, _tags(client, bucket, key))
    finally:
        answer.close()
        answer.release_conn()
