"""Refuses ``--deploy`` unless every PVC is certain to get a new volume, which is deleted with it. It only reads."""

from __future__ import annotations

import json
import shlex
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase

from sim.cluster.api import KubernetesApi
from sim.cluster.ephemeral import provisioners
from sim.cluster.resources import BETA_CLASS, VOLUMES, Object, Resource, name_of
from sim.errors import BadInput, Refused

STORAGE_CLASSES = Resource("storage.k8s.io/v1", "storageclasses", "StorageClass")
_IS_DEFAULT = ("storageclass.kubernetes.io/is-default-class", "storageclass.beta.kubernetes.io/is-default-class")


@dataclass(frozen=True, slots=True)
class Claim:
    """A PVC that will be created. ``name`` is a shell pattern; ``storage_class`` is empty for the default one."""

    namespace: str
    name: str
    storage_class: str


@dataclass(frozen=True, slots=True)
class _Obstacle:
    """Why a StorageClass cannot be used. ``untrusted``: the provisioner, if only the consent to it is missing."""

    why: str
    untrusted: str = ""


@dataclass(frozen=True, slots=True)
class _Storage:
    """A cluster's StorageClasses by name, its PersistentVolumes, and the provisioners that the user trusts."""

    classes: Mapping[str, Object]
    volumes: Sequence[Object]
    trusted: Collection[str]

    def obstacle(self, name: str) -> _Obstacle | None:
        """Why PVCs cannot have that class, or the default one if ``name`` is empty."""
        name = name or self._default_class()
        if name not in self.classes:
            return _Obstacle(f"it has no StorageClass {name}" if name else "it has no default StorageClass")
        storage_class = self.classes[name]
        provisioner = storage_class["provisioner"]
        if provisioner == "kubernetes.io/no-provisioner" or self._has_unclaimed_volume(name):
            return _Obstacle(f"with the StorageClass {name} they would bind existing PersistentVolumes")
        if parameter := provisioners.reusing_parameter(storage_class):
            return _Obstacle(f"the StorageClass {name} could give them existing data, by its parameter {parameter}")
        if storage_class.get("reclaimPolicy", "Delete") != "Delete":
            return _Obstacle(f"the StorageClass {name} retains volumes, which sim would leave behind")
        if provisioner not in self.trusted and (unknown := provisioners.what_is_unknown(storage_class)):
            why = f"the StorageClass {name} might give them existing data, since sim does not know {unknown}"
            return _Obstacle(why, untrusted=provisioner)
        return None

    def _default_class(self) -> str:
        """The one that admission chooses: the newest default, and among equally new ones the first by name."""
        defaults = [name for name in sorted(self.classes) if _is_default(self.classes[name])]
        return max(defaults, key=lambda name: self.classes[name]["metadata"].get("creationTimestamp", ""), default="")

    def _has_unclaimed_volume(self, storage_class: str) -> bool:
        return any(_class_of(volume) == storage_class for volume in self.volumes if not volume["spec"].get("claimRef"))


def require_new_volumes(api: KubernetesApi, claims: Sequence[Claim], trusted: Collection[str]) -> None:
    """Checks that no PVC could get existing data. Raises BadInput.

    ``trusted``: the provisioners with the user's consent.
    """
    if not claims:
        return
    classes = {name_of(storage_class): storage_class for storage_class in api.items(STORAGE_CLASSES)}
    storage = _Storage(classes, _list_volumes(api), trusted)
    for name in sorted({claim.storage_class for claim in claims}):
        if obstacle := storage.obstacle(name):
            usable = [candidate for candidate in classes if not storage.obstacle(candidate)]
            raise BadInput(
                f"PVCs of the manifests cannot get a new volume in the context {api.context.name}: {obstacle.why}.",
                evidence=f"usable StorageClasses: {', '.join(usable) or 'none'}",
                next_step=_next_step(obstacle, usable, trusted),
            )
    for volume in storage.volumes:
        _require_not_reserved(api, volume, claims)


def _list_volumes(api: KubernetesApi) -> Sequence[Object]:
    try:
        return api.items(VOLUMES)
    except Refused as error:
        raise BadInput(
            f"sim may not list the PersistentVolumes of the context {api.context.name}, so it cannot rule out that a"
            " PVC binds an existing one.",
            evidence=error.evidence,
            next_step="sim verify PATH --deploy --print-role prints the permissions that it needs",
        ) from error


def _require_not_reserved(api: KubernetesApi, volume: Object, claims: Sequence[Claim]) -> None:
    """Checks that the volume names none of the PVCs, whatever its class. Raises BadInput.

    A Released one counts too: some provisioners, such as minikube's, derive the directory from the PVC's name.
    """
    reference = volume["spec"].get("claimRef") or {}
    namespace = reference.get("namespace", "")
    name = reference.get("name", "")
    if any(claim.namespace == namespace and fnmatchcase(name, claim.name) for claim in claims):
        phase = volume.get("status", {}).get("phase", "Pending")
        raise BadInput(
            f"The PVC {namespace}/{name} could get the data of the PersistentVolume {name_of(volume)} in the context"
            f" {api.context.name}.",
            evidence=f"That volume is {phase}, and its claimRef names the PVC.",
            next_step="--namespace NEW for objects without a namespace; else an overlay with another namespace",
        )


def _next_step(obstacle: _Obstacle, usable: Sequence[str], trusted: Collection[str]) -> str:
    steps = []
    if obstacle.untrusted:
        setting = f"trusted_provisioners = {json.dumps([*trusted, obstacle.untrusted])}"
        steps.append(f"if it creates a new, empty volume for every PVC, put {setting} at the top of sim.toml")
    if usable:
        steps.append(f"--storage-class {shlex.quote(usable[0])}")
    return "; or ".join(steps) or "install a local or block storage provisioner, with a reclaimPolicy of Delete"


def _annotations(stored: Object) -> Mapping[str, str]:
    return stored["metadata"].get("annotations") or {}


def _is_default(storage_class: Object) -> bool:
    return any(_annotations(storage_class).get(key) == "true" for key in _IS_DEFAULT)


def _class_of(volume: Object) -> str:
    return _annotations(volume).get(BETA_CLASS, volume["spec"].get("storageClassName", ""))
