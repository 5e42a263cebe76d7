"""Finds the key that a new pod waits for after the upgrade, and why the upgrade has not added it."""

from __future__ import annotations

from sim.cluster.api import KubernetesApi
from sim.cluster.resources import CONFIG_MAPS, SECRETS, Object
from sim.manifests.audit.pod_references import required_by
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import mapping
from sim.verify.events.upgrade import KeptBecause, MissingKey

_HOLDERS = {resource.kind: resource for resource in (SECRETS, CONFIG_MAPS)}
_PARTS = ("data", "stringData", "binaryData")


def find_missing_key(api: KubernetesApi, workload: Workload, new: Inventory) -> MissingKey | None:
    """The first key that the workload requires, and that its object in the cluster lacks. Raises SimError.

    ``new`` has the new version as an installation would apply it.
    """
    for reference in required_by(workload):
        if not reference.key or reference.kind not in _HOLDERS:
            continue
        live = api.get(_HOLDERS[reference.kind], workload.namespace, reference.name)
        if live and not any(reference.key in mapping(live.get(part)) for part in _PARTS):
            written = (
                manifest
                for object_id, manifest in new.of(reference.kind)
                if (object_id.created_in, object_id.name) == (workload.namespace, reference.name)
            )
            reason = _why_kept(dict(next(written, {})), live)
            return MissingKey(kind=reference.kind, name=reference.name, key=reference.key, kept_because=reason)
    return None


def _why_kept(written: Object, live: Object) -> KeptBecause:
    if not written:
        return KeptBecause.NOT_IN_MANIFESTS
    hooks = str(at(written, "metadata", "annotations", "helm.sh/hook") or "")
    if hooks and "upgrade" not in hooks:
        return KeptBecause.INSTALL_HOOK
    return KeptBecause.IMMUTABLE if live.get("immutable") else KeptBecause.NOT_UPDATED
