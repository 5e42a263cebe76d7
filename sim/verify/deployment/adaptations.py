"""Makes the user's objects fit a test cluster, and says what it has changed. Pure."""

from __future__ import annotations

import copy
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import reduce
from typing import Any

from sim.cluster.drilled import ON_ANY_NODES, STAND_IN, Provided
from sim.cluster.resources import BETA_CLASS, Object
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.volumes import mounted_pvcs, node_bound_volume
from sim.manifests.read.objects import GENERATED
from sim.manifests.read.updates import helm_runs, is_helm_hook
from sim.manifests.workloads import WORKLOADS
from sim.result import Replacement
from sim.servers.discovered.container import Container
from sim.servers.stores import OPERANDS
from sim.support.object_id import ObjectId
from sim.support.wording import listed
from sim.verdict import Fidelity
from sim.verify.deployment.kernel_tuning import only_tunes_the_kernel
from sim.verify.images import wanted_image

_NOT_APPLIED = {
    "HorizontalPodAutoscaler": "its minReplicas run, since this machine's load differs from yours",
    "ScaledObject": "its minReplicaCount run, and at least one pod, since this machine's load differs from yours",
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
_VOLUME_BINDING_FIELDS = ("volumeName", "selector", "dataSource", "dataSourceRef")
_NEEDS_A_DRIVER = frozenset(
    {"csi", "nfs", "cephfs", "glusterfs", "iscsi", "fc", "rbd", "flexVolume", "azureFile", "azureDisk", "cinder"}
    | {"awsElasticBlockStore", "gcePersistentDisk", "vsphereVolume", "portworxVolume"}
)
_SCALED = frozenset({"Deployment", "StatefulSet", "ReplicaSet"})
_CLASSES = {
    "priorityClassName": ("PriorityClass", ("priority", "preemptionPolicy")),
    "runtimeClassName": ("RuntimeClass", ("overhead",)),
}
"""A field of the pod → the kind that it names, and the fields that must agree with that object."""
_BUILT_IN_CLASSES = ("system-cluster-critical", "system-node-critical")
_PHASES_OF_A_SYNC = frozenset({"PreSync", "Sync", "PostSync"})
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
    """The objects as they are applied, and what was changed in them.

    ``provided``: workload → container → what runs in it; None for the stand-in.
    """

    objects: dict[ObjectId, Object] = field(default_factory=dict)
    provided: dict[ObjectId, dict[str, Provided | None]] = field(default_factory=dict)
    replacements: list[Replacement] = field(default_factory=list)
    _changes: list[tuple[ObjectId, str]] = field(default_factory=list)

    def note(self, subject: ObjectId, change: str) -> None:
        self._changes.append((subject, change))

    def forget_notes(self, subject: ObjectId) -> None:
        self._changes = [(other, change) for other, change in self._changes if other != subject]

    def notes(self) -> list[str]:
        """The changes other than those of images, each once."""
        names_by_change: dict[str, list[str]] = {}
        for subject, change in self._changes:
            names_by_change.setdefault(change, []).append(subject.name)
        return [f"{change} ({listed(names)})" for change, names in names_by_change.items()]


def adapt(inventory: Inventory, supply: Supply, *, all_helm_hooks: bool = False) -> Adapted:
    """Copies of the objects that are applied, changed to fit what the cluster has.

    Without ``all_helm_hooks``, only the Jobs that an installation runs are among them.
    """
    adapted = Adapted()
    secrets = {(object_id.created_in, object_id.name) for object_id, _ in inventory.of("Secret")}
    for object_id, data in inventory.objects.items():
        target = str(at(data, "spec", "target", "name") or object_id.name)
        if object_id.kind == "CronJob" and at(data, "spec", "suspend"):
            adapted.note(object_id, "CronJob neither applied nor run: it is suspended")
        elif object_id.kind in _NOT_APPLIED:
            adapted.note(object_id, f"{object_id.kind} not applied: {_NOT_APPLIED[object_id.kind]}")
        elif object_id.kind == "Job" and (why := _why_not_run(data, all_helm_hooks=all_helm_hooks)):
            adapted.note(object_id, f"Job not applied: {why}")
        elif object_id.kind == "ExternalSecret" and (object_id.created_in, target) in secrets:
            adapted.note(object_id, "ExternalSecret not applied: the manifests have its Secret, and that is used")
        else:
            adapted.objects[object_id] = copy.deepcopy(dict(data))
    for object_id, body in adapted.objects.items():
        _adapt_object(adapted, object_id, body, supply.storage_class)
    for workload in inventory.workloads:
        if workload.id in adapted.objects:
            _adapt_workload(adapted, inventory, workload, supply)
    return adapted


def adapt_cron_job(inventory: Inventory, cron_job: Workload, supply: Supply) -> Adapted:
    """A copy of that CronJob alone, for the Job that step 5 makes from it."""
    adapted = Adapted({cron_job.id: copy.deepcopy(dict(inventory.objects[cron_job.id]))})
    _adapt_object(adapted, cron_job.id, adapted.objects[cron_job.id], supply.storage_class)
    _adapt_workload(adapted, inventory, cron_job, supply)
    return adapted


def _adapt_object(adapted: Adapted, object_id: ObjectId, body: Object, storage_class: str | None) -> None:
    if object_id.kind == "Secret" and mapping_at(body, "metadata", "annotations").pop(GENERATED, None):
        adapted.note(object_id, "values generated: the real ones are encrypted, or not in the manifests")
    for claim in claims_in(body):
        if annotated_class := mapping_at(claim, "metadata", "annotations").pop(BETA_CLASS, None):
            mapping_at(claim, "spec")["storageClassName"] = annotated_class
        _request_new_volume(adapted, object_id, mapping_at(claim, "spec"), storage_class)
    if operand := OPERANDS.get(object_id.kind):
        if storage_class:
            ensure_mapping(body, "spec", operand.storage_field)
        _request_new_volume(adapted, object_id, mapping_at(body, "spec", operand.storage_field), storage_class)
        if change := operand.adapt(body):
            adapted.note(object_id, change)


def _why_not_run(job: Mapping[str, Any], *, all_helm_hooks: bool = False) -> str:
    if is_helm_hook(job) and not (all_helm_hooks or helm_runs(job, "install")):
        return "it is a Helm hook that an installation does not run"
    phases = at(job, "metadata", "annotations", "argocd.argoproj.io/hook")
    if phases and _PHASES_OF_A_SYNC.isdisjoint(map(str.strip, str(phases).split(","))):
        return "it is an Argo CD hook that a successful sync does not run"
    return "it is suspended" if at(job, "spec", "suspend") else ""


def pod_template_path(kind: str) -> tuple[str, ...]:
    """Where an object of that kind has the metadata and spec of its pods, if it has any."""
    if operand := OPERANDS.get(kind):
        return (*operand.override_path, "spec", "template")
    return WORKLOADS[kind].template if kind in WORKLOADS else ("spec", "template")


def claims_in(body: Object) -> list[Object]:
    """The object itself if it is a PVC, or its templates for some."""
    if body.get("kind") == "PersistentVolumeClaim":
        return [body]
    return [*claim_templates_in(body), *ephemeral_claims_in(body).values()]


def claim_templates_in(body: Object) -> list[Object]:
    """The ``volumeClaimTemplates`` of a StatefulSet, or of an operand's override."""
    operand = OPERANDS.get(str(body.get("kind")))
    stateful_set = mapping_at(body, *operand.override_path) if operand else body
    return mappings_in(at(stateful_set, "spec", "volumeClaimTemplates"))


def ephemeral_claims_in(body: Object) -> dict[str, Object]:
    """The PVC templates of its pods' ephemeral volumes, by the volume's name."""
    pod = mapping_at(body, *pod_template_path(str(body.get("kind"))), "spec")
    return {
        str(volume.get("name")): template
        for volume in mappings_in(pod.get("volumes"))
        if (template := mapping_at(volume, "ephemeral", "volumeClaimTemplate"))
    }


def _request_new_volume(adapted: Adapted, object_id: ObjectId, claim: Object, storage_class: str | None) -> None:
    if storage_class is None and claim.pop("storageClassName", None) is not None:
        adapted.note(object_id, "storageClassName dropped: PVCs get volumes of the cluster's default class")
    elif chosen := storage_class or claim.pop("storageClassName", None):
        claim["storageClassName"] = chosen
    if dropped := [key for key in _VOLUME_BINDING_FIELDS if claim.pop(key, None) is not None]:
        adapted.note(object_id, f"{', '.join(dropped)} dropped: PVCs get new, empty volumes")


def _adapt_workload(adapted: Adapted, inventory: Inventory, workload: Workload, supply: Supply) -> None:
    body = adapted.objects[workload.id]
    if workload.id.kind in _SCALED:
        mapping_at(body, "spec")["replicas"] = workload.replicas
    pod = mapping_at(body, *workload.path)
    _drop_unmatched_node_labels(adapted, workload, pod, supply)
    _drop_absent_classes(adapted, inventory, workload, pod)
    if supply.storage_class is None:
        _replace_volumes_without_driver(adapted, workload, pod)
    if supply.storage_class is None and node_bound_volume(inventory, workload):
        _allow_pvcs_on_any_node(adapted, inventory, workload)
    _set_images(adapted, inventory, workload, supply)


def _replace_volumes_without_driver(adapted: Adapted, workload: Workload, pod: Object) -> None:
    """Makes an emptyDir of each inline volume that needs a driver or a file server of the user's cluster."""
    for volume in mappings_in(pod.get("volumes")):
        for source in _NEEDS_A_DRIVER.intersection(volume):
            if volume.pop(source) is not None:
                volume["emptyDir"] = {}
                adapted.note(
                    workload.id, f"{source} volume {volume.get('name')} became an emptyDir: its driver is not here"
                )


def mounts_without_driver(workload: Workload) -> dict[str, str]:
    """The paths at which its containers have such a volume, each with its CSI driver or else its type."""
    drivers = {
        str(volume.get("name")): str(at(volume, "csi", "driver") or source)
        for volume in mappings_in(workload.spec.get("volumes"))
        for source in _NEEDS_A_DRIVER.intersection(volume)
        if volume[source] is not None
    }
    mounts = (mount for container in workload.containers for mount in mappings_in(container.spec.get("volumeMounts")))
    return {str(each.get("mountPath")): drivers[name] for each in mounts if (name := str(each.get("name"))) in drivers}


def _drop_unmatched_node_labels(adapted: Adapted, workload: Workload, pod: Object, supply: Supply) -> None:
    selector = mapping_at(pod, "nodeSelector")
    unmatched = [key for key, value in selector.items() if (key, str(value)) not in supply.node_labels]
    for key in unmatched:
        value = selector.pop(key)
        adapted.note(workload.id, f"nodeSelector {key}={value} dropped: no node here has that label")


def _allow_pvcs_on_any_node(adapted: Adapted, inventory: Inventory, workload: Workload) -> None:
    """Lifts ReadWriteOnce from its PVCs.

    The user's pods are all on the volume's node, where ReadWriteOnce admits them together. Here they move.
    """
    for pvc_id in filter(adapted.objects.__contains__, mounted_pvcs(inventory, workload)):
        metadata = mapping_at(adapted.objects[pvc_id], "metadata")
        metadata["annotations"] = {**mapping_at(metadata, "annotations"), ON_ANY_NODES: "true"}
        adapted.note(pvc_id, "ReadWriteOnce not enforced: its PersistentVolume would keep the pods on one node")


def _set_images(adapted: Adapted, inventory: Inventory, workload: Workload, supply: Supply) -> None:
    """Gives each container its image or the stand-in, takes its privileges, and notes what runs in it."""
    body = adapted.objects[workload.id]
    adapted.provided[workload.id] = {}
    for container in workload.containers:
        path = workload.path if workload.id.kind in OPERANDS else container.path
        spec = mapping_at(body, *path)
        image = wanted_image(workload, container, supply.chosen)
        provided = supply.images.get(image)
        adapted.provided[workload.id][container.name] = provided
        if not image:
            continue  # the API server says what is wrong with that
        spec["image"] = image if provided else STAND_IN
        if provided and only_tunes_the_kernel(workload, container):
            spec["image"] = STAND_IN
            adapted.note(workload.id, f"init container {container.name} does nothing: it would change the kernel")
        if mapping_at(spec, "securityContext").pop("privileged", False):
            adapted.note(workload.id, "privileged dropped: it could change the machine")
        if provided is None:
            why = supply.why_not.get(image, _NO_IMAGE)
            adapted.replacements.append(Replacement(str(workload.id), image, STAND_IN, Fidelity.STAND_IN, why))
            _declare_ports(spec, inventory, workload, container)
        elif provided.fidelity is not Fidelity.DOCUMENTED:
            used = f"{provided.software} {provided.version}"
            adapted.replacements.append(Replacement(str(workload.id), image, used, provided.fidelity, provided.reason))


def _drop_absent_classes(adapted: Adapted, inventory: Inventory, workload: Workload, pod: Object) -> None:
    """Removes the pod's PriorityClass and RuntimeClass unless the manifests have them.

    They are cluster-wide and often installed separately, and admission rejects a pod that names an unknown one.
    """
    for key, (kind, derived) in _CLASSES.items():
        name = pod.get(key)
        if name and name not in _BUILT_IN_CLASSES and all(class_id.name != name for class_id, _ in inventory.of(kind)):
            for field_name in (key, *derived):
                pod.pop(field_name, None)
            adapted.note(workload.id, f"{key} {name} dropped: the manifests have no such {kind}")


def _declare_ports(spec: Object, inventory: Inventory, workload: Workload, container: Container) -> None:
    """Gives the first container the ports that Services target, if the pod declares none.

    Ports need not be declared, but the stand-in listens only on those that are.
    """
    has_ports = any(sibling.ports for sibling in workload.containers)
    if container is workload.containers[0] and not has_ports:
        spec["ports"] = [{"containerPort": port} for port in _tcp_target_ports(inventory, workload)]


def _tcp_target_ports(inventory: Inventory, workload: Workload) -> list[int]:
    """The numeric target ports of the Services that select it."""
    targets = set()
    for service in inventory.services:
        if service.leads_to(workload):
            targets |= {port.target for port in service.ports if port.protocol == "TCP"}
    return sorted(target for target in targets if isinstance(target, int))


def mapping_at(body: Any, *path: str | int) -> Object:
    """The mapping at ``path``. Where the object has none, a new one, so that changing it has no effect."""
    try:
        nested = reduce(lambda value, key: value[key], path, body)
    except (KeyError, IndexError, TypeError):
        return {}
    return nested if isinstance(nested, dict) else {}


def ensure_mapping(body: Object, *path: str) -> Object:
    """The mapping at ``path``, which is added to the object if it has none."""
    for key in path:
        if not isinstance(body.get(key), dict):
            body[key] = {}
        body = body[key]
    return body


def mappings_in(entries: object) -> list[Object]:
    """The entries of a list that are mappings; none if it is no list."""
    return [entry for entry in entries if isinstance(entry, dict)] if isinstance(entries, list) else []
