"""Makes the user's objects fit a test cluster, and says what it has changed. Pure."""

from __future__ import annotations

import copy
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import reduce
from typing import Any

from sim.backends.kubernetes.drilled import ON_ANY_NODES, STAND_IN, Provided
from sim.backends.kubernetes.resources import Object
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.volumes import mounted_pvcs, node_bound_volume
from sim.manifests.read.objects import GENERATED
from sim.result import Replacement
from sim.servers.container import Container
from sim.servers.kinds import OPERANDS
from sim.support.wording import listed
from sim.topology.object_id import ObjectId
from sim.verdict import Fidelity
from sim.verify.images import wanted_image

_NOT_APPLIED = {
    "HorizontalPodAutoscaler": "its minReplicas run, since this machine's load differs from yours",
    "CronJob": "it would start on its own schedule",
    "Application": "it would deploy what Git has, not these files",
    "ApplicationSet": "it would deploy what Git has, not these files",
    "Kustomization": "it would deploy what Git has, not these files",
    "HelmRelease": "it would deploy a chart from elsewhere, not these files",
    "SealedSecret": "a Secret with generated values stands in for it",
    "ValidatingWebhookConfiguration": "a stand-in may run in place of its server, and would reject every request",
    "MutatingWebhookConfiguration": "a stand-in may run in place of its server, and would reject every request",
    "APIService": "a stand-in may run in place of its server",
    "StorageClass": "PVCs get volumes of a class that the cluster has",
    "PersistentVolume": "PVCs get new, empty volumes",
}
_OF_ONE_VOLUME = ("volumeName", "selector", "dataSource", "dataSourceRef")
_SCALED = frozenset({"Deployment", "StatefulSet", "ReplicaSet"})
_CLASSES = {
    "priorityClassName": ("PriorityClass", ("priority", "preemptionPolicy")),
    "runtimeClassName": ("RuntimeClass", ("overhead",)),
}
"""A field of the pod → the kind that it names, and the fields that must agree with that object."""
_BUILT_IN_CLASSES = ("system-cluster-critical", "system-node-critical")
_NO_IMAGE = "it is not in the local engine"


@dataclass(frozen=True, slots=True)
class Supply:
    """What the cluster has. ``images``: reference → what runs for it, None if nothing can.

    ``chosen``: a workload's name or a reference → the user's image for it. ``node_labels``: those of some node.
    """

    images: Mapping[str, Provided | None]
    chosen: Mapping[str, str] = field(default_factory=dict)
    node_labels: frozenset[tuple[str, str]] = frozenset()
    why_not: Mapping[str, str] = field(default_factory=dict)
    """By reference: why nothing runs for it."""
    storage_class: str | None = None
    """That of every PVC; if empty, each keeps its own. None on sim's own cluster, which has only one."""


@dataclass(slots=True)
class Adapted:
    """``provided``: workload → container → what runs in it; None for the stand-in."""

    objects: dict[ObjectId, Object] = field(default_factory=dict)
    provided: dict[ObjectId, dict[str, Provided | None]] = field(default_factory=dict)
    replacements: list[Replacement] = field(default_factory=list)
    _changed: dict[str, list[str]] = field(default_factory=dict)

    def note(self, subject: ObjectId, change: str) -> None:
        self._changed.setdefault(change, []).append(subject.name)

    def notes(self) -> list[str]:
        """The changes other than those of images, each once."""
        return [f"{change} ({listed(names)})" for change, names in self._changed.items()]


def adapt(inventory: Inventory, supply: Supply) -> Adapted:
    adapted = Adapted()
    written = {(known.created_in, known.name) for known, _ in inventory.of("Secret")}
    for known, data in inventory.objects.items():
        target = str(at(data, "spec", "target", "name") or known.name)
        if known.kind in _NOT_APPLIED:
            adapted.note(known, f"{known.kind} not applied: {_NOT_APPLIED[known.kind]}")
        elif known.kind == "Job" and (why := _why_not_run(data)):
            adapted.note(known, f"Job not applied: {why}")
        elif known.kind == "ExternalSecret" and (known.created_in, target) in written:
            adapted.note(known, "ExternalSecret not applied: the manifests have its Secret, and that is used")
        else:
            adapted.objects[known] = copy.deepcopy(dict(data))
    for known, found in adapted.objects.items():
        _adapt_object(adapted, known, found, supply.storage_class)
    for workload in inventory.workloads:
        if workload.id in adapted.objects:
            _adapt_workload(adapted, inventory, workload, supply)
    return adapted


def _adapt_object(adapted: Adapted, known: ObjectId, found: Object, storage_class: str | None) -> None:
    if known.kind == "Secret" and below(found, "metadata", "annotations").pop(GENERATED, None):
        adapted.note(known, "values generated: the real ones are encrypted, or not in the manifests")
    for claim in claims_in(found):
        _on_new_volume(adapted, known, below(claim, "spec"), storage_class)
    if known.kind in OPERANDS and (change := OPERANDS[known.kind].adapt(found)):
        adapted.note(known, change)


