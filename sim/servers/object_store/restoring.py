"""Saves all objects of a store with their versions, and restores them. What has not changed is not touched."""

from __future__ import annotations

import base64
import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from io import BytesIO
from typing import Any

from minio import Minio
from minio.commonconfig import Tags
from minio.datatypes import Part
from minio.error import S3Error

from sim.errors import RigError
from sim.servers.object_store import contents
from sim.servers.object_store.contents import BUCKET, Objects, StoredObject, etag_of
from sim.servers.object_store.s3 import bulk

_NO_BUCKET = "NoSuchBucket"
_NO_UPLOAD = "NoSuchUpload"
_METADATA = ("x-amz-meta-", "cache-control", "content-disposition", "content-encoding", "content-language")


def read(client: Minio, max_bytes: float = math.inf) -> Objects:
    """Every version of every object, with their bodies as long as those fit into ``max_bytes``."""
    found: dict[str, dict[str, StoredObject]] = {}
    for bucket, listing in _versions(client).items():
        tags = _bucket_tags(client, bucket)
        found[bucket] = {BUCKET: StoredObject("", "", "", tags=tags)} if tags else {}
        for key, versions in _by_key(listing).items():
            size_bytes = sum(version.size or 0 for version in versions)
            fits = size_bytes <= max_bytes
            if fits:
                max_bytes -= size_bytes
            latest, *older = (_stored(client, bucket, version, with_body=fits) for version in versions)
            found[bucket][key] = replace(latest, older=tuple(older))
    return found


def differences(client: Minio, fresh: Objects) -> tuple[str, ...]:
    """``bucket/key`` of everything that differs from ``fresh``."""
    found = _versions(client)
    wrong = contents.differences(fresh, contents.listed(found))
    return (
        *(f"{bucket}/{key}" for bucket, key in (*wrong, *_retagged(client, fresh, wrong))),
        *(f"unfinished upload of {bucket}/{one.object_name}" for bucket in found for one in _uploads(client, bucket)),
    )


def restore(client: Minio, fresh: Objects) -> tuple[int, int]:
    """Restore every bucket's objects and tags, and abort unfinished uploads: (versions deleted, versions uploaded).

    A missing bucket is not recreated here, because its life-cycle rules and policies are not saved with the objects.
    Raises RigError for a version that is gone, if its body was not recorded.
    """
    found = _versions(client)
    removed = sum(_abort_uploads(client, bucket) for bucket in found)
    wrong = contents.differences(fresh, contents.listed(found))
    returned = 0
    for bucket in sorted({bucket for bucket, _ in wrong} & {*found}):
        if bucket not in fresh:
            removed += bulk.take_away(client, bucket, found[bucket])
            client.remove_bucket(bucket)
            continue
        present = _by_key(found[bucket])
        gone: list[Any] = []
        missing: list[tuple[str, StoredObject]] = []
        for key in (key for where, key in wrong if where == bucket):
            recorded = fresh[bucket][key].versions if key in fresh[bucket] else ()
            added, lost = _after_common_versions(present.get(key, ()), recorded)
            gone += added
            missing += ((key, version) for version in lost)
        if unrecorded := [key for key, version in missing if version.body is None]:
            raise RigError(f"{bucket}/{unrecorded[0]} has changed, and sim has no copy of it.")
        removed += bulk.take_away(client, bucket, gone)
        for key, version in missing:
            _upload(client, bucket, key, version)
        returned += len(missing)
    absent = [(bucket, key) for bucket, key in wrong if bucket not in found]
    for bucket, key in _retagged(client, fresh, absent):
        _set_tags(client, bucket, key, _recorded_tags(fresh, bucket, key) or {})
        returned += 1
    return removed, returned


def _after_common_versions(
    present: Sequence[Any], recorded: Sequence[StoredObject]
) -> tuple[list[Any], list[StoredObject]]:
    """Returns both, the oldest first, without the versions with which both begin."""
    added, lost = list(present), list(recorded)
    while added and lost and etag_of(added[-1]) == lost[-1].tag:
        del added[-1], lost[-1]
    return added[::-1], lost[::-1]


