"""What belongs to a custom resource by its owner references, and whether its operator has finished. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from sim.cluster.inspection.health import HEALTHY, health_of
from sim.cluster.inspection.pod_status import has_ended, is_ready
from sim.cluster.resources import JOBS, Object, name_of, namespace_of, uid_of
from sim.support.object_id import ObjectId
from sim.verify.cluster.view import CONTROLLERS, WorkloadView, owner_of


@dataclass(frozen=True, slots=True)
class Owned:
    """``live`` is the resource. ``pods`` are by their controller, which may be a Job or the resource itself."""

    live: Object
    controllers: Mapping[ObjectId, Object]
    pods: Mapping[ObjectId, Sequence[Object]]

    @classmethod
    def read(cls, view: WorkloadView, resource: ObjectId, live: Object) -> Owned:
        controllers = owned_among((body for kind in CONTROLLERS.values() for body in view.objects(kind)), live)
        by_name = {(owner.kind, owner.name): owner for owner in (*controllers, resource)}
        pods: dict[ObjectId, list[Object]] = {}
        for pod in view.pods_in(resource.created_in):
            owner = by_name.get(owner_of(pod))
            if owner and (owner != resource or (_is_owned(pod, live) and not has_ended(pod))):
                pods.setdefault(owner, []).append(pod)
        return cls(live, controllers, pods)

    @property
    def all_pods(self) -> list[Object]:
        return [pod for pods in self.pods.values() for pod in pods]

    @property
    def lasting_pods(self) -> dict[ObjectId, Sequence[Object]]:
        return {owner: pods for owner, pods in self.pods.items() if owner.kind != JOBS.kind}

    @property
    def images(self) -> set[str]:
        specs = [pod["spec"] for pod in self.all_pods]
        return {each["image"] for spec in specs for each in (*spec["containers"], *spec.get("initContainers", ()))}

    @property
    def progress(self) -> frozenset[str]:
        """The pods that are Ready or have done their work."""
        done = (pod for pod in self.all_pods if is_ready(pod) or pod["status"].get("phase") == "Succeeded")
        return frozenset(map(name_of, done))

    def is_ready(self, fewest_pods: int) -> bool:
        """Whether its pods, its controllers and its own conditions say so."""
        pods = [pod for pods in self.lasting_pods.values() for pod in pods]
        are_healthy = all(health_of(body) == HEALTHY for body in (self.live, *self.controllers.values()))
        return len(pods) >= fewest_pods and all(map(is_ready, pods)) and are_healthy

    @property
    def status(self) -> str:
        """What its operator says of it."""
        status = self.live.get("status") or {}
        failing = (each.get("message") for each in status.get("conditions") or () if each.get("status") == "False")
        said = (status.get("phase"), status.get("phaseReason"), *failing)
        return "; ".join(dict.fromkeys(str(text) for text in said if text))


def owned_among(objects: Iterable[Object], owner: Object) -> dict[ObjectId, Object]:
    return {
        ObjectId(namespace_of(body), body["kind"], name_of(body), body["apiVersion"].rpartition("/")[0]): body
        for body in objects
        if _is_owned(body, owner)
    }


def _is_owned(body: Object, owner: Object) -> bool:
    return any(reference["uid"] == uid_of(owner) for reference in body["metadata"].get("ownerReferences", ()))
