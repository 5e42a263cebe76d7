"""Applies objects to the cluster, and records those that the API server rejects."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial

from sim.cluster.api import NOT_FOUND, KubernetesApi
from sim.cluster.applying import Applier, in_order
from sim.cluster.resources import JOBS, NAMESPACES, Object, name_of
from sim.errors import Refused
from sim.history import Outcome
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.read.kinds import is_cluster_wide, is_custom
from sim.manifests.read.updates import is_helm_hook
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.deployment import egress_block
from sim.verify.deployment.reuse import Earlier
from sim.verify.events.start import ApplyRejected, NotOperated

_TTL = "ttlSecondsAfterFinished"
_JOB_DELETION_TIMEOUT_S = 120.0
_APPLY_RETRY_TIMEOUT_S = 10.0
"""A new kind is served, and a new namespace has the ServiceAccount for a bare pod, a moment later."""


@dataclass(slots=True)
class AdaptedManifests:
    """The adapted objects of a verification, and what has become of each."""

    platform: Deployed
    objects: Mapping[ObjectId, Object]
    built_in_groups: set[str] = field(default_factory=set)
    """The API groups that the cluster serves by itself."""
    earlier: Earlier | None = None
    """On a kept cluster, what the run before has applied."""
    applied_s: dict[ObjectId, float] = field(default_factory=dict)
    """When each was sent, whether it was accepted or not."""
    rejected: set[ObjectId] = field(default_factory=set)
    left_to_helm: set[ObjectId] = field(default_factory=set)
    create_by_helm: Callable[[Collection[ObjectId]], None] = lambda _chosen: None
    """Has Helm create some of these. If it cannot, they are no longer left to it."""
    _withheld_ttls_s: dict[ObjectId, int] = field(default_factory=dict)

    def prepare_cluster(self) -> None:
        """Reads which API groups there are, and creates the namespaces that the manifests lack."""
        api = self.platform.cluster.api
        self.built_in_groups = {group["name"] for group in api.request("GET", "/apis").json()["groups"]}
        create_namespaces(api, self.objects)

    def apply(self, chosen: Iterable[ObjectId]) -> None:
        """Applies these objects in an order that works. Raises RigError if the cluster's own policy rejects one."""
        chosen = set(chosen)
        of_releases = chosen & self.left_to_helm
        self._apply_directly(chosen - of_releases)
        if of_releases:
            self.create_by_helm(of_releases)
            self._apply_directly((of_releases & self.objects.keys()) - self.applied_s.keys())

    def _apply_directly(self, chosen: Collection[ObjectId]) -> None:
        applier = Applier(self.platform.cluster.api, "sim")
        clock = self.platform.recorder.clock
        if any(object_id.kind == JOBS.kind and is_helm_hook(self.objects[object_id]) for object_id in chosen):
            restore_hooks(self.platform)
        ids_by_identity = {id(self.objects[object_id]): object_id for object_id in sorted(chosen, key=str)}
        retried_kinds = {*defined_kinds(self.objects.values()), "Pod"}
        for body in in_order(self.objects[object_id] for object_id in ids_by_identity.values()):
            object_id = ids_by_identity[id(body)]
            self.applied_s[object_id] = clock.now_s()
            deadline_s = _APPLY_RETRY_TIMEOUT_S if object_id.kind in retried_kinds else 0.0
            create = partial(self._create, applier, object_id, deadline_s)
            try:
                if self.earlier:
                    self.earlier.apply(object_id, body, create)
                else:
                    create()
            except Refused as error:
                self.record_rejection(object_id, error)

    def _create(self, applier: Applier, object_id: ObjectId, deadline_s: float) -> Object:
        self.platform.view.done_jobs.discard(object_id)
        create = partial(applier.create, self.withholding_ttl(object_id, self.objects[object_id]))
        return poll(create, self.platform.recorder.clock, deadline_s=deadline_s, retry=Refused)

    def release_jobs(self) -> None:
        """Gives the Jobs their TTL back, once their results and logs have been recorded."""
        while self._withheld_ttls_s:
            job, ttl_s = self._withheld_ttls_s.popitem()
            with suppress(Refused):  # it is not there, or your cluster does not let sim patch Jobs
                self.platform.cluster.api.patch(JOBS, job.created_in, job.name, {"spec": {_TTL: ttl_s}})

    def withholding_ttl(self, object_id: ObjectId, body: Object) -> Object:
        """A Job without its TTL: it might delete itself before sim has seen how it ended."""
        ttl_s = at(body, "spec", _TTL)
        if object_id.kind != JOBS.kind or not isinstance(ttl_s, int) or ttl_s < 0:
            return body
        self._withheld_ttls_s[object_id] = ttl_s
        return without_ttl(body)

    def require_admission(self, object_id: ObjectId, refusal: str) -> None:
        """Raises RigError if the refusal comes from a quota or a policy of the cluster, not from the manifests."""
        if self.platform.cluster.capabilities.deploys_on_foreign_nodes:
            egress_block.require_admission(self.platform.inventory, object_id, refusal)

    def require_one_interface(self, workload: Workload) -> None:
        """Raises RigError if the user's cluster has given one of its pods a second network interface."""
        if self.platform.cluster.capabilities.deploys_on_foreign_nodes:
            for pod in self.platform.view.pods(workload):
                egress_block.require_one_interface(pod)

    def record_rejection(self, object_id: ObjectId, error: Refused) -> None:
        self.require_admission(object_id, error.evidence)
        self.rejected.add(object_id)
        if "failed calling webhook" in error.evidence:  # the API server's words
            why = f"its operator did not answer: {error.evidence}"
            self.platform.recorder.record(
                NotOperated(target=str(object_id), outcome=Outcome.INDETERMINATE, message=why)
            )
            return
        no_kind = error.code == NOT_FOUND and error.evidence.startswith("no matches for kind")
        group = object_id.group
        is_built_in = "." not in group or (group in self.built_in_groups and not is_custom(object_id))
        self.platform.recorder.record(
            ApplyRejected(
                target=str(object_id),
                outcome=Outcome.FAILED,
                message=error.evidence,
                no_operator=no_kind and not is_built_in,
            )
        )


