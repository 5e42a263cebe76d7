"""Keeps what ``--deploy`` applies from reaching beyond its namespaces, and says what that has changed. Pure."""

from __future__ import annotations

import copy
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace

from sim.cluster.drilled import STAND_IN
from sim.cluster.ephemeral import egress
from sim.cluster.operators.external_secrets import generated_secrets
from sim.cluster.probing import own_pods
from sim.cluster.resources import NETWORK_POLICIES, Object
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.kinds import is_cluster_wide
from sim.manifests.read.values import labels
from sim.servers.stores import OPERANDS
from sim.support.object_id import ObjectId
from sim.verify.deployment import allow_list, confined_pods, confined_roles
from sim.verify.deployment.adaptations import (
    Adapted,
    Supply,
    adapt,
    ensure_mapping,
    mapping_at,
    mappings_in,
    pod_template_path,
)
from sim.verify.deployment.pruning import Pruner
from sim.verify.deployment.selected_labels import selected_namespace_labels, selected_pod_labels

_LOCAL_CONTEXTS = ("kind-", "k3d-", "minikube", "docker-desktop")


@dataclass(frozen=True, slots=True)
class Confinement:
    """What keeps the workloads inside sim's namespaces.

    ``run`` is the namespace with sim's pods. ``checks``: for each of the others, its pods' first init container.
    """

    run: str
    checks: Mapping[str, Object]
    probe_image: str


def is_applied(object_id: ObjectId) -> bool:
    return (object_id.group, object_id.kind) in allow_list.KINDS


def namespaces_for(inventory: Inventory, existing: Collection[str]) -> dict[str, dict[str, str]]:
    """The namespaces to create, with their labels.

    One that exists is left alone, unless it is to have workloads: that run is refused.
    """
    objects = adapt(inventory, Supply({})).objects
    used = {
        object_id.created_in for object_id in objects if is_applied(object_id) or object_id.kind == "ExternalSecret"
    }
    with_workloads = {
        workload.namespace for workload in inventory.workloads if workload.id in objects and is_applied(workload.id)
    }
    pruner = Pruner(selected_namespace_labels(objects))
    allowed_labels = {
        object_id.name: labels(at(pruner.pruned(body, allow_list.NAMESPACE), "metadata", "labels"))
        for object_id, body in objects.items()
        if object_id.kind == "Namespace"
    }
    return {name: allowed_labels.get(name, {}) for name in sorted(used - set(existing) | with_workloads)}


def why_not_applied(object_id: ObjectId, namespaces: Collection[str]) -> str:
    """Why the object is not applied; empty if it is. An ExternalSecret is applied as a Secret."""
    if is_cluster_wide(object_id.kind):
        return "it is cluster-scoped"
    if not is_applied(object_id) and object_id.kind != "ExternalSecret":
        return "your cluster's controllers could act on it outside of sim's namespaces"
    if object_id.created_in not in namespaces:
        return "its namespace is not sim's"
    return ""


def confine(adapted: Adapted, inventory: Inventory, confinement: Confinement) -> None:
    """Removes from ``adapted`` the objects and fields that could reach beyond sim's namespaces."""
    selected = selected_pod_labels(adapted.objects)
    _note_dropped_from_namespaces(adapted, confinement.checks)
    _leave_out_objects(adapted, confinement.checks)
    _generate_secrets(adapted)
    for object_id in adapted.objects:
        for change in _confine_object(adapted, object_id, Pruner(selected), confinement):
            adapted.note(object_id, change)
    for workload in inventory.workloads:
        if workload.id in adapted.objects:
            _confine_pods(adapted, workload, confinement)


def use_loaded_images(adapted: Adapted, inventory: Inventory, context_name: str) -> None:
    """Lets the nodes of a local cluster run an image that was loaded into them, although its pod always pulls.

    Elsewhere the policy stays: a node may have an older image under the same tag.
    """
    if not context_name.startswith(_LOCAL_CONTEXTS):
        return
    for workload in inventory.workloads:
        body = adapted.objects.get(workload.id, {})
        if confined_pods.pull_only_if_absent(mapping_at(body, *pod_template_path(workload.id.kind), "spec")):
            adapted.note(workload.id, "imagePullPolicy became IfNotPresent, so that a loaded image is used")


def with_applied_labels(workload: Workload, applied: Mapping[ObjectId, Object]) -> Workload:
    """The workload with the labels that its confined pods have."""
    body = applied[workload.id]
    if operand := OPERANDS.get(workload.id.kind):
        template, _ = operand.templates(workload.name, body["spec"])
    else:
        template = mapping_at(body, *pod_template_path(workload.id.kind))
    return replace(workload, labels=labels(at(template, "metadata", "labels")))


