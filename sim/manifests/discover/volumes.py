"""Which PVCs a workload mounts, and whether one of them ties it to a node."""

from __future__ import annotations

from collections.abc import Mapping

from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import entries
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId


def mounted_pvcs(inventory: Inventory, workload: Workload) -> list[ObjectId]:
    """Returns its PVCs that the manifests define, without the ones that a StatefulSet creates."""
    used = {mount.claim for container in workload.containers for mount in container.mounts}
    defined = (known for known, _ in inventory.of("PersistentVolumeClaim"))
    return [known for known in defined if known.created_in == workload.namespace and known.name in used]


def node_bound_volume(inventory: Inventory, workload: Workload) -> str:
    """The PersistentVolume of the manifests, if any, that keeps one of its PVCs on one node."""
    volumes = list(inventory.of("PersistentVolume")) if workload.id.kind != "DaemonSet" else []
    claims = _claims(inventory, workload) if volumes else []
    for known, volume in volumes:
        kind = next((kind for kind in ("local", "hostPath") if at(volume, "spec", kind)), "")
        if kind and any(_may_bind(claim, known.name, volume) for claim in claims):
            return f"the {kind} PersistentVolume {known.name}"
    return ""


def _claims(inventory: Inventory, workload: Workload) -> list[Plain]:
    templates = entries(at(inventory.objects[workload.id], "spec", "volumeClaimTemplates"))
    return [*(dict(inventory.objects[known]) for known in mounted_pvcs(inventory, workload)), *templates]


def _may_bind(claim: Plain, name: str, volume: Mapping[str, Plain]) -> bool:
    if chosen := at(claim, "spec", "volumeName"):
        return chosen == name
    if reserved_for := at(volume, "spec", "claimRef", "name"):
        return reserved_for == at(claim, "metadata", "name")
    storage_class = at(claim, "spec", "storageClassName")
    return storage_class is not None and storage_class == (at(volume, "spec", "storageClassName") or "")
