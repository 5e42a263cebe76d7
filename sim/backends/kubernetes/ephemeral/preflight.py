"""What a cluster of the user's must offer before sim creates anything in it. It only reads."""

from __future__ import annotations

import shlex
from collections.abc import Collection, Iterable
from contextlib import suppress

from sim.backends.kubernetes.api import KubernetesApi
from sim.backends.kubernetes.drilled import Activity
from sim.backends.kubernetes.permissions import RBAC, Disruption, Right, permissions
from sim.backends.kubernetes.resources import VOLUMES, Object, Resource, name_of
from sim.backends.kubernetes.shared.consent import lacking, lacking_rights
from sim.backends.kubernetes.shared.rights import NEEDS, rules_of
from sim.errors import BadInput, Refused

_STORAGE_CLASSES = Resource("storage.k8s.io/v1", "storageclasses", "StorageClass")
_IS_DEFAULT = "storageclass.kubernetes.io/is-default-class"
_CORE = "pods services configmaps secrets serviceaccounts persistentvolumeclaims limitranges resourcequotas"
_RIGHTS: tuple[Right, ...] = (
    *(right for each in Activity if each is not Activity.COMMANDS for right in NEEDS[each]),
    *permissions("", "namespaces", "get list create delete", cluster_wide=True),
    *permissions("", "nodes", "list", cluster_wide=True),
    *permissions("storage.k8s.io", "storageclasses", "list", cluster_wide=True),
    *permissions("", _CORE, "get create patch"),
    *permissions("", "pods", "delete deletecollection"),
    *permissions("", "pods/exec", "get create"),
    *permissions("", "pods/eviction", "create"),
    *permissions("apps", "deployments statefulsets daemonsets", "create patch"),
    *permissions("batch", "jobs", "create delete"),
    *permissions("policy", "poddisruptionbudgets", "create list"),
    *permissions(RBAC, "roles rolebindings", "create"),
)


def cluster_role() -> Object:
    """The namespaces do not exist yet, so no Role could give these."""
    metadata = {"name": "sim-deploy"}
    return {"apiVersion": f"{RBAC}/v1", "kind": "ClusterRole", "metadata": metadata, "rules": rules_of(_RIGHTS)}


def require_permissions(api: KubernetesApi) -> None:
    """Raises BadInput."""
    for missing in lacking_rights(api, "", [Disruption("deploy", _RIGHTS)]).values():
        raise BadInput(
            f"sim may not deploy in the context {api.context.name}: {lacking(missing)}.",
            next_step="sim verify PATH --deploy --print-role prints the permissions that it needs",
        )


def require_storage(api: KubernetesApi, wanted: Collection[str]) -> None:
    """``wanted``: the classes of the PVCs, with ``""`` for the default. Raises BadInput."""
    classes = {name_of(each): each for each in api.items(_STORAGE_CLASSES)} if wanted else {}
    defaults = [
        each for each in classes.values() if (each["metadata"].get("annotations") or {}).get(_IS_DEFAULT) == "true"
    ]
    unbound = set[str]()
    with suppress(Refused):
        unbound = set(_classes_of_unbound(api.items(VOLUMES))) if wanted else set()
    for name in sorted(wanted):
        found = classes.get(name) if name else max(defaults, key=_created, default=None)
        if why := _unusable(found, name, unbound):
            usable = [each for each in classes if not _unusable(classes[each], each, unbound)]
            raise BadInput(
                f"PVCs of the manifests cannot get a volume in the context {api.context.name}: {why}.",
                evidence=f"usable StorageClasses: {', '.join(usable) or 'none'}",
                next_step=f"--storage-class {shlex.quote(usable[0])}"
                if usable
                else "install a provisioner, with a StorageClass whose reclaimPolicy is Delete",
            )


def _created(found: Object) -> str:
    return str(found["metadata"].get("creationTimestamp", ""))


def _classes_of_unbound(volumes: Iterable[Object]) -> Iterable[str]:
    available = (each for each in volumes if each.get("status", {}).get("phase") == "Available")
    return (each["spec"].get("storageClassName", "") for each in available)


def _unusable(found: Object | None, name: str, unbound: Collection[str]) -> str:
    if found is None:
        return f"it has no StorageClass {name}" if name else "it has no default StorageClass"
    if found["provisioner"] == "kubernetes.io/no-provisioner" or name_of(found) in unbound:
        return f"with the StorageClass {name_of(found)} they would bind existing PersistentVolumes"
    if found.get("reclaimPolicy", "Delete") != "Delete":
        return f"the StorageClass {name_of(found)} retains volumes, which sim would leave behind"
    return ""
