"""The objects of a folder of manifests, and the file and line of each for the API server's refusals."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from sim.backends.kubernetes.resources import Object, name_of, namespace_of
from sim.manifests.audit.locations import Locations
from sim.manifests.read.objects import ObjectId, objects_of
from sim.topology.policy.tree import ManifestTree, read_tree

_REFUSED_FIELD = re.compile(
    r"(\w+)(?:\[\d+\])?: (?:Invalid value|Unsupported value|Forbidden|Too long|field not declared|expected )"
    r'|unknown field "(?:[^"]*\.)?(\w+)"'
)


def identity(found: Object) -> ObjectId:
    return ObjectId(namespace_of(found), found["kind"], name_of(found), found["apiVersion"].rpartition("/")[0])


@dataclass(frozen=True, slots=True)
class Manifests:
    """Files are named relative to ``base``."""

    objects: Sequence[Object]
    tree: ManifestTree
    base: Path

    def refusal(self, found: Object, words: str) -> str:
        """The API server's ``words``, after the line of the field that they name, or else of the object."""
        field = _REFUSED_FIELD.search(words)
        file, line = Locations(self.tree).find(identity(found), f"{field[1] or field[2]}:" if field else "")
        shown = file.relative_to(self.base) if file.is_relative_to(self.base) else file
        return f"{shown}:{line}: {identity(found)}: {words}"


def read_manifests(folder: Path, base: Path) -> Manifests:
    """Build the folder as ``kubectl apply -k`` does, or read its files. Raises BadInput with file and line."""
    tree = read_tree(folder)
    tree.errors.raise_any()
    objects: list[Object] = list(objects_of(tree).values())
    return Manifests(objects, tree, base.resolve())
