"""The objects of a folder of manifests, and the file and line of each for the API server's refusals."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path

from sim.backends.kubernetes.resources import Object, name_of, namespace_of
from sim.manifests.audit.answers import causes
from sim.manifests.read.manifest_set import Location, ManifestSet
from sim.manifests.read.objects import ObjectId, objects_of
from sim.manifests.read.paths import read_paths
from sim.topology.policy.tree import ManifestTree, read_tree


def identity(found: Object) -> ObjectId:
    return ObjectId(namespace_of(found), found["kind"], name_of(found), found["apiVersion"].rpartition("/")[0])


@dataclass(frozen=True)
class Manifests:
    """Files are named relative to ``base``."""

    objects: Sequence[Object]
    tree: ManifestTree
    base: Path

    def refusal(self, found: Object, words: str) -> str:
        """The API server's ``words``, after the line of the field that they name, or else of the object."""
        known, (_, path) = identity(found), next(causes(words, found))
        # An Application gives its own namespace to objects that name none.
        manifest = self._traced.manifests.get(known) or self._traced.manifests.get(replace(known, namespace=""))
        location = manifest.locate(*path) if manifest else Location(self.tree.root)
        return f"{location.relative_to(self.base)}:{location.line}: {known}: {words}"

    @cached_property
    def _traced(self) -> ManifestSet:
        """Read again, with the origin of each object: that takes longer, and only a refusal needs it."""
        return read_paths([self.tree.root])


def read_manifests(folder: Path, base: Path) -> Manifests:
    """Build the folder as ``kubectl apply -k`` does, or read its files. Raises BadInput with file and line."""
    tree = read_tree(folder)
    tree.errors.raise_any()
    objects: list[Object] = list(objects_of(tree).values())
    return Manifests(objects, tree, base.resolve())
