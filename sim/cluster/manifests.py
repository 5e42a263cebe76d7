"""The objects of a folder of manifests, and the file and line of each for the API server's refusals."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from sim.cluster.resources import Object, name_of, namespace_of
from sim.manifests.audit.answers import causes
from sim.manifests.read.manifest_set import Location, ManifestSet, errors_of
from sim.manifests.read.paths import read_paths
from sim.support.object_id import ObjectId


def identity(found: Object) -> ObjectId:
    return ObjectId(namespace_of(found), found["kind"], name_of(found), found["apiVersion"].rpartition("/")[0])


@dataclass(frozen=True)
class ManifestsToApply:
    """Files are named relative to ``base``."""

    objects: Sequence[Object]
    read: ManifestSet
    base: Path

    def refusal(self, found: Object, words: str) -> str:
        """The API server's ``words``, after the line of the field that they name, or else of the object."""
        known, (_, path, _) = identity(found), next(causes(words, found))
        # An Application gives its own namespace to objects that name none.
        manifest = self.read.manifests.get(known) or self.read.manifests.get(replace(known, namespace=""))
        location = manifest.locate(*path) if manifest else Location(self.read.paths[0])
        return f"{location.relative_to(self.base)}:{location.line}: {known}: {words}"


def read_manifests(folder: Path, base: Path) -> ManifestsToApply:
    """Build the folder as ``kubectl apply -k`` does, or read its files. Raises BadInput with file and line."""
    found = read_paths([folder])
    errors_of(found, found.unread).raise_any()
    return ManifestsToApply(list(found.objects.values()), found, base.resolve())
