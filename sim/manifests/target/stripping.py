"""Reduces an object to the fields that placement and validation need.

It is an allow-list, so that variables, commands and annotations are gone before anything can quote them.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sim.manifests.read.kinds import is_cluster_wide
from sim.support.object_id import ObjectId
from sim.support.plain import at, entries, mapping

Object = dict[str, Any]
_Shape = Mapping[str, "_Shape | None"]
"""The fields to keep. None keeps all below a field, and the shape of a list is that of its entries."""

DEFAULT_CLASS = "storageclass.kubernetes.io/is-default-class"
_SET_BY_JOB_CONTROLLER = ("controller-uid", "job-name")


def _keep(whole: str = "", **parts: _Shape) -> _Shape:
    return {**dict.fromkeys(whole.split()), **parts}


_CONTAINER = _keep(
    "name image restartPolicy",
    resources=_keep("requests limits"),
    ports=_keep("containerPort hostPort hostIP protocol"),
)
_POD = _keep(
    "nodeName nodeSelector affinity tolerations topologySpreadConstraints priorityClassName runtimeClassName "
    "hostNetwork resources restartPolicy",
    containers=_CONTAINER,
    initContainers=_CONTAINER,
    volumes=_keep("name persistentVolumeClaim"),
)
_TEMPLATE = _keep(metadata=_keep("labels"), spec=_POD)
_PVC = _keep("accessModes resources storageClassName volumeMode volumeName")
_PVC_TEMPLATE = _keep(metadata=_keep("name labels"), spec=_PVC)
_SHAPES: Mapping[str, _Shape] = {
    "Node": _keep(spec=_keep("taints unschedulable"), status=_keep("allocatable capacity")),
    "Namespace": _keep(),
    "Pod": _keep(spec=_POD),
    "Deployment": _keep(spec=_keep("replicas selector strategy", template=_TEMPLATE)),
    "StatefulSet": _keep(
        spec=_keep(
            "replicas selector serviceName podManagementPolicy ordinals",
            template=_TEMPLATE,
            volumeClaimTemplates=_PVC_TEMPLATE,
        )
    ),
    "DaemonSet": _keep(spec=_keep("selector", template=_TEMPLATE)),
    "Job": _keep(spec=_keep(template=_TEMPLATE)),
    "CronJob": _keep(spec=_keep(jobTemplate=_keep(spec=_keep(template=_TEMPLATE)))),
    "HorizontalPodAutoscaler": _keep(spec=_keep("scaleTargetRef minReplicas maxReplicas")),
    "Service": _keep(spec=_keep("type clusterIP externalName", ports=_keep("name port protocol nodePort"))),
    "Ingress": _keep(spec=_keep("ingressClassName", rules=_keep("host", http=_keep(paths=_keep("path pathType"))))),
    "PersistentVolumeClaim": _keep(spec=_PVC),
    "PersistentVolume": _keep(spec=_keep("accessModes capacity nodeAffinity storageClassName", claimRef=_keep("name"))),
    "ResourceQuota": _keep("spec"),
    "LimitRange": _keep("spec"),
    "StorageClass": _keep("provisioner reclaimPolicy volumeBindingMode allowVolumeExpansion"),
    "IngressClass": _keep(spec=_keep("controller")),
    "PriorityClass": _keep("value globalDefault preemptionPolicy"),
    "RuntimeClass": _keep("handler overhead scheduling"),
    "APIService": _keep(),
}


def in_target(known: ObjectId) -> ObjectId:
    """The object's id once it is applied."""
    return ObjectId("" if is_cluster_wide(known.kind) else known.created_in, known.kind, known.name, known.group)


def is_needed(known: ObjectId) -> bool:
    return known.kind in _SHAPES and ("." not in known.group or known.group.endswith(".k8s.io"))


def stripped(known: ObjectId, data: Object) -> Object:
    """Returns what is needed of an object that ``is_needed``, as an API server without kubelets can take it."""
    labels = dict(mapping(at(data, "metadata", "labels")))
    metadata: Object = {"name": known.name, "namespace": known.namespace, "labels": labels}
    kept: Object = {"apiVersion": data.get("apiVersion"), "kind": known.kind, "metadata": metadata}
    kept |= _pick(data, _SHAPES[known.kind])
    if known.kind == "Namespace":  # Pod Security would reject pods without their securityContext
        labels.pop("pod-security.kubernetes.io/enforce", None)
    elif known.kind == "StorageClass" and at(data, "metadata", "annotations", DEFAULT_CLASS) == "true":
        metadata["annotations"] = {DEFAULT_CLASS: "true"}
    elif known.kind == "Job" and isinstance(template := at(kept, "spec", "template", "metadata"), dict):
        own = mapping(template.get("labels")).items()
        template["labels"] = {key: value for key, value in own if not key.endswith(_SET_BY_JOB_CONTROLLER)}
    elif known.kind == "Pod":
        owners = entries(at(data, "metadata", "ownerReferences"))
        controllers = [owner for owner in owners if at(owner, "controller")]
        metadata["ownerReferences"] = _pick(controllers, _keep("apiVersion kind name controller"))
        kept["spec"] = _without_label_keys(kept.get("spec", {}))
    return kept


def _pick(value: Any, shape: _Shape) -> Any:
    if isinstance(value, list):
        return [_pick(entry, shape) for entry in value]
    fields = ((key, field) for key, field in mapping(value).items() if key in shape and field is not None)
    picked: Object = {key: field if (inner := shape[key]) is None else _pick(field, inner) for key, field in fields}
    if shape is _POD:
        picked["volumes"] = [each for each in entries(picked.get("volumes")) if at(each, "persistentVolumeClaim")]
        # No kubelet would confirm that a pod has ended.
        picked |= {"terminationGracePeriodSeconds": 0, "automountServiceAccountToken": False}
    return picked


def _without_label_keys(value: Any) -> Any:
    """An API server has merged these keys into the pod's selectors, and rejects a new pod that has both."""
    if isinstance(value, dict):
        return {key: _without_label_keys(inner) for key, inner in value.items() if not key.endswith("atchLabelKeys")}
    return list(map(_without_label_keys, value)) if isinstance(value, list) else value
