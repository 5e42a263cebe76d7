"""The label keys that the manifests' selectors need. ``--deploy`` keeps those labels. Pure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from sim.cluster.resources import Object
from sim.support.object_id import ObjectId
from sim.support.plain import at, entries, mapping

_MESH_LABELS = ("istio-injection", "istio.io/", "kuma.io/")
"""On a namespace they enrol its pods in a service mesh, so they are dropped even if a selector needs them."""


def selected_pod_labels(objects: Mapping[ObjectId, Object]) -> set[str]:
    keys: set[str] = set()
    for body in objects.values():
        for field, value in nested_fields(body.get("spec")):
            if field in {"selector", "podSelector", "labelSelector"}:
                keys |= _keys_of(value)
            elif field in {"matchLabelKeys", "mismatchLabelKeys"}:
                keys.update(map(str, entries(value)))
    return keys


def selected_namespace_labels(objects: Mapping[ObjectId, Object]) -> set[str]:
    keys: set[str] = set()
    for body in objects.values():
        for field, value in nested_fields(body.get("spec")):
            if field == "namespaceSelector":
                keys |= _keys_of(value)
    return {key for key in keys if not key.startswith(_MESH_LABELS)}


def nested_fields(value: Any) -> Iterator[tuple[str, Any]]:
    """The name and value of every field, at any depth."""
    for entry in entries(value):
        yield from nested_fields(entry)
    for field, nested in mapping(value).items():
        yield field, nested
        yield from nested_fields(nested)


def _keys_of(selector: Any) -> set[str]:
    """The keys of a label selector, or of a Service's selector, which has the labels themselves."""
    exact = {*mapping(selector), *mapping(at(selector, "matchLabels"))} - {"matchLabels", "matchExpressions"}
    in_expressions = {str(at(requirement, "key")) for requirement in entries(at(selector, "matchExpressions"))}
    return set(map(str, exact)) | in_expressions
