"""Waits until the controllers and the scheduler have nothing left to do, and says which pods are missing then.

It stands in for what they would wait for: a kubelet that reports a pod as Ready, and a provisioner that binds a PVC.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator
from contextlib import suppress

from sim.clock import Clock
from sim.cluster.cache import Store
from sim.cluster.dry_run.objects import made_by
from sim.cluster.dry_run.session import DryRunSession
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.placement.loading import BOUND, OWN_NAMESPACE, VOLUME
from sim.cluster.resources import (
    CLAIMS,
    DAEMON_SETS,
    DEPLOYMENTS,
    PODS,
    REPLICA_SETS,
    STATEFUL_SETS,
    VOLUMES,
    Object,
    name_of,
    namespace_of,
)
from sim.errors import Refused, RigError
from sim.manifests.target.model import Shortfall, workload_of
from sim.support.object_id import ObjectId
from sim.support.plain import at
from sim.support.waiting import wait_until

_DEADLINE_S = 600.0
_STALLED_S = 60.0
_POLL_S = 0.02
_QUIET_ROUNDS = 3
_QUIET_BEFORE_FAILURE_S = 1.5
"""Longer than the scheduler's first back-off, and than the quota controller takes to release a deleted pod's share."""
_COUNTS = {
    "Deployment": ("replicas", "updatedReplicas", "readyReplicas"),
    "StatefulSet": ("replicas", "readyReplicas"),
    "DaemonSet": ("numberReady",),
}
"""The fields of a status that all equal the wanted number of pods in the end."""
_READY = {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}
_CANARY_POD = {
    "metadata": {"labels": {"app": "canary"}},
    "spec": {"nodeSelector": {"sim.local/no-such-node": ""}, "containers": [{"name": "canary", "image": "none"}]},
}
_CANARY = {
    "metadata": {"name": "canary", "namespace": OWN_NAMESPACE},
    "spec": {"selector": {"matchLabels": {"app": "canary"}}, "template": _CANARY_POD},
}


class Settling:
    """``own`` are the workloads in question, and ``preempted`` has the workload of each pod that was preempted."""

    def __init__(self, session: DryRunSession, pods: Store, own: Collection[ObjectId], clock: Clock) -> None:
        self._session = session
        self._api = session.api
        self._pods = pods
        self._clock = clock
        self._changed_s = 0.0
        self._canary = ""
        self._wanted: dict[ObjectId, int] = {}
        self.own = own
        self.preempted: list[ObjectId] = []
        self.scheduled_to: set[str] = set()
        """The nodes that have ever had a pod which is no DaemonSet's."""

    def start(self) -> None:
        self._pods.on_update(self._follow)
        self._api.create(REPLICA_SETS, _CANARY)

    def pods(self) -> list[Object]:
        return [pod for pod in self._pods.objects() if namespace_of(pod) != OWN_NAMESPACE]

    def settle(self, *, is_final: bool = True) -> list[Shortfall]:
        """Returns what is missing once nothing changes. A shortfall that ``is_final`` must last. Raises RigError."""
        began_s = self._clock.now_s()
        while True:
            quiet_since_s = self._await_quiet()
            shortfalls = list(self._shortfalls())
            now_s = self._clock.now_s()
            quiet_s = now_s - max(self._changed_s, began_s)
            unexplained = next((short.workload for short in shortfalls if not short.words), None)
            has_lasted = not (shortfalls and is_final) or quiet_s > _QUIET_BEFORE_FAILURE_S
            if self._changed_s <= quiet_since_s and not unexplained and has_lasted:
                return shortfalls
            if quiet_s > _STALLED_S or now_s - began_s > _DEADLINE_S:
                raise RigError(
                    f"The target's pods have not settled after {now_s - began_s:.0f} s.",
                    evidence=f"{unexplained} lacks pods, and Kubernetes gives no reason" if unexplained else "",
                    next_step="sim doctor",
                )

    def _await_quiet(self) -> float:
        """Returns when the rounds began. A pause proves nothing on a busy machine, but a canary's round trips do."""
        began_s = self._clock.now_s()
        for _ in range(_QUIET_ROUNDS):
            self._api.request("DELETE", PODS.path(OWN_NAMESPACE))
            what = "The scheduler answers"
            wait_until(
                self._no_new_canary, what, self._clock, deadline_s=_DEADLINE_S, poll_s=_POLL_S, next_step="sim doctor"
            )
        return began_s

    def _no_new_canary(self) -> str | None:
        """A controller replaces the canary, and the scheduler gets to it after all pods that were waiting."""
        for pod in self._pods.objects():
            if namespace_of(pod) == OWN_NAMESPACE and name_of(pod) != self._canary and _why_unschedulable(pod):
                self._canary = name_of(pod)
                return None
        return "a canary pod has got no answer"

    def _follow(self, change: str, pod: Object) -> None:
        if namespace_of(pod) == OWN_NAMESPACE:
            return
        self._changed_s = self._clock.now_s()
        if workload_of(pod).kind != "DaemonSet":
            self.scheduled_to.add(pod["spec"].get("nodeName", ""))
        if change != "DELETED":
            self._tend(pod)
        elif any(condition.get("reason") == "PreemptionByScheduler" for condition in _conditions(pod)):
            self.preempted.append(workload_of(pod))

    def _tend(self, pod: Object) -> None:
        if workload_of(pod) not in self.own or has_condition(pod, "Ready"):
            return
        namespace = namespace_of(pod)
        with suppress(Refused):  # the pod is gone, or the scheduler will say what it lacks
            if pod["spec"].get("nodeName"):
                self._api.patch(PODS, namespace, name_of(pod), _READY, "status")
                return
            for volume in pod["spec"].get("volumes", ()):
                self._provision(namespace, volume["persistentVolumeClaim"]["claimName"])

    def _provision(self, namespace: str, name: str) -> None:
        """A new volume can be in any zone. Whether a PVC outside the manifests exists is another rule's matter."""
        claim = self._api.get(CLAIMS, namespace, name)
        volume = str(at(claim, "spec", "volumeName") or "sim-any-volume")
        if not self._api.get(VOLUMES, "", volume):
            self._api.apply(VOLUMES, {"metadata": {"name": volume}, "spec": VOLUME})
        bound: Object = {"metadata": {"name": name, "namespace": namespace, **BOUND}, "spec": {"volumeName": volume}}
        if claim is None:
            bound["spec"] |= {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
            self._api.create(CLAIMS, bound)
        else:
            # The scheduler may try the pod again before its cache has the binding. Each change makes it try once more.
            bound["metadata"]["labels"] = {"sim.local/after": claim["metadata"]["resourceVersion"]}
            self._api.patch(CLAIMS, namespace, name, bound)

    def _shortfalls(self) -> Iterator[Shortfall]:
        """One without ``words`` is still being worked on."""
        pods = defaultdict(list)
        for pod in self.pods():
            if (workload := workload_of(pod)) in self.own:
                self._tend(pod)  # the watch does not report what it has found by listing
                pods[workload].append(pod)
        self._wanted.clear()
        unfinished = dict(self._unfinished())
        for workload in sorted(self.own):
            pending = [pod for pod in pods[workload] if not pod["spec"].get("nodeName")]
            wanted = self._wanted.get(workload, len(pods[workload]))
            missing = max(wanted - len(pods[workload]) + len(pending), len(pending), 1)
            if pending:
                reasons = list(map(_why_unschedulable, pending))
                yield Shortfall(workload, missing, wanted, min(reasons))
            elif workload in unfinished:
                yield Shortfall(
                    workload, missing, wanted, self._why_rejected(workload, unfinished[workload]), is_rejected=True
                )

    def _unfinished(self) -> Iterator[tuple[ObjectId, Object]]:
        for resource in (DEPLOYMENTS, STATEFUL_SETS, DAEMON_SETS):
            for found in self._api.items(resource):
                known, status = ObjectId(namespace_of(found), resource.kind, name_of(found), "apps"), found["status"]
                wanted = self._wanted[known] = found["spec"].get("replicas", status.get("desiredNumberScheduled", 0))
                counts = {status.get(key, 0) for key in _COUNTS[resource.kind]}
                if counts != {wanted} or status.get("observedGeneration") != found["metadata"]["generation"]:
                    yield known, found

    def _why_rejected(self, known: ObjectId, workload: Object) -> str:
        """What the API server answers to one more of its pods or PVCs; empty if it would accept them."""
        for made in made_by(known, workload, self._session.stored):
            made["metadata"]["name"] += "-new"
            try:
                self._api.request("POST", self._session.path(made, named=False), made, parameters={"dryRun": "All"})
            except Refused as error:
                return error.evidence
        return ""


def _conditions(pod: Object) -> list[Object]:
    return list(pod.get("status", {}).get("conditions", ()))


def _why_unschedulable(pod: Object) -> str:
    """Empty until the scheduler has tried the pod, and while it preempts others for it."""
    if pod.get("status", {}).get("nominatedNodeName"):
        return ""
    return next((str(each.get("message")) for each in _conditions(pod) if each.get("reason") == "Unschedulable"), "")
