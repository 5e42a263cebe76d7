"""The new side's objects as the tool that deploys them would apply them over the old side. Pure."""

from __future__ import annotations

import copy
from collections.abc import Iterator, Mapping
from functools import reduce

from sim.backends.kubernetes.resources import Object
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory, discover
from sim.manifests.discover.model import Workload
from sim.manifests.read.objects import Objects
from sim.manifests.read.values import mapping
from sim.topology.object_id import ObjectId

_HELM_HOOK = "helm.sh/hook"
_CHANGED = "sim.local/changed"
_RELOADER = "reloader.stakater.com/"
_DATA = ("data", "stringData")


def generated_keys(one: Objects, other: Objects) -> Iterator[tuple[ObjectId, str, str]]:
    """The values of Secrets in which two renderings of the same sources differ: a chart makes them up."""
    for known in (each for each in one if each.kind == "Secret" and each in other):
        for part in _DATA:
            values, others = (mapping(each[known].get(part)) for each in (one, other))
            yield from ((known, part, key) for key in values if values[key] != others.get(key))


def as_released(old: Inventory, new: Inventory, generated: list[tuple[ObjectId, str, str]]) -> Inventory:
    """With the ``generated`` values of the old side, which charts look up, and with only the hooks of an upgrade."""
    objects: dict[ObjectId, Object] = copy.deepcopy(new.objects)
    for known, part, key in generated:
        if key in mapping(at(objects.get(known, {}), part)) and key in mapping(old.objects[known].get(part)):
            objects[known][part][key] = at(old.objects[known], part, key)
    for known, data in list(objects.items()):
        hooks = str(at(data, "metadata", "annotations", _HELM_HOOK) or "")
        if "upgrade" in hooks:  # only what an installation runs is adapted
            data["metadata"]["annotations"][_HELM_HOOK] = f"{hooks},install"
        elif hooks and known.kind in {"Job", "Pod"}:
            del objects[known]
        elif hooks and known in old.objects:
            objects[known] = copy.deepcopy(old.objects[known])
    return discover(objects, new.locator)


def mark_hidden_changes(old: Inventory, new: Inventory, adapted: Mapping[ObjectId, Object]) -> None:
    """Changes the pod templates whose pods would be replaced in production, although sim's cluster might not see why.

    One stand-in runs for both images, and Reloader does not run here.
    """
    before = {each.id: each for each in old.workloads}
    for workload in (each for each in new.workloads if each.id in before and each.id in adapted):
        annotations = mapping(at(new.objects[workload.id], "metadata", "annotations"))
        reloads = any(_RELOADER in key and str(value).lower() != "false" for key, value in annotations.items())
        is_other = _images(workload) != _images(before[workload.id])
        if (is_other or (reloads and workload.containers != before[workload.id].containers)) and workload.path[1:]:
            template = reduce(lambda found, key: found[str(key)], workload.path[:-1], adapted[workload.id])
            metadata = template["metadata"] = template.get("metadata") or {}
            metadata["annotations"] = {**(metadata.get("annotations") or {}), _CHANGED: "true"}


def _images(workload: Workload) -> list[str]:
    return [each.image for each in workload.containers]
