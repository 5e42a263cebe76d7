"""Puts a target's objects into an API server whose controllers have not started yet."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from copy import deepcopy

from sim.cluster.applying import Applier
from sim.cluster.dry_run.objects import without_addresses
from sim.cluster.dry_run.session import MANAGER, DryRunSession
from sim.cluster.resources import NODES, PODS, Object, name_of, namespace_of, uid_of
from sim.errors import Refused
from sim.manifests.target.model import Target, workload_of
from sim.support.object_id import ObjectId
from sim.support.plain import at, mapping

OWN_NAMESPACE = "sim-placement"
BOUND = {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}}
"""The metadata by which the scheduler knows that a PVC has its volume."""
CLASSES = ("PriorityClass", "RuntimeClass", "StorageClass", "IngressClass")
LIMITS = ("LimitRange", "ResourceQuota")
_BUILT_IN_CLASSES = {("PriorityClass", "system-cluster-critical"), ("PriorityClass", "system-node-critical")}
VOLUME: Object = {
    "accessModes": ["ReadWriteOnce"],
    "capacity": {"storage": "1Gi"},
    "hostPath": {"path": "/never-mounted"},
}


class Loader:
    """``stored`` has the objects as the server has completed them, and ``unloaded`` its words for the others."""

    def __init__(self, session: DryRunSession) -> None:
        self._session = session
        self._applier = Applier(session.api, MANAGER)
        self.stored: dict[ObjectId, Object] = {}
        self.unloaded: dict[ObjectId, str] = {}

    def load(self, target: Target, new: Mapping[ObjectId, Object]) -> None:
        """Loads the nodes and pods, and whatever else ``new`` replaces or competes with."""
        namespaces = {known.namespace for known in new}
        self._session.stored |= _BUILT_IN_CLASSES
        self._session.for_each(
            {known.namespace for known in target.objects} - {""} | namespaces - {""} | {OWN_NAMESPACE}, self._open
        )
        self._load_all(target.of("Namespace", "Node", "PersistentVolume", "PersistentVolumeClaim", *CLASSES).items())
        self._load_all(
            (known, data)
            for known, data in target.of("Service").items()
            if known.namespace in namespaces or at(data, "spec", "type") in ("NodePort", "LoadBalancer")
        )
        self._load_all(
            (known, _with_strategy_of(new.get(known, {}), data))
            for known, data in target.of("Deployment", "StatefulSet", "DaemonSet", "Job").items()
            if known in new or (known.kind == "DaemonSet" and target.pools)  # it takes room on each new node
        )
        owners = {known: uid_of(data) for known, data in self.stored.items()}
        owners |= self._replica_sets(target.of("Pod").values())
        self._load_all((known, _owned(pod, owners)) for known, pod in target.of("Pod").items())
        # Last, because the pods that run need not obey them.
        self._load_all((known, data) for known, data in target.of(*LIMITS).items() if known.namespace in namespaces)

    def apply(self, data: Object) -> Object:
        """Creates or updates an object, and returns it as the server has it. Raises Refused."""
        wanted = without_addresses(data)
        if data["kind"] in {"StatefulSet", "DaemonSet"}:
            # They do not know the revisions of the loaded pods, and would replace them even if nothing has changed.
            wanted = wanted | {"spec": {**mapping(data.get("spec")), "updateStrategy": {"type": "OnDelete"}}}
        elif data["kind"] == "PersistentVolume":
            wanted = wanted | {"spec": {**VOLUME, **mapping(data.get("spec"))}}
        stored = self._applier.apply(wanted)
        self._session.stored.add((data["kind"], name_of(data)))
        return stored

    def add_node(self, node: Object) -> None:
        """Admission taints a new node as not ready."""
        self._session.api.create(NODES, node)
        self._session.api.patch(NODES, "", name_of(node), {"spec": {"taints": at(node, "spec", "taints")}})

    def _open(self, namespace: str) -> None:
        self._session.store(_core("Namespace", namespace))
        self._session.store(_core("ServiceAccount", "default", namespace))

    def _load_all(self, objects: Iterable[tuple[ObjectId, Object]]) -> None:
        self._session.for_each(objects, lambda entry: self._load(*entry))

    def _load(self, known: ObjectId, data: Object) -> None:
        spec = mapping(data.get("spec"))
        try:
            if known.kind == "Pod":
                self._session.api.create(PODS, data)
            elif known.kind == "Node":
                self.add_node(data)
            elif known.kind == "PersistentVolumeClaim" and spec.get("volumeName"):
                self.stored[known] = self._applier.create(data | {"metadata": data["metadata"] | BOUND})
                self._session.set_status(data, {"phase": "Bound", "capacity": at(spec, "resources", "requests")})
            elif (known.kind, known.name) not in _BUILT_IN_CLASSES:
                self.stored[known] = self.apply(data)
        except Refused as error:
            self.unloaded[known] = error.evidence

    def _replica_sets(self, pods: Collection[Object]) -> dict[ObjectId, str]:
        """Gives the loaded Deployments the ReplicaSets of their pods, so that an update replaces those pods."""
        revisions = Counter((workload_of(pod), at(pod, "metadata", "labels", "pod-template-hash")) for pod in pods)
        uids = {}
        for (known, revision), count in revisions.items():
            if known.kind == "Deployment" and known in self.stored:
                spec = deepcopy({key: self.stored[known]["spec"][key] for key in ("selector", "template")})
                labels = spec["template"]["metadata"]["labels"]
                labels["pod-template-hash"] = revision
                spec["selector"].setdefault("matchLabels", {})["pod-template-hash"] = revision
                metadata = {"name": f"{known.name}-{revision}", "namespace": known.namespace, "labels": labels}
                replica_set = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": metadata}
                stored = self.apply(replica_set | {"spec": spec | {"replicas": count}})
                uids[ObjectId(known.namespace, "ReplicaSet", name_of(stored), "apps")] = uid_of(stored)
        return uids


def _core(kind: str, name: str, namespace: str = "") -> Object:
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, "namespace": namespace}}


def _with_strategy_of(new: Object, old: Object) -> Object:
    """Server-side apply would keep the old strategy's defaults, which kubectl apply and helm clear."""
    strategy = at(new, "spec", "strategy")
    return old | {"spec": {**mapping(old.get("spec")), "strategy": strategy}} if strategy else old


def _owned(pod: Object, uids: Mapping[ObjectId, str]) -> Object:
    """A pod whose controller is not loaded keeps its reference, so that no other controller adopts it."""
    references = []
    for owner in pod["metadata"]["ownerReferences"]:
        known = ObjectId(namespace_of(pod), str(owner.get("kind")), str(owner.get("name")), "apps")
        references.append({"apiVersion": "apps/v1", **owner, "uid": uids.get(known, "not-loaded")})
    return pod | {"metadata": pod["metadata"] | {"ownerReferences": references}}
