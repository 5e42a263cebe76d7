"""The default StorageClass and its provisioner, a stand-in for a cloud's. The nodes' CSI plug-in mounts the volumes."""

from __future__ import annotations

from docker.errors import DockerException

from sim.cluster.agent_context import AgentContext
from sim.cluster.controller import Controller
from sim.cluster.drilled import ON_ANY_NODES
from sim.cluster.nodes.containers import DISKS, Nodes
from sim.cluster.nodes.system_objects import DRIVER
from sim.cluster.resources import CLAIMS, VOLUMES, Object, Resource, name_of, namespace_of, uid_of
from sim.engine.connection import engine_message
from sim.errors import RigError

_DEFAULT_CLASS = "standard"
_CLASSES = Resource("storage.k8s.io/v1", "storageclasses", "StorageClass")
_ASKED_OF = "volume.kubernetes.io/storage-provisioner"
_PROVISIONED_BY = "pv.kubernetes.io/provisioned-by"


class Provisioner:
    """A volume's folder is created when a pod first mounts it. Its size is not limited."""

    def __init__(self, context: AgentContext) -> None:
        self._context = context
        self._claims = context.cache.store(CLAIMS)
        self._volumes = context.cache.store(VOLUMES)

    def start(self) -> None:
        api = self._context.api
        if api.get(_CLASSES, "", _DEFAULT_CLASS) is None:
            default = {"storageclass.kubernetes.io/is-default-class": "true"}
            api.create(_CLASSES, {"metadata": {"name": _DEFAULT_CLASS, "annotations": default}, "provisioner": DRIVER})
        Controller("provisioner", self._provision, [self._claims, self._volumes]).start(self._context.stopping)
        Controller("volume removal", self._remove_released, [self._volumes]).start(self._context.stopping)

    def _provision(self) -> None:
        for claim in self._claims.objects():
            metadata = claim["metadata"]
            name = f"pvc-{uid_of(claim)}"
            is_asked = metadata.get("annotations", {}).get(_ASKED_OF) == DRIVER and "deletionTimestamp" not in metadata
            if is_asked and not claim["spec"].get("volumeName") and self._volumes.get("", name) is None:
                storage_class = self._context.api.get(_CLASSES, "", claim["spec"].get("storageClassName", "-")) or {}
                self._context.api.apply(VOLUMES, _volume_for(claim, name, storage_class.get("reclaimPolicy", "Delete")))

    def _remove_released(self) -> None:
        for volume in self._volumes.objects():
            released = volume.get("status", {}).get("phase") == "Released"
            is_own = volume["metadata"].get("annotations", {}).get(_PROVISIONED_BY) == DRIVER
            if is_own and released and volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete":
                self._remove_folder(name_of(volume))
                self._context.api.delete(VOLUMES, "", name_of(volume))

    def _remove_folder(self, name: str) -> None:
        nodes = Nodes(self._context.engine, self._context.cluster)
        try:
            for node in [node for node, state in nodes.states().items() if state == "running"][:1]:
                nodes.run(node, "rm", "-rf", f"{DISKS}/{name}")
        except (DockerException, OSError) as error:
            raise RigError(f"The volume {name} was not removed.", evidence=engine_message(error)) from error


def _volume_for(claim: Object, name: str, reclaim_policy: str) -> Object:
    spec, modes = claim["spec"], claim["spec"]["accessModes"]
    if modes == ["ReadWriteOnce"] and ON_ANY_NODES in claim["metadata"].get("annotations", {}):
        modes = ["ReadWriteMany", *modes]  # the kubelet mounts a volume in its first mode
    reference = {"namespace": namespace_of(claim), "name": name_of(claim), "uid": uid_of(claim)}
    return {
        "metadata": {"name": name, "annotations": {_PROVISIONED_BY: DRIVER}},
        "spec": {
            "accessModes": modes,
            "capacity": {"storage": spec["resources"]["requests"]["storage"]},
            "claimRef": {"apiVersion": "v1", "kind": CLAIMS.kind, **reference},
            "csi": {"driver": DRIVER, "volumeHandle": name},
            "persistentVolumeReclaimPolicy": reclaim_policy,
            "storageClassName": spec.get("storageClassName", ""),
        },
    }