def _why_not_run(job: Mapping[str, Any]) -> str:
    hooks = at(job, "metadata", "annotations", "helm.sh/hook")
    if hooks and "install" not in str(hooks):
        return "it is a Helm hook that an installation does not run"
    return "it is suspended" if at(job, "spec", "suspend") else ""


def claims_in(found: Object) -> list[Any]:
    """The object itself if it is a PVC, or its templates for some."""
    templates = at(found, "spec", "volumeClaimTemplates")
    return [found] if found.get("kind") == "PersistentVolumeClaim" else templates if isinstance(templates, list) else []


def _on_new_volume(adapted: Adapted, known: ObjectId, claim: Object, storage_class: str | None) -> None:
    if storage_class is None and claim.pop("storageClassName", None) is not None:
        adapted.note(known, "storageClassName dropped: PVCs get volumes of the cluster's default class")
    elif chosen := storage_class or claim.pop("storageClassName", None):
        claim["storageClassName"] = chosen
    if dropped := [key for key in _OF_ONE_VOLUME if claim.pop(key, None) is not None]:
        adapted.note(known, f"{', '.join(dropped)} dropped: PVCs get new, empty volumes")


def _adapt_workload(adapted: Adapted, inventory: Inventory, workload: Workload, supply: Supply) -> None:
    found = adapted.objects[workload.id]
    if workload.id.kind in _SCALED:
        below(found, "spec")["replicas"] = workload.replicas
    pod = below(found, *workload.path)
    selector = below(pod, "nodeSelector")
    for key in [key for key, value in selector.items() if (key, str(value)) not in supply.node_labels]:
        adapted.note(workload.id, f"nodeSelector {key}={selector.pop(key)} dropped: no node here has that label")
    _drop_absent_classes(adapted, inventory, workload, pod)
    if supply.storage_class is None and node_bound_volume(inventory, workload):
        # The user's pods are all on the volume's node, where ReadWriteOnce admits them together. Here they move.
        for known in mounted_pvcs(inventory, workload):
            metadata = below(adapted.objects[known], "metadata")
            metadata["annotations"] = {**below(metadata, "annotations"), ON_ANY_NODES: "true"}
            adapted.note(known, "ReadWriteOnce not enforced: its PersistentVolume would keep the pods on one node")
    adapted.provided[workload.id] = {}
    for container in workload.containers:
        spec = pod if workload.id.kind in OPERANDS else below(found, *container.path)
        image = wanted_image(workload, container, supply.chosen)
        provided = adapted.provided[workload.id][container.name] = supply.images.get(image)
        if not image:
            continue  # the API server says what is wrong with that
        spec["image"] = image if provided else STAND_IN
        if below(spec, "securityContext").pop("privileged", False):
            adapted.note(workload.id, "privileged dropped: it could change the machine")
        if provided is None:
            why = supply.why_not.get(image, _NO_IMAGE)
            adapted.replacements.append(Replacement(str(workload.id), image, STAND_IN, Fidelity.STAND_IN, why))
            _declare_ports(spec, inventory, workload, container)
        elif provided.fidelity is not Fidelity.DOCUMENTED:
            used = f"{provided.software} {provided.version}"
            adapted.replacements.append(Replacement(str(workload.id), image, used, provided.fidelity, provided.reason))


def _drop_absent_classes(adapted: Adapted, inventory: Inventory, workload: Workload, pod: Object) -> None:
    """They are cluster-wide and often installed separately, and admission rejects a pod that names an unknown one."""
    for key, (kind, derived) in _CLASSES.items():
        name = pod.get(key)
        if name and name not in _BUILT_IN_CLASSES and all(known.name != name for known, _ in inventory.of(kind)):
            for each in (key, *derived):
                pod.pop(each, None)
            adapted.note(workload.id, f"{key} {name} dropped: the manifests have no such {kind}")


def _declare_ports(spec: Object, inventory: Inventory, workload: Workload, container: Container) -> None:
    """Ports need not be declared, but the stand-in listens only on those that are."""
    if container is workload.containers[0] and not any(each.ports for each in workload.containers):
        selecting = (each for each in inventory.services if workload.id in {one.id for one in each.workloads})
        targets = {port.target for each in selecting for port in each.ports if port.protocol == "TCP"}
        spec["ports"] = [{"containerPort": port} for port in sorted(p for p in targets if isinstance(p, int))]


def below(found: Any, *path: str | int) -> Object:
    """The mapping at ``path``. Where the object has none, one that is part of nothing."""
    try:
        below = reduce(lambda value, key: value[key], path, found)
    except (KeyError, IndexError, TypeError):
        return {}
    return below if isinstance(below, dict) else {}
