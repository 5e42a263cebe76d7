"""Types and comparison for saving and restoring buckets. An unchanged object has versions with the same ETags."""

from __future__ import annotations

import base64
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

Listing = Mapping[str, Mapping[str, tuple[str, ...]]]
"""Bucket → key → the ETag of each version, the newest first; empty for a delete marker."""
BUCKET = ""
"""The key that stands for the bucket itself."""


@dataclass(frozen=True, slots=True)
class StoredObject:
    """An object's latest version. ``tag`` is its ETag, and empty for a delete marker.

    ``body`` is base64, because objects are saved as JSON. It and ``tags`` are None where they were not recorded.
    """

    tag: str
    body: str | None
    content_type: str
    metadata: Mapping[str, str] = field(default_factory=dict)
    tags: Mapping[str, str] | None = None
    part_sizes_bytes: tuple[int, ...] = ()
    """Those of a multipart upload, on which its ETag depends."""
    older: tuple[StoredObject, ...] = ()
    """The newest first."""

    @property
    def versions(self) -> tuple[StoredObject, ...]:
        return self, *self.older

    @property
    def content(self) -> bytes:
        return base64.b64decode(self.body or "")


Objects = Mapping[str, Mapping[str, StoredObject]]
"""Bucket → key → the saved object. :data:`BUCKET` has the bucket's tags, if there are any."""


def etag_of(version: Any) -> str:
    return "" if version.is_delete_marker else str(version.etag).strip('"')


def listed(versions: Mapping[str, list[Any]]) -> Listing:
    """Convert the client's listing of each bucket, versions included."""
    found: dict[str, dict[str, tuple[str, ...]]] = {}
    for bucket, objects in versions.items():
        keys: dict[str, tuple[str, ...]] = {}
        for one in objects:
            keys[str(one.object_name)] = (*keys.get(str(one.object_name), ()), etag_of(one))
        found[bucket] = keys
    return found


def differences(fresh: Objects, now: Listing) -> tuple[tuple[str, str], ...]:
    """(bucket, key) of every object that was added, removed or changed, and of every such bucket."""
    wrong = [(bucket, BUCKET) for bucket in sorted({*fresh} ^ {*now})]
    for bucket in sorted({*fresh} & {*now}):
        keys = now[bucket]
        was = {key: tuple(version.tag for version in one.versions) for key, one in fresh[bucket].items() if key}
        wrong += [(bucket, key) for key in sorted({*keys, *was}) if keys.get(key) != was.get(key)]
    return tuple(wrong)
