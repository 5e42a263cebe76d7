"""The new side's objects as the tool that deploys them would apply them over the old side. Pure."""

from __future__ import annotations

import copy
from collections.abc import Collection, Iterator, Mapping

from sim.cluster.drilled import Provided
from sim.cluster.resources import Object
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory, discover
from sim.manifests.discover.model import Workload
from sim.manifests.read.objects import Objects
from sim.manifests.read.updates import helm_runs, is_helm_hook
from sim.manifests.read.values import mapping
from sim.support.object_id import ObjectId
from sim.verdict import Fidelity
from sim.verify.checks.predicted.side_effects import has_reloader

_CHANGED = "sim.local/changed"
_DATA = ("data", "stringData")


def generated_keys(first: Objects, second: Objects) -> Iterator[tuple[ObjectId, str, str]]:
    """The values of Secrets in which two renderings of the same sources differ: a chart makes them up."""
    for object_id in first:
        if object_id.kind != "Secret" or object_id not in second:
            continue
        for part in _DATA:
            first_values = mapping(first[object_id].get(part))
            second_values = mapping(second[object_id].get(part))
            yield from ((object_id, part, key) for key in first_values if first_values[key] != second_values.get(key))


def as_released(
    old: Inventory,
    new: Inventory,
    generated: list[tuple[ObjectId, str, str]],
    first_installed: Collection[ObjectId] = (),
) -> Inventory:
    """The new side with the old ``generated`` values, which charts look up, and with only an upgrade's hooks.

    Where Helm upgrades a release, this is only what sim expects. ``first_installed``: the objects of new releases.
    """
    objects: dict[ObjectId, Object] = copy.deepcopy(new.objects)
    for object_id, part, key in generated:
        if key in mapping(at(objects.get(object_id, {}), part)) and key in mapping(old.objects[object_id].get(part)):
            objects[object_id][part][key] = at(old.objects[object_id], part, key)
    for object_id, manifest in list(objects.items()):
        if not is_helm_hook(manifest) or helm_runs(manifest, "upgrade") or object_id in first_installed:
            continue
        if object_id.kind in {"Job", "Pod"}:
            del objects[object_id]
        elif object_id in old.objects:
            objects[object_id] = copy.deepcopy(old.objects[object_id])
    return discover(objects, new.locator)


def mark_hidden_changes(
    old: Inventory, new: Inventory, adapted: Mapping[ObjectId, Object], *, always_reload: bool = False
) -> None:
    """Changes the pod templates whose pods would be replaced in production, although sim's cluster might not see why.

    One stand-in runs for both images, and Reloader does not run here. ``always_reload`` also replaces the pods that
    would get a changed ConfigMap only at their next restart.
    """
    old_workloads = {workload.id: workload for workload in old.workloads}
    for workload in new.workloads:
        if workload.id not in old_workloads or workload.id not in adapted:
            continue
        has_template = len(workload.path) > 1
        reloads = always_reload or has_reloader(new.objects[workload.id])
        if has_template and _replaces_pods(old_workloads[workload.id], workload, reloads=reloads):
            _mark_template(workload, adapted[workload.id])


def _replaces_pods(old: Workload, new: Workload, *, reloads: bool) -> bool:
    """Whether an image changes, or a setting of a workload that ``reloads``."""
    return _images_of(new) != _images_of(old) or (reloads and new.containers != old.containers)


def _mark_template(workload: Workload, manifest: Object) -> None:
    template = manifest
    for key in workload.path[:-1]:
        template = template[str(key)]
    metadata = template["metadata"] = template.get("metadata") or {}
    metadata["annotations"] = {**(metadata.get("annotations") or {}), _CHANGED: "true"}


def runs_own_build_of_a_new_image(old: Workload, new: Workload, provided: Mapping[str, Provided | None]) -> bool:
    """Whether sim's build runs in a container whose image the upgrade changes or adds."""
    before = {container.name: container.image for container in old.containers}
    running = (provided[each.name] for each in new.containers if each.image != before.get(each.name))
    return any(image is not None and image.fidelity is Fidelity.SAME_SOFTWARE for image in running)


def _images_of(workload: Workload) -> list[str]:
    return [container.image for container in workload.containers]
