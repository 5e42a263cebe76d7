"""Types and comparison for saving and restoring buckets. An unchanged object has one version, with the same ETag."""

from __future__ import annotations

import base64
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

Listing = Mapping[str, Mapping[str, tuple[str, ...]]]
"""Bucket → key → the ETag of each version, empty for a delete marker."""


@dataclass(frozen=True, slots=True)
class StoredObject:
    """``body`` is base64, because objects are saved as JSON. ``tags`` is None where they were not recorded."""

    tag: str
    body: str
    content_type: str
    metadata: Mapping[str, str] = field(default_factory=dict)
    tags: Mapping[str, str] | None = None

    @property
    def content(self) -> bytes:
        return base64.b64decode(self.body)


Objects = Mapping[str, Mapping[str, StoredObject]]
"""Bucket → key → the saved object."""


def listed(versions: Mapping[str, list[Any]]) -> Listing:
    """Convert the client's listing of each bucket, versions included."""
    found: dict[str, dict[str, tuple[str, ...]]] = {}
    for bucket, objects in versions.items():
        keys: dict[str, tuple[str, ...]] = {}
        for one in objects:
            tag = "" if one.is_delete_marker else str(one.etag).strip('"')
            keys[str(one.object_name)] = (*keys.get(str(one.object_name), ()), tag)
        found[bucket] = keys
    return found


def differences(fresh: Objects, now: Listing) -> tuple[tuple[str, str], ...]:
    """(bucket, key) of every object that was added, removed or changed; an empty key stands for the bucket itself."""
    wrong = [(bucket, "") for bucket in sorted({*fresh} ^ {*now})]
    for bucket in sorted({*fresh} & {*now}):
        keys, was = now[bucket], {key: (one.tag,) for key, one in fresh[bucket].items()}
        wrong += [(bucket, key) for key in sorted({*keys, *was}) if keys.get(key) != was.get(key)]
    return tuple(wrong)
