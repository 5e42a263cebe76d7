"""The updates that a cluster will refuse: by an API server's answers, or else by the best-known immutable fields."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from sim.manifests.audit.answers import Asked, ServerAnswers, causes
from sim.manifests.diff.fields import changed_fields
from sim.manifests.discover.containers import at
from sim.manifests.read.manifest_set import FieldPath, ManifestSet
from sim.manifests.read.objects import Objects
from sim.manifests.read.values import labels
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId

_SELECTOR = ("spec", "selector")
_IMMUTABLE: Mapping[str, tuple[tuple[str, ...], ...]] = {
    "Deployment": (_SELECTOR,),
    "DaemonSet": (_SELECTOR,),
    "ReplicaSet": (_SELECTOR,),
    "StatefulSet": (_SELECTOR, ("spec", "volumeClaimTemplates"), ("spec", "serviceName")),
    "Job": (("spec", "template"),),
    "PersistentVolumeClaim": (("spec", "accessModes"), ("spec", "storageClassName")),
    "RoleBinding": (("roleRef", "kind"), ("roleRef", "name")),
    "ClusterRoleBinding": (("roleRef", "name"),),
}
_RECREATING = ("helm.sh/hook", "argocd.argoproj.io/hook", "kustomize.toolkit.fluxcd.io/force")


@dataclass(frozen=True, slots=True)
class RefusedUpdate:
    """An update that a cluster will reject. ``file`` and ``line`` are in the new version."""

    object: ObjectId
    message: str
    file: str
    line: int


def is_recreated(data: Mapping[str, Plain]) -> bool:
    """Whether Helm, Argo CD or Flux deletes the old object instead of updating it."""
    annotations = labels(at(data, "metadata", "annotations"))
    forced = "Force=true" in annotations.get("argocd.argoproj.io/sync-options", "")
    return forced or any(key in annotations for key in _RECREATING)


def refused_updates(old: Objects, new: ManifestSet, answers: ServerAnswers | None) -> Iterator[RefusedUpdate]:
    found = [] if answers is None else list(_by_server(old, new.objects, answers))
    for known, data in new.objects.items():
        if known in old and (answers is None or known in answers.unchecked) and not is_recreated(data):
            found += (
                (known, f"{'.'.join(path)}: field is immutable", path)
                for path in _changed_fields(known, old, new.objects)
            )
    for known, message, path in found:
        location = new.locate(known, *path)
        yield RefusedUpdate(known, message, location.relative_to(Path.cwd()), location.line)


def _changed_fields(known: ObjectId, old: Objects, new: Objects) -> Iterator[tuple[str, ...]]:
    """An exported object also has the defaults that the server has filled in, so only what both have is compared."""
    for path in _IMMUTABLE.get(known.kind, ()):
        fields = changed_fields({"field": at(old[known], *path)}, {"field": at(new[known], *path)})
        exported = at(old[known], "metadata", "uid") is not None and path != _SELECTOR
        if any(field.new is not None or not exported for field in fields):
            yield path


def _by_server(old: Objects, new: Objects, answers: ServerAnswers) -> Iterator[tuple[ObjectId, str, FieldPath]]:
    for answer in answers.refusals:
        known = answer.subject
        for message, path, _ in causes(answer.words, new[known]):
            if answer.asked is Asked.POD:
                yield known, f"its pods: {message}", ("spec", "template")
            elif path == ("spec",) and known in old and (fields := list(_changed_fields(known, old, new))):
                # The server lists the fields that may change, not the one that has.
                yield from ((known, f"{'.'.join(field)}: field is immutable", field) for field in fields)
            else:
                yield known, message, path
