"""Applies the new side's objects over the old side's, as ``kubectl apply --prune`` does. Releases go to Helm."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from functools import partial

from sim.cluster.api import NOT_FOUND
from sim.cluster.applying import Applier, in_order
from sim.cluster.inspection.pod_status import is_ending
from sim.cluster.probing.relay import readmit_clients
from sim.cluster.resources import NETWORK_POLICIES, Object, Resource, uid_of
from sim.errors import Refused
from sim.history import Outcome
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.read.updates import (
    HOLD_DATA,
    helm_runs,
    hooks_of,
    immutable_changes,
    is_helm_hook,
    is_made_anew,
    merge_patch,
)
from sim.support.object_id import ObjectId
from sim.support.waiting import poll, wait_until
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.rollout import is_rolled_out
from sim.verify.cluster.view import CONTROLLERS
from sim.verify.deployment.applying import create_namespaces
from sim.verify.deployment.helm.command import supervise
from sim.verify.deployment.start_record import closed_port
from sim.verify.events import upgrade as events
from sim.verify.upgrade.releases import ReleaseUpdate

_INVALID = "422"
_SERVER_SIDE_MANAGER = "sim-server-side"
_DELETION_TIMEOUT_S = 300.0
_OPERATOR_TIMEOUT_S = _APPLY_RETRY_TIMEOUT_S = 10.0
_BEFORE_THE_OTHERS = re.compile(r"pre-upgrade|PreSync")
_QUOTED_VALUE = re.compile(r"Invalid value: .*(?=: field is immutable)", re.DOTALL)


@dataclass(slots=True)
class Update:
    """The change from the old side's objects to the new side's, and what has become of it.

    ``left_out``: refused on an empty cluster, too. sim itself deletes no PVC.
    ``recreated``: rejected, and so deleted and created again. ``stuck``: rejected, and as they were.
    """

    old: Deployed
    new: Deployed
    left_out: Collection[str]
    recorder: Recorder
    releases: Sequence[ReleaseUpdate] = ()
    tries_server_side_apply: bool = False
    recreated: set[ObjectId] = field(default_factory=set)
    stuck: set[ObjectId] = field(default_factory=set)
    _applied: dict[ObjectId, Object] = field(default_factory=dict)
    _applier: Applier = field(init=False)
    _left_to_helm: set[ObjectId] = field(init=False)

    def __post_init__(self) -> None:
        self._applier = Applier(self.new.cluster.api, "sim")
        self._left_to_helm = {object_id for release in self.releases for object_id in release.objects}

    @property
    def old_objects(self) -> Mapping[ObjectId, Object]:
        return self.old.applied

    @property
    def new_objects(self) -> Mapping[ObjectId, Object]:
        return self.new.applied

    def changes(self, object_id: ObjectId) -> bool:
        """Whether the object is new, differs from the old one, or is a hook that runs again."""
        wanted = self.new_objects.get(object_id)
        runs_again = object_id.kind in {"Job", "Pod"} and bool(wanted and hooks_of(wanted))
        return wanted is not None and (wanted != self.old_objects.get(object_id) or runs_again)

    def apply(self) -> None:
        """Applies what changes: first Namespaces and NetworkPolicies, then the hooks, the rest, and the releases."""
        changed = [each for each in self.new_objects if self.changes(each) and each not in self._left_to_helm]
        create_namespaces(self.new.cluster.api, self.new_objects)
        policies = [object_id for object_id in changed if object_id.kind in {"Namespace", NETWORK_POLICIES.kind}]
        self._apply_policies(policies)
        remaining = [object_id for object_id in changed if object_id not in policies]
        hooks = self._run_hooks(remaining)
        # These would keep the new pods from their volumes. The others serve until those are Ready.
        self._prune({workload.id for workload in self.old.workloads if _mounts_pvc(workload)})
        self._apply_all([object_id for object_id in remaining if object_id not in hooks])
        if self.releases:
            self._run_helm()

    def _run_helm(self) -> None:
        operands_before = self._operand_specs(self._left_to_helm)
        policies = [each for each in self._left_to_helm if each.kind == NETWORK_POLICIES.kind]
        changes_policies = any(self.old_objects.get(each) != self.new_objects.get(each) for each in policies)
        with ExitStack() as resources:
            for release in self.releases:
                release.command.start(resources)
            commands = [release.command for release in self.releases]
            supervise(commands, check=self._admit_relay if changes_policies else lambda: None)
        for release in self.releases:
            self._settle(release)
        self._admit_relay()
        self._await_operators(self._left_to_helm, operands_before)

    def _settle(self, release: ReleaseUpdate) -> None:
        """Records what Helm has changed. If it has failed, sim goes on, so that the rest is tried too."""
        ended = release.command.ended
        assert ended  # noqa: S101 - it was supervised
        self.recorder.record(ended)
        changed = [each for each in {*release.objects, *release.command.objects} if self.changes(each)]
        hooks = [each for each in changed if is_helm_hook(self.new_objects[each])]
        if not ended.is_ok:
            self._left_to_helm -= release.objects
            self._apply_all([each for each in changed if each not in hooks])
            due = (each for each in hooks if helm_runs(self.new_objects[each], ended.command))
            self._apply_all([each for each in due if each not in self.new.view.done_jobs])
            return
        for object_id in sorted(set(changed).difference(hooks)):
            self._applied[object_id] = self._applier.get(self.new_objects[object_id]) or {}
            self._record_acceptance(object_id)

    def _apply_policies(self, policies: Collection[ObjectId]) -> None:
        """Applies them, deletes the NetworkPolicies that the new side does not have, and lets the relay in again."""
        self._apply_all(policies)
        self._prune({object_id for object_id in self.old_objects if object_id.kind == NETWORK_POLICIES.kind})
        self._admit_relay()

    def _run_hooks(self, changed: Collection[ObjectId]) -> list[ObjectId]:
        """Applies the hooks that come before the other objects, waits until they have finished, and returns them."""
        hooks = [object_id for object_id in changed if _BEFORE_THE_OTHERS.search(hooks_of(self.new_objects[object_id]))]
        self._apply_all(hooks)
        workloads = [workload for workload in self.new.workloads if workload.id in hooks]
        self.new.wait_for(workloads, self.is_done, "running the hooks", goal="to finish")
        return hooks

    def prune(self) -> None:
        """Deletes the workloads that the new side does not have."""
        self._prune({workload.id for workload in self.old.workloads})

    def is_done(self, workload: Workload) -> bool:
        """Whether its controller has seen the change, and has finished the rollout."""
        view = self.new.view
        applied = self._applied.get(workload.id)
        live = view.controller(workload)
        if applied and applied["kind"] in CONTROLLERS:
            is_same = bool(live) and uid_of(live) == uid_of(applied)
            if not is_same or live["metadata"]["generation"] < applied["metadata"]["generation"]:
                return False
        if any(map(is_ending, view.pods(workload))):
            return False
        return is_rolled_out(view, workload) and not closed_port(self.new, workload)

    def _admit_relay(self) -> None:
        for namespace in sorted({workload.namespace for workload in self.new.workloads}):
            readmit_clients(self.new.cluster, namespace)

    def _apply_all(self, chosen: Collection[ObjectId]) -> None:
        """Applies these objects, in the order that their kinds need."""
        by_identity = {id(self.new_objects[object_id]): object_id for object_id in sorted(chosen, key=str)}
        for wanted in in_order(self.new_objects[object_id] for object_id in by_identity.values()):
            object_id = by_identity[id(wanted)]
            if str(object_id) in self.left_out:
                self.stuck.add(object_id)
            else:
                self._apply(object_id, wanted)

    def _apply(self, object_id: ObjectId, wanted: Object) -> None:
        """Patches or creates one object, and records the API server's answer. A rejected one may be recreated."""
        old_object = self.old_objects.get(object_id)
        fields = self._immutable_changes(object_id)
        if self.tries_server_side_apply and old_object and not fields and not is_made_anew(wanted):
            self._try_server_side_apply(object_id, old_object, wanted)
        try:
            if is_made_anew(wanted) and object_id.kind not in HOLD_DATA and self._applier.get(wanted):
                self._delete(object_id, wanted, wait=True)
            self._applied[object_id] = self._patch(object_id, old_object, wanted) or self._create(wanted)
        except Refused as error:
            message = _QUOTED_VALUE.sub("Invalid value", error.evidence)
            rejected = events.Update(target=str(object_id), outcome=Outcome.FAILED, immutable=fields, code=error.code)
            self.recorder.record(replace(rejected, message=message))
            if old_object is not None and error.code == _INVALID and self._recreate(object_id, old_object, wanted):
                self.recreated.add(object_id)
            else:
                self.stuck.add(object_id)
        else:
            self._record_acceptance(object_id)

    def _immutable_changes(self, object_id: ObjectId) -> tuple[str, ...]:
        """Those in the manifests, before sim has adapted them."""
        if object_id not in self.old_objects:
            return ()
        old, new = (side.inventory.objects[object_id] for side in (self.old, self.new))
        return tuple(immutable_changes(object_id.kind, old, new))

    def _record_acceptance(self, object_id: ObjectId) -> None:
        fields, old_object = self._immutable_changes(object_id), self.old_objects.get(object_id)
        as_applied = immutable_changes(object_id.kind, old_object, self.new_objects[object_id]) if old_object else None
        self.recorder.record(
            events.Update(
                target=str(object_id), outcome=Outcome.OK, immutable=fields, as_written=list(fields) == as_applied
            )
        )

    def _try_server_side_apply(self, object_id: ObjectId, old_object: Object, wanted: Object) -> None:
        """Records whether the API server would accept the change from a tool such as Flux. The spec stays as it is.

        That tool must first be the only manager of the old fields, as if it had created the object: a field that
        another manager shares would not be removed. If the old version cannot be applied that way, nobody does so.
        """
        applier = Applier(self.new.cluster.api, _SERVER_SIDE_MANAGER)
        try:
            managers = applier.apply(old_object)["metadata"]["managedFields"]
            only_manager = [entry for entry in managers if entry["manager"] == _SERVER_SIDE_MANAGER]
            self.new.cluster.api.patch(*self._address(object_id, wanted), {"metadata": {"managedFields": only_manager}})
        except Refused:
            return
        try:
            applier.apply(wanted, dry_run=True)
        except Refused as error:
            message = _QUOTED_VALUE.sub("Invalid value", error.evidence)
            self.recorder.record(
                events.ServerSideUpdate(target=str(object_id), outcome=Outcome.FAILED, message=message)
            )
        else:
            self.recorder.record(events.ServerSideUpdate(target=str(object_id), outcome=Outcome.OK))

    def _patch(self, object_id: ObjectId, old_object: Object | None, wanted: Object) -> Object | None:
        """Patches the object, and returns it. None if the cluster has no such object."""
        if old_object is None:
            return None
        operands_before = self._operand_specs([object_id])
        try:
            patched = self.new.cluster.api.patch(*self._address(object_id, wanted), merge_patch(old_object, wanted))
        except Refused as error:
            if error.code != NOT_FOUND:
                raise
            return None
        self._await_operators([object_id], operands_before)
        return patched

    def _operand_specs(self, resources: Collection[ObjectId]) -> list[object]:
        """Those of the StatefulSets that operators have made for the changed ones among these."""
        operated = (each for each in self.old.workloads if each.id in resources and each.id.kind not in CONTROLLERS)
        return [self.new.view.controller(workload).get("spec") for workload in operated if self.changes(workload.id)]

    def _await_operators(self, resources: Collection[ObjectId], specs_before: list[object]) -> None:
        """An operator passes a change on to its StatefulSet, if that is affected."""
        if any(specs_before):
            clock = self.recorder.clock
            poll(lambda: self._operand_specs(resources) != specs_before, clock, deadline_s=_OPERATOR_TIMEOUT_S)

    def _create(self, wanted: Object) -> Object:
        """Creates the object, and returns it. A new kind is served a moment after its definition, so it is retried."""
        defined_kinds = (at(applied, "spec", "names", "kind") for applied in self._applied.values())
        deadline_s = _APPLY_RETRY_TIMEOUT_S if wanted["kind"] in (*defined_kinds, "Pod") else 0.0
        return poll(partial(self._applier.create, wanted), self.recorder.clock, deadline_s=deadline_s, retry=Refused)

    def _recreate(self, object_id: ObjectId, old_object: Object, wanted: Object) -> bool:
        """Deletes the object and creates it again, unless that would delete data. Returns whether it did.

        Its owner would have to do that next, and so the rest of the upgrade is tried too.
        """
        deletes_pvcs = at(old_object, "spec", "persistentVolumeClaimRetentionPolicy", "whenDeleted") == "Delete"
        if object_id.kind in HOLD_DATA or deletes_pvcs:
            return False
        try:
            self._delete(object_id, old_object, wait=True)
            self._applied[object_id] = self._create(wanted)
        except Refused:
            return False
        return True

    def _prune(self, candidates: Collection[ObjectId]) -> None:
        for object_id, old_object in self.old_objects.items():
            if object_id in candidates and object_id not in self.new_objects and object_id not in self._left_to_helm:
                self._delete(object_id, old_object, wait=False)

    def _delete(self, object_id: ObjectId, old_object: Object, *, wait: bool) -> None:
        api = self.new.cluster.api
        address = self._address(object_id, old_object)
        api.delete(*address, {"propagationPolicy": "Foreground"})
        if wait:
            gone = f"{object_id} is deleted"
            wait_until(
                lambda: "it is there" if api.get(*address) else None,
                gone,
                self.recorder.clock,
                deadline_s=_DELETION_TIMEOUT_S,
            )

    def _address(self, object_id: ObjectId, manifest: Object) -> tuple[Resource, str, str]:
        served = self._applier.served(manifest["apiVersion"], manifest["kind"])
        return served.resource, object_id.created_in if served.namespaced else "", object_id.name


def _mounts_pvc(workload: Workload) -> bool:
    return any(mount.claim for container in workload.containers for mount in container.mounts)
