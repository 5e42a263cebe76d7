"""How an object changes when a new manifest is applied over it: the patch, and the fields that may not change."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from sim.manifests.read.values import amount, entries, mapping
from sim.support.marked_yaml import Plain

Manifest = Mapping[str, Any]

_HOOKS = ("helm.sh/hook", "argocd.argoproj.io/hook")
_OF_A_PVC = ("accessModes", "storageClassName", "volumeMode", "selector", "dataSource")
HOLD_DATA = frozenset({"Namespace", "PersistentVolumeClaim", "CustomResourceDefinition", "RabbitmqCluster"})
"""Kinds whose deletion deletes data."""
_IMMUTABLE = {
    "Deployment": ("spec.selector",),
    "DaemonSet": ("spec.selector",),
    "StatefulSet": ("spec.selector", "spec.serviceName", "spec.podManagementPolicy", "spec.volumeClaimTemplates"),
    "Job": ("spec.template", "spec.completionMode"),
    "PersistentVolumeClaim": tuple(f"spec.{field}" for field in _OF_A_PVC),
    "Secret": ("type",),
    "RoleBinding": ("roleRef",),
    "ClusterRoleBinding": ("roleRef",),
    "StorageClass": ("provisioner", "parameters", "reclaimPolicy", "volumeBindingMode"),
}
_DEFAULTS = {
    "podManagementPolicy": "OrderedReady",
    "completionMode": "NonIndexed",
    "volumeMode": "Filesystem",
    "type": "Opaque",
    "reclaimPolicy": "Delete",
    "volumeBindingMode": "Immediate",
}


def merge_patch(old: Manifest, new: Manifest) -> dict[str, Any]:
    """Returns a patch as ``kubectl apply``.

    What ``old`` had and ``new`` lacks is removed, and what neither names is left alone.
    """
    patch: dict[str, Any] = dict.fromkeys(old.keys() - new.keys())
    for key, value in new.items():
        if isinstance(value, dict) and isinstance(old.get(key), dict):
            patch |= {key: inner} if (inner := merge_patch(old[key], value)) else {}
        elif value != old.get(key):
            patch[key] = value
        if key in {"strategy", "updateStrategy"} and key in patch and _at(value, "type") in ("Recreate", "OnDelete"):
            patch[key] = {"rollingUpdate": None, **patch[key]}  # the API server has filled that in
    return patch


def hooks_of(manifest: Manifest) -> str:
    """Returns when Helm or Argo CD runs it, such as ``pre-upgrade`` or ``PostSync``; empty for an ordinary object."""
    annotations = mapping(_at(manifest, "metadata.annotations"))
    return ",".join(str(annotations[hook]) for hook in _HOOKS if annotations.get(hook))


def helm_events(manifest: Manifest) -> list[str]:
    """Those of a Helm hook, such as ``pre-install``; none for an ordinary object."""
    events = mapping(_at(manifest, "metadata.annotations")).get(_HOOKS[0]) or ""
    return str(events).lower().replace(",", " ").split()


def is_helm_hook(manifest: Manifest) -> bool:
    return bool(helm_events(manifest))


def helm_runs(manifest: Manifest, command: str) -> bool:
    """Whether it is a hook of ``install``, ``upgrade`` or ``rollback``."""
    return not {f"pre-{command}", f"post-{command}"}.isdisjoint(helm_events(manifest))


def is_made_anew(manifest: Manifest) -> bool:
    """Whether its tool deletes it before it is applied again, or it has deleted itself by then."""
    annotations = mapping(_at(manifest, "metadata.annotations"))
    forced = "Force=true" in str(annotations.get("argocd.argoproj.io/sync-options"))
    forced |= str(annotations.get("kustomize.toolkit.fluxcd.io/force")).lower() == "enabled"
    return forced or bool(hooks_of(manifest)) or _at(manifest, "spec.ttlSecondsAfterFinished") is not None


def immutable_changes(kind: str, old: Manifest, new: Manifest) -> list[str]:
    """The dotted paths of the fields for whose change the API server rejects the update."""
    paths = [*_IMMUTABLE.get(kind, ()), *(("data", "stringData", "binaryData") if old.get("immutable") is True else ())]
    changed = [path for path in paths if _meaning(path, old) != _meaning(path, new)]
    if kind == "Service" and _switches_headless(old, new):
        changed.append("spec.clusterIP")
    if kind == "PersistentVolumeClaim" and _size_bytes(new) < _size_bytes(old):
        changed.append("spec.resources.requests.storage")
    return [] if is_made_anew(new) else changed


def _switches_headless(old: Manifest, new: Manifest) -> bool:
    """Whether a Service becomes headless or stops being so. An ExternalName has no cluster IP to change."""
    if any(_at(service, "spec.type") == "ExternalName" for service in (old, new)):
        return False
    was_headless: bool = _at(old, "spec.clusterIP") == "None"
    is_headless: bool = _at(new, "spec.clusterIP") == "None"
    return was_headless != is_headless


def _meaning(path: str, manifest: Manifest) -> object:
    """The same for two spellings of one value."""
    name = path.rpartition(".")[2]
    return _READERS.get(name, lambda value: value)(_at(manifest, path)) or _DEFAULTS.get(name)


def _claim_templates(templates: Plain) -> object:
    meanings: list[object] = []
    for template in map(mapping, entries(templates)):
        metadata = [_at(template, f"metadata.{key}") or None for key in ("name", "labels", "annotations")]
        spec = [_meaning(f"spec.{key}", template) for key in _OF_A_PVC]
        meanings.append((metadata, spec, _size_bytes(template)))
    return meanings


_READERS: Mapping[str, Callable[[Plain], object]] = {
    "volumeClaimTemplates": _claim_templates,
    "roleRef": lambda value: (_at(value, "kind"), _at(value, "name")),
}


def _size_bytes(claim: Manifest) -> float:
    return amount(_at(claim, "spec.resources.requests.storage")) or 0


def _at(value: Any, path: str) -> Any:
    for key in path.split("."):
        value = value.get(key) if isinstance(value, Mapping) else None
    return value
