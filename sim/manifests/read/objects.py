"""What identifies an object, and the objects of a folder that must be valid as a whole."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from sim.topology.marked_yaml import Plain
from sim.topology.object_id import ObjectId as ObjectId  # noqa: PLC0414
from sim.topology.policy.fields import Field
from sim.topology.policy.files import FileDocument
from sim.topology.policy.loading import DEPLOYED_AS_ONE
from sim.topology.policy.tree import ManifestTree

Objects = dict[ObjectId, dict[str, Plain]]


def objects_of(tree: ManifestTree) -> Objects:
    """Raises BadInput for objects without kind or name, and for two objects of one name."""
    objects: Objects = {}
    first: dict[ObjectId, Path] = {}

    for document in tree.documents([], prepare=str):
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