def _retagged(client: Minio, fresh: Objects, but: Sequence[tuple[str, str]]) -> list[tuple[str, str]]:
    """The buckets and objects whose tags have changed, which makes no new version."""
    skipped, changed = set(but), []
    for bucket in (bucket for bucket in sorted(fresh) if (bucket, BUCKET) not in skipped):
        for key in (key for key in sorted({BUCKET, *fresh[bucket]}) if (bucket, key) not in skipped):
            tags = _recorded_tags(fresh, bucket, key)
            if tags is not None and tags != (_tags(client, bucket, key) if key else _bucket_tags(client, bucket)):
                changed.append((bucket, key))
    return changed


def _recorded_tags(fresh: Objects, bucket: str, key: str) -> Mapping[str, str] | None:
    return fresh[bucket][key].tags if key in fresh[bucket] else {}


def _set_tags(client: Minio, bucket: str, key: str, wanted: Mapping[str, str]) -> None:
    tags = Tags(for_object=bool(key))
    tags.update(wanted)
    if key and tags:
        client.set_object_tags(bucket, key, tags)
    elif key:
        client.delete_object_tags(bucket, key)
    elif tags:
        client.set_bucket_tags(bucket, tags)
    else:
        client.delete_bucket_tags(bucket)


def _upload(client: Minio, bucket: str, key: str, version: StoredObject) -> None:
    if not version.tag:
        client.remove_object(bucket, key)  # which leaves a delete marker
        return
    body = BytesIO(version.content)
    headers: Any = {**version.metadata, "Content-Type": version.content_type}
    # The driver's public call would choose the sizes of the parts itself.
    if version.part_sizes_bytes:
        upload, parts = client._create_multipart_upload(bucket, key, headers), []  # noqa: SLF001
        for number, size_bytes in enumerate(version.part_sizes_bytes, start=1):
            etag = client._upload_part(bucket, key, body.read(size_bytes), None, upload, number)  # noqa: SLF001
            parts.append(Part(number, etag))
        client._complete_multipart_upload(bucket, key, upload, parts)  # noqa: SLF001
    else:
        client._put_object(bucket, key, body.read(), headers)  # noqa: SLF001
    if version.tags:
        _set_tags(client, bucket, key, version.tags)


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


def _tags(client: Minio, bucket: str, key: str, version_id: str | None = None) -> dict[str, str]:
    return dict(client.get_object_tags(bucket, key, version_id) or {})


def _bucket_tags(client: Minio, bucket: str) -> dict[str, str]:
    return dict(client.get_bucket_tags(bucket) or {})


def _versions(client: Minio) -> Mapping[str, list[Any]]:
    """Bucket → every version and delete marker in it, the newest first. The client lists the markers last."""
    found: dict[str, list[Any]] = {}
    for bucket in client.list_buckets():
        try:
            listing = client.list_objects(bucket.name, recursive=True, include_version=True)
            found[bucket.name] = sorted(listing, key=_age, reverse=True)
        except S3Error as error:
            if error.code != _NO_BUCKET:  # the bucket may have been removed since it was listed
                raise
    return found


def _age(version: Any) -> tuple[bool, Any]:
    return str(version.is_latest).lower() == "true", version.last_modified


def _by_key(listing: Sequence[Any]) -> dict[str, list[Any]]:
    versions = defaultdict(list)
    for version in listing:
        versions[str(version.object_name)].append(version)
    return versions


def _stored(client: Minio, bucket: str, version: Any, *, with_body: bool) -> StoredObject:
    key, tag = str(version.object_name), etag_of(version)
    if not tag:
        return StoredObject("", "", "")
    version_id = None if _age(version)[0] else version.version_id
    tags = _tags(client, bucket, key, version_id)
    if not with_body:
        return StoredObject(tag, None, "", tags=tags)
    answer = client.get_object(bucket, key, version_id=version_id)
    try:
        kind = answer.headers.get("content-type", "application/octet-stream")
        metadata = {name: value for name, value in answer.headers.items() if name.lower().startswith(_METADATA)}
        body = answer.read(decode_content=False)  # as it is stored, also with Content-Encoding: gzip
    finally:
        answer.close()
        answer.release_conn()
    parts = range(1, int(tag.partition("-")[2] or 0) + 1)
    sizes_bytes = tuple(
        client.stat_object(bucket, key, version_id=version_id, extra_query_params={"partNumber": str(part)}).size or 0
        for part in parts
    )
    are_known = sum(sizes_bytes) == len(body)
    return StoredObject(tag, base64.b64encode(body).decode(), kind, metadata, tags, sizes_bytes if are_known else ())