def _note_dropped_from_namespaces(adapted: Adapted, namespaces: Collection[str]) -> None:
    selected = selected_namespace_labels(adapted.objects)
    for object_id, body in adapted.objects.items():
        if object_id.kind == "Namespace" and object_id.name in namespaces:
            pruner = Pruner(selected)
            pruner.pruned(body, allow_list.NAMESPACE)
            for change in _changes_by(pruner):
                adapted.note(object_id, change)


def _changes_by(pruner: Pruner) -> list[str]:
    return [f"{dropped} dropped: not on the allow-list" for dropped in pruner.dropped]


def _leave_out_objects(adapted: Adapted, namespaces: Collection[str]) -> None:
    for object_id, body in list(adapted.objects.items()):
        why = why_not_applied(object_id, namespaces)
        if not why and object_id.kind == "RoleBinding" and confined_roles.binds_unknown_role(body):
            why = "its ClusterRole may let a pod create what sim does not apply"
        if why and object_id.kind != "Namespace":
            adapted.note(object_id, f"{object_id.kind} not applied: {why}")
        if why:
            del adapted.objects[object_id]
            adapted.provided.pop(object_id, None)


def _generate_secrets(adapted: Adapted) -> None:
    """Replaces each ExternalSecret by a generated Secret: the cluster's operator would fetch the real values."""
    external = {object_id: body for object_id, body in adapted.objects.items() if object_id.kind == "ExternalSecret"}
    for object_id, secret in zip(external, generated_secrets(list(external.values())), strict=True):
        if secret:
            adapted.objects[object_id] = secret
            adapted.note(object_id, "ExternalSecret not applied: a Secret with generated values stands in for it")
        else:
            del adapted.objects[object_id]
            adapted.note(object_id, "ExternalSecret not applied: sim cannot generate its Secret")


def _confine_object(adapted: Adapted, object_id: ObjectId, pruner: Pruner, confinement: Confinement) -> Iterator[str]:
    """Replaces the object by what the allow-list has of it, narrowed to the run. Yields each change."""
    body = adapted.objects[object_id]
    template = mapping_at(body, *pod_template_path(object_id.kind))
    confined_pods.keep_downward_values(template, pruner)
    yield from confined_pods.replace_outside_volumes(mapping_at(template, "spec"))
    kind = ("", "Secret") if object_id.kind == "ExternalSecret" else (object_id.group, object_id.kind)
    body = adapted.objects[object_id] = pruner.pruned(body, allow_list.KINDS[kind])
    yield from _changes_by(pruner)
    mapping_at(body, "metadata")["namespace"] = object_id.created_in
    if object_id.kind == "Role":
        yield from confined_roles.drop_write_verbs(body)
    elif object_id.kind == "RoleBinding":
        yield from confined_roles.drop_outside_subjects(body, confinement.checks)
    elif object_id.kind == NETWORK_POLICIES.kind and (narrow := egress.narrowed(body, confinement.run)) != body:
        body.update(narrow)
        yield "egress narrowed to sim's namespaces and DNS"


def _confine_pods(adapted: Adapted, workload: Workload, confinement: Confinement) -> None:
    """Keeps its pods out of meshes and away from other namespaces' pods, and has them run the check first."""
    body = adapted.objects[workload.id]
    path = pod_template_path(workload.id.kind)
    if workload.id.kind in OPERANDS:
        pod = ensure_mapping(body, *path, "spec")
        pod.setdefault("containers", [])  # the operator's schema requires it
        _narrow_affinity(adapted, workload, mapping_at(body, "spec", "affinity"), confinement)
        resources = mapping_at(body, "spec", "resources") or own_pods.RESOURCES
    else:
        pod = mapping_at(body, *path, "spec")
        _set_up_stand_ins(body, workload, confinement.probe_image)
        resources = mapping_at(pod, "containers", 0, "resources")
    own_pods.keep_out_of_meshes(mapping_at(body, *path))
    _narrow_affinity(adapted, workload, mapping_at(pod, "affinity"), confinement)
    # With the resources of a container of the pod, it fits every quota and LimitRange that the pod does.
    check = confinement.checks[workload.namespace] | {"resources": resources}
    pod["initContainers"] = [check, *mappings_in(pod.get("initContainers"))]


def _narrow_affinity(adapted: Adapted, workload: Workload, affinity: Object, confinement: Confinement) -> None:
    written = copy.deepcopy(affinity)
    confined_pods.narrow_pod_affinity(affinity, confinement.run, confinement.checks)
    if affinity != written:
        adapted.note(workload.id, "pod affinity narrowed to sim's namespaces")


def _set_up_stand_ins(body: Object, workload: Workload, image: str) -> None:
    for container in workload.containers:
        spec = mapping_at(body, *container.path)
        if spec.get("image") == STAND_IN:
            confined_pods.turn_into_stand_in(spec, container, workload, image)
