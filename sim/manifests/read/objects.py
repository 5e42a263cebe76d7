"""Reads the objects of a folder of manifests, whole.

For two folders, documents with the same text in both are parsed only if needed.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from pathlib import Path

from sim.topology.marked_yaml import Plain
from sim.topology.policy.fields import Field
from sim.topology.policy.files import FileDocument
from sim.topology.policy.loading import DEPLOYED_AS_ONE
from sim.topology.policy.tree import ManifestTree

# Permissions and budgets depend on these objects even if they have not changed themselves.
_ALWAYS_READ = re.compile(
    r"""\bkind["']?\s*:\s*["']?(?:\w*Role|\w*RoleBinding|PodDisruptionBudget|HorizontalPodAutoscaler|\w*List)\b"""
)


@dataclass(frozen=True, slots=True, order=True)
class ObjectId:
    """What identifies an object. The version of its API does not."""

    namespace: str
    kind: str
    name: str
    group: str = ""

    @property
    def created_in(self) -> str:
        """The namespace that an API server puts it into, if its kind has one."""
        return self.namespace or "default"

    def __str__(self) -> str:
        return f"{self.kind} {self.namespace}/{self.name}" if self.namespace else f"{self.kind} {self.name}"


Objects = dict[ObjectId, dict[str, Plain]]


def objects_of(tree: ManifestTree, unread: Collection[str] = ()) -> Objects:
    """The objects, except those whose document's text is in ``unread``. Raises BadInput as ``read_objects`` does."""
    objects: Objects = {}
    first: dict[ObjectId, Path] = {}

    def blanked(text: str) -> str:
        """An empty document for one that need not be read; line numbers stay the same."""
        separator = "---" if text.startswith("---") else ""
        return separator + "\n" * text.count("\n") if text in unread else text

    for document in tree.documents([], prepare=blanked):
        for item in _items(document):
            data = item.data
            if not isinstance(data, dict) or not data.keys() & {"kind", "apiVersion"}:
                continue
            known = _identified(item)
            if known in objects and objects[known] != data:
                where = tree.errors.shown(first[known])
                item.child("metadata").child("name").refuse(f"a second {known}, unlike the first in {where}")
                tree.errors.next_step = DEPLOYED_AS_ONE
            objects[known] = data
            first.setdefault(known, document.file)
        tree.errors.add_document(document.file, f"document {document.number}", document.marked.problems)
    tree.errors.raise_any()
    return objects


def _items(document: FileDocument) -> Iterator[Field]:
    pending = [Field(document.marked, (), document.marked.data)]
    while pending:
        item = pending.pop()
        kind = item.child("kind").data
        if isinstance(kind, str) and kind.endswith("List") and isinstance(item.child("items").data, list):
            pending += reversed(list(item.child("items").items()))
        else:
            yield item


def _identified(item: Field) -> ObjectId:
    metadata = item.child("metadata")
    kind, name = item.child("kind"), metadata.child("name")
    for needed in (kind,) if metadata.child("generateName").given else (kind, name):
        if not needed.given:
            needed.refuse("required")
    version = item.child("apiVersion").text() or ""
    return ObjectId(
        metadata.child("namespace").text() or "",
        kind.text() or "",
        name.text() or metadata.child("generateName").text() or "",
        version.rpartition("/")[0],
    )
