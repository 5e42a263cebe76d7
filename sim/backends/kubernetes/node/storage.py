"""The default StorageClass and its provisioner: a claim gets a volume of the engine, which goes with the claim."""

from __future__ import annotations

from sim.backends.containers import labels
from sim.backends.kubernetes.agent_context import AgentContext
from sim.backends.kubernetes.controller import Controller
from sim.backends.kubernetes.node.engine import Engine
from sim.backends.kubernetes.node.pod_spec import uid_of
from sim.backends.kubernetes.resources import CLAIMS, VOLUMES, Object, Resource, name_of, namespace_of

DRIVER = "volumes.sim.local"
PERSISTENT_VOLUME = "sim.persistent-volume"
"""The label of an engine volume that has a PersistentVolume's data; its value is that object's uid."""

_DEFAULT_CLASS = "standard"
_CLASSES = Resource("storage.k8s.io/v1", "storageclasses", "StorageClass")
_DRIVERS = Resource("storage.k8s.io/v1", "csidrivers", "CSIDriver")
_ASKED_OF = "volume.kubernetes.io/storage-provisioner"
_PROVISIONED_BY = "pv.kubernetes.io/provisioned-by"


def engine_volume_name(cluster_id: str, volume: Object) -> str:
    return labels.volume_name(cluster_id, f"pv-{uid_of(volume)}")


class Provisioner:
    """The engine's volume is created when a pod first mounts it. Its size is not limited."""

    def __init__(self, context: AgentContext, engine: Engine) -> None:
        self._context = context
        self._engine = engine
        self._claims = context.cache.store(CLAIMS)
        self._volumes = context.cache.store(VOLUMES)
        self._known: set[str] | None = None

    def start(self) -> None:
        api = self._context.api
        api.apply(_DRIVERS, {"metadata": {"name": DRIVER}, "spec": {"attachRequired": False}})
        if api.get(_CLASSES, "", _DEFAULT_CLASS) is None:
            default = {"storageclass.kubernetes.io/is-default-class": "true"}
            api.create(_CLASSES, {"metadata": {"name": _DEFAULT_CLASS, "annotations": default}, "provisioner": DRIVER})
        stores = [self._claims, self._volumes]
        Controller("provisioner", self._provision, stores).start(self._context.stopping)
        Controller("volume removal", self._remove_data, [self._volumes]).start(self._context.stopping)

    def _provision(self) -> None:
        for volume in self._volumes.objects():
            released = volume.get("status", {}).get("phase") == "Released"
            is_own = volume["metadata"].get("annotations", {}).get(_PROVISIONED_BY) == DRIVER
            if is_own and released and volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete":
                self._context.api.delete(VOLUMES, "", name_of(volume))
        for claim in self._claims.objects():
            metadata, name = claim["metadata"], f"pvc-{uid_of(claim)}"
            is_asked = metadata.get("annotations", {}).get(_ASKED_OF) == DRIVER and "deletionTimestamp" not in metadata
            if is_asked and not claim["spec"].get("volumeName") and self._volumes.get("", name) is None:
                storage_class = self._context.api.get(_CLASSES, "", claim["spec"].get("storageClassName", "-")) or {}
                self._context.api.apply(VOLUMES, _volume_for(claim, name, storage_class.get("reclaimPolicy", "Delete")))

    def _remove_data(self) -> None:
        present = {uid_of(volume) for volume in self._volumes.objects()}
        if self._known is None or self._known - present:
            # The engine is listed first: a volume that a pod creates meanwhile is then known to the cache, too.
            found = self._engine.volumes(PERSISTENT_VOLUME)
            present = {uid_of(volume) for volume in self._volumes.objects()}
            for volume in found:
                if volume["Labels"][PERSISTENT_VOLUME] not in present:
                    self._engine.remove_volume(volume["Name"])
        self._known = present


def _volume_for(claim: Object, name: str, reclaim_policy: str) -> Object:
    spec = claim["spec"]
    reference = {"namespace": namespace_of(claim), "name": name_of(claim), "uid": uid_of(claim)}
    return {
        "metadata": {"name": name, "annotations": {_PROVISIONED_BY: DRIVER}},
        "spec": {
            "accessModes": spec["accessModes"],
            "capacity": {"storage": spec["resources"]["requests"]["storage"]},
            "claimRef": {"apiVersion": "v1", "kind": CLAIMS.kind, **reference},
            "csi": {"driver": DRIVER, "volumeHandle": name},
            "persistentVolumeReclaimPolicy": reclaim_policy,
            "storageClassName": spec.get("storageClassName", ""),
        },
    }
