"""The Secrets and ConfigMaps that a controller such as Reflector fills, or copies into other namespaces."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace

from sim.manifests.discover.containers import at
from sim.manifests.read.manifest_set import in_cluster
from sim.manifests.read.objects import Objects
from sim.manifests.read.values import labels
from sim.support.object_id import ObjectId

_SOURCE = re.compile(r"/(?:reflects|replicate-from)$")
_DESTINATIONS = re.compile(r"/(?:reflection-(?:auto|allowed)-namespaces|replicate-to)$")
_TO_ANY = re.compile(r"/(?:reflection-auto-enabled|replicate-to|replicate-to-matching)$|^kubed\.appscode\.com/sync$")
_FILLED = re.compile(r"autogenerate|secret-generator|inject-ca|inject-trusted")
_TEMPLATES = {
    "Certificate": ("spec", "secretTemplate"),
    "ExternalSecret": ("spec", "target", "template", "metadata"),
    "SealedSecret": ("spec", "template", "metadata"),
}


def mirror_sources(objects: Objects) -> dict[ObjectId, ObjectId | None]:
    """Returns each such object with its source; None where the manifests do not have the content."""
    holders = {in_cluster(object_id): object_id for object_id in objects if object_id.kind in {"Secret", "ConfigMap"}}
    namespaces = {object_id.created_in for object_id in objects}
    found: dict[ObjectId, ObjectId | None] = {}
    for object_id in holders.values():
        for key, value in labels(at(objects[object_id], "metadata", "annotations")).items():
            namespace, _, name = value.partition("/")
            if _SOURCE.search(key):
                found[object_id] = holders.get(ObjectId(namespace, object_id.kind, name))
            elif _FILLED.search(key):
                found[object_id] = None
    for source, settings in _possible_sources(objects):
        if any(_TO_ANY.search(key) and value != "false" for key, value in settings.items()):
            for namespace in namespaces - {source.namespace}:
                copy = replace(source, namespace=namespace)
                if copy not in holders and _is_destination(namespace, settings):
                    found[copy] = holders.get(source)
    return found


def _possible_sources(objects: Objects) -> Iterator[tuple[ObjectId, Mapping[str, str]]]:
    for object_id, body in objects.items():
        if object_id.kind in {"Secret", "ConfigMap"}:
            yield in_cluster(object_id), labels(at(body, "metadata", "annotations"))
        elif path := _TEMPLATES.get(object_id.kind):
            name = at(body, "spec", "secretName") or at(body, "spec", "target", "name") or object_id.name
            yield ObjectId(object_id.created_in, "Secret", str(name)), labels(at(body, *path, "annotations"))


def _is_destination(namespace: str, settings: Mapping[str, str]) -> bool:
    """A regular expression counts for every namespace."""
    lists = (value for key, value in settings.items() if _DESTINATIONS.search(key) and value)
    return all(namespace in re.split(r"[,\s]+", value) or re.search(r"[^\w,\s-]", value) for value in lists)