def without_ttl(body: Object) -> Object:
    if body["kind"] != JOBS.kind or at(body, "spec", _TTL) is None:
        return body
    return body | {"spec": {key: value for key, value in body["spec"].items() if key != _TTL}}


def defined_kinds(objects: Iterable[Object]) -> set[str]:
    """The kinds that the CustomResourceDefinitions among them add."""
    definitions = (body for body in objects if body["kind"] == "CustomResourceDefinition")
    return {str(at(body, "spec", "names", "kind")) for body in definitions}


def restore_hooks(platform: Deployed) -> None:
    """Creates the accounts and settings that Helm has deleted after its hooks' Jobs, for one that sim runs again."""
    applier = Applier(platform.cluster.api, "sim")
    for object_id, body in platform.applied.items():
        if is_helm_hook(body) and object_id not in platform.provided and not applier.get(body):
            with suppress(Refused):  # its rejection is known
                applier.create(body)


def delete_jobs(platform: Deployed, jobs: Collection[Workload]) -> None:
    """Returns when they are gone, with their pods."""
    for job in jobs:
        platform.cluster.api.delete(JOBS, job.namespace, job.name, {"propagationPolicy": "Foreground"})
    clock = platform.recorder.clock
    poll(lambda: not any(map(platform.view.controller, jobs)), clock, deadline_s=_JOB_DELETION_TIMEOUT_S)


def create_namespaces(api: KubernetesApi, objects: Collection[ObjectId]) -> None:
    """Creates the undeclared namespaces of the objects, as ``helm --create-namespace`` does. Step 1 reports them."""
    used = {object_id.created_in for object_id in objects if not is_cluster_wide(object_id.kind)}
    declared = {object_id.name for object_id in objects if object_id.kind == "Namespace"}
    for name in sorted(used - declared - set(map(name_of, api.items(NAMESPACES)))):
        try:
            api.create(NAMESPACES, {"metadata": {"name": name}})
        except Refused:
            continue  # no valid name: each object in it is refused with a reason
