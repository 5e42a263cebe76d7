"""Carries sim's changes over from its own rendering of a chart to the one that Helm makes on the cluster. Pure.

The two differ in what only the cluster knows: ``lookup``, the revision, and whether it is an upgrade.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from difflib import SequenceMatcher
from typing import Any

from sim.cluster.resources import Object
from sim.manifests.read.documents import parse_objects
from sim.manifests.read.kinds import is_cluster_wide
from sim.manifests.read.updates import helm_events
from sim.support.object_id import ObjectId
from sim.verify.deployment.adaptations import ensure_mapping, mapping_at

_TEMPLATE = "postrenderer.helm.sh/postrender-filename"
_NOT_IN_YAML = re.compile("[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]")
_MIN_NAME_LIKENESS = 0.5
_ABSENT: Any = object()


@dataclass(frozen=True, slots=True)
class Rendered:
    """An object as Helm has rendered it. ``origin``: the same in sim's rendering, perhaps under another name."""

    id: ObjectId
    body: Object
    template: str
    origin: ObjectId | None


def read_rendering(text: str, written: Collection[ObjectId], namespace: str) -> list[Rendered]:
    """``written`` are the objects of sim's rendering, and ``namespace`` is the release's."""

    def placed(object_id: ObjectId) -> ObjectId:
        if object_id.namespace or is_cluster_wide(object_id.kind):
            return object_id
        return replace(object_id, namespace=namespace)

    unpaired = {placed(object_id): object_id for object_id in written}
    parsed = (document for document in parse_objects(text).objects if not _is_a_test(document.data))
    documents = {placed(document.id): document.data for document in parsed}
    origins = {object_id: unpaired.pop(object_id) for object_id in documents if object_id in unpaired}
    rendered = []
    for object_id, body in documents.items():
        origin = origins.get(object_id) or _take_renamed(object_id, unpaired)
        own_id = replace(origin, name=object_id.name) if origin else object_id
        metadata = ensure_mapping(body, "metadata")
        if own_id.namespace:
            metadata["namespace"] = own_id.namespace
        template = mapping_at(metadata, "annotations").pop(_TEMPLATE, "")
        if not metadata.get("annotations"):
            metadata.pop("annotations", None)
        rendered.append(Rendered(own_id, body, template, origin))
    return rendered


def _is_a_test(body: Object) -> bool:
    """Only ``helm test`` runs it, and sim's own rendering is without it."""
    return any(event.startswith("test") for event in helm_events(body))


def _take_renamed(object_id: ObjectId, unpaired: dict[ObjectId, ObjectId]) -> ObjectId | None:
    """A Job's name often has the revision, the time or a random part."""

    def likeness(other: ObjectId) -> float:
        return SequenceMatcher(None, object_id.name, other.name).ratio()

    alike = [other for other in unpaired if replace(other, name=object_id.name) == object_id]
    nearest = max(alike, key=likeness, default=None)
    return unpaired.pop(nearest) if nearest and likeness(nearest) >= _MIN_NAME_LIKENESS else None


def merged(written: Any, ours: Any, helms: Any) -> Any:
    """Helm's value with the changes that lead from ``written`` to ``ours``. Where both have changed, ours counts."""
    if helms == written:
        return ours
    if ours == written:
        return helms
    if isinstance(ours, dict) and isinstance(helms, dict):
        return _merged_mapping(written if isinstance(written, dict) else {}, ours, helms)
    if all(isinstance(each, list) for each in (written, ours, helms)):
        return _merged_list(written, ours, helms)
    return ours


def _merged_mapping(written: Mapping[Any, Any], ours: Mapping[Any, Any], helms: Mapping[Any, Any]) -> dict[Any, Any]:
    values = {}
    for key in dict.fromkeys((*ours, *helms)):
        value = merged(*(each.get(key, _ABSENT) for each in (written, ours, helms)))
        if value is not _ABSENT:
            values[key] = value
    return values


def _merged_list(written: list[Any], ours: list[Any], helms: list[Any]) -> list[Any]:
    if len(written) == len(ours) == len(helms) and _names(written) == _names(helms):
        return list(map(merged, written, ours, helms))
    lists = (written, ours, helms)
    if any(len(set(_names(entries)) - {None}) < len(entries) for entries in lists):
        return ours
    return list(_merged_mapping(*(dict(zip(_names(entries), entries, strict=True)) for entries in lists)).values())


def _names(entries: Iterable[Any]) -> list[str | None]:
    return [str(entry["name"]) if isinstance(entry, dict) and "name" in entry else None for entry in entries]


def as_yaml(objects: Iterable[tuple[Object, str]]) -> str:
    """The objects, each with its template, as Helm takes them back. In JSON no text can be read as another type."""
    lines = []
    for body, template in objects:
        metadata = mapping_at(body, "metadata")
        annotations = {**mapping_at(metadata, "annotations"), _TEMPLATE: template}
        lines.append("---")
        for key, value in {**body, "metadata": {**metadata, "annotations": annotations}}.items():
            lines.append(f"{key}: {_as_json(value)}")
    return "".join(f"{line}\n" for line in lines)


def _as_json(value: object) -> str:
    return _NOT_IN_YAML.sub(lambda found: f"\\u{ord(found[0]):04x}", json.dumps(value, ensure_ascii=False, default=str))
