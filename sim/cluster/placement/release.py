"""Applies a deployment to a loaded target, and changes it as a release, an HPA or a Job would."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from copy import deepcopy
from dataclasses import dataclass, field

from sim.clock import Clock
from sim.cluster.api import FORBIDDEN
from sim.cluster.dry_run.objects import admissible, made_by
from sim.cluster.dry_run.session import DryRunSession
from sim.cluster.placement.loading import CLASSES, LIMITS, Loader
from sim.cluster.placement.pools import Pools
from sim.cluster.placement.settling import Settling
from sim.cluster.resources import DEPLOYMENTS, PODS, QUOTAS, STATEFUL_SETS, Object, name_of, namespace_of
from sim.errors import Refused
from sim.manifests.target.model import Placement, Shortfall, workload_of
from sim.support.object_id import ObjectId
from sim.support.plain import at, mapping
from sim.support.waiting import wait_until

CONTROLLED = ("Deployment", "StatefulSet", "DaemonSet")
SINGLE_PODS = ("Pod", "Job", "CronJob")
_INVALID = "422"
_QUOTA_DEADLINE_S = 120.0


@dataclass(slots=True, kw_only=True)
class Release:
    """``new`` are the deployment's objects, stripped. ``bounds``: the replicas that each workload's HPA allows."""

    new: Mapping[ObjectId, Object]
    bounds: Mapping[ObjectId, tuple[int, int]]
    session: DryRunSession
    loader: Loader
    settling: Settling
    placement: Placement
    clock: Clock
    workloads: dict[ObjectId, Object] = field(default_factory=dict)
    """Those that were applied, as the server has them."""

    def apply(self) -> list[Shortfall]:
        """Applies it over what runs, and returns what is missing once the rollouts have ended or stalled."""
        self._apply_all("Namespace", *CLASSES, *LIMITS)
        what = "The quotas are in force"
        wait_until(self._uncounted_quota, what, self.clock, deadline_s=_QUOTA_DEADLINE_S, next_step="sim doctor")
        self.settling.settle(is_final=False)
        self.settling.preempted.clear()
        self._apply_all("Service", "PersistentVolume", "PersistentVolumeClaim", "Job")
        # Those that have the least choice of nodes go first, so that no race decides what fits.
        for kind in ("DaemonSet", "StatefulSet"):
            self._apply_all(kind)
            self._replace_changed_pods(kind)
        self._apply_all("Deployment")
        return self.settling.settle()

    def _replace_changed_pods(self, kind: str) -> None:
        """Their rolling update deletes a pod before it creates the next, so only its end matters."""
        self.settling.settle(is_final=False)
        changed = {
            known
            for known, stored in self.workloads.items()
            if known.kind == kind
            and at(self.loader.stored.get(known), "spec", "template") not in (None, stored["spec"]["template"])
        }
        for pod in self.settling.pods():
            if workload_of(pod) in changed:
                self.session.api.delete(PODS, namespace_of(pod), name_of(pod))
        self.settling.settle(is_final=False)

    def recreate(self, shortfalls: Iterable[Shortfall]) -> None:
        """Ends the stalled rollouts by deleting the old pods first."""
        for known in (short.workload for short in shortfalls if short.workload.kind == "Deployment"):
            self._patch(known, {"strategy": {"type": "Recreate", "rollingUpdate": None}})

    def restart(self) -> None:
        """Starts a rollout of each Deployment, with its own strategy."""
        restarted = {"metadata": {"annotations": {"sim.local/restarted": "true"}}}
        for known, stored in self.workloads.items():
            if known.kind == "Deployment":
                self._patch(known, {"strategy": stored["spec"]["strategy"], "template": restarted})

    def scale_to_maxima(self) -> bool:
        """Returns whether any workload has an HPA."""
        scaled = [known for known in self.workloads if known in self.bounds]
        for known in scaled:
            self._patch(known, {"replicas": self.bounds[known][1]})
        return bool(scaled)

    def start_single_pods(self, pools: Pools) -> Iterator[Shortfall]:
        """Places one pod of each Job and CronJob in turn, and the bare Pods, which stay."""
        for known, data in self.new.items():
            is_there = known.kind == "Pod" and any(workload_of(pod) == known for pod in self.settling.pods())
            if known.kind not in SINGLE_PODS or known in self.placement.rejected or is_there:
                continue
            (pod,) = made_by(known, data, self.session.stored)
            owner = {"apiVersion": data["apiVersion"], "kind": known.kind, "name": known.name, "uid": "not-loaded"}
            pod["metadata"] |= {"name": f"{pod['metadata']['name']}-{known.kind.lower()}", "ownerReferences": [owner]}
            try:
                self.session.api.create(PODS, pod)
            except Refused as error:
                if error.code == FORBIDDEN:
                    yield Shortfall(known, 1, 1, error.evidence, is_rejected=True)
                else:
                    self.placement.left_out[known] = "the API server rejects its pod"
                continue
            yield from (short for short in pools.settle() if short.workload == known)
            if known.kind != "Pod":
                self.session.api.delete(PODS, known.namespace, name_of(pod))
                self.settling.settle(is_final=False)

    def _patch(self, known: ObjectId, spec: Object) -> None:
        resource = DEPLOYMENTS if known.kind == "Deployment" else STATEFUL_SETS
        self.session.api.patch(resource, known.namespace, known.name, {"spec": spec})

    def _uncounted_quota(self) -> str | None:
        quotas = self.session.api.items(QUOTAS)
        return next((name_of(each) for each in quotas if at(each, "status", "hard") != at(each, "spec", "hard")), None)

    def _apply_all(self, *kinds: str) -> None:
        for kind in kinds:
            for known, data in self.new.items():
                if known.kind == kind and (kind != "Job" or known in self.loader.stored):
                    self._apply(known, data)

    def _apply(self, known: ObjectId, data: Object) -> None:
        if known in self.loader.unloaded:
            self.placement.left_out[known] = "the target's own version of it could not be loaded"
            return
        try:
            stored = self.loader.apply(self._as_update(known, deepcopy(data)))
        except Refused as error:
            is_update = error.code == _INVALID and known in self.loader.stored
            if is_update or error.code == FORBIDDEN or "already allocated" in error.evidence:
                self.placement.rejected[known] = error.evidence
            else:  # on any cluster, which the dry run reports
                self.placement.left_out[known] = "the API server rejects it"
        else:
            if known.kind in CONTROLLED:
                self.workloads[known] = stored

    def _as_update(self, known: ObjectId, data: Object) -> Object:
        """Returns the object with what the cluster or an HPA has set, and what applying would leave as it is."""
        spec, old = data.get("spec"), mapping(at(self.loader.stored.get(known), "spec"))
        if not isinstance(spec, dict):
            return data
        if known.kind == "PersistentVolumeClaim":
            data["spec"] = {**old, **spec}
        if known.kind in CONTROLLED and at(spec, "template", "spec"):
            spec["template"]["spec"] = admissible(spec["template"]["spec"], self.session.stored)
        replicas = spec.get("replicas", old.get("replicas", 1))
        if known.kind in {"Deployment", "StatefulSet"} and isinstance(replicas, int):
            fewest, most = self.bounds.get(known, (replicas, replicas))
            spec["replicas"] = min(max(replicas, fewest), most) if replicas else 0  # an HPA leaves zero alone
        return data
