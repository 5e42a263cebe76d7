"""Applies the new side's objects over the old side's, as ``kubectl apply --prune`` does. PVCs are never deleted."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from functools import partial

from sim.backends.kubernetes.api import NOT_FOUND
from sim.backends.kubernetes.applying import Applier, in_order
from sim.backends.kubernetes.health import HEALTHY, health_of
from sim.backends.kubernetes.probing import own_pods
from sim.backends.kubernetes.resources import NETWORK_POLICIES, Object, Resource, name_of, uid_of
from sim.errors import Refused
from sim.history import Outcome
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.read.updates import HOLD_DATA, hooks_of, immutable_changes, is_made_anew, merge_patch
from sim.support.waiting import poll, wait_until
from sim.topology.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.view import CONTROLLERS, is_ending
from sim.verify.deployment.applying import create_namespaces
from sim.verify.deployment.start_record import closed_port
from sim.verify.events import operations as ops

_INVALID = "422"
_GONE_S = 300.0
_OPERATOR_S = _ESTABLISHED_S = 10.0
_BEFORE_THE_OTHERS = re.compile(r"pre-upgrade|PreSync")
_QUOTED_VALUE = re.compile(r"Invalid value: .*(?=: field is immutable)", re.DOTALL)


@dataclass(slots=True)
class Update:
    """``old_objects`` and ``new_objects`` are adapted to the cluster. ``left_out``: refused on an empty one, too.

    ``recreated``: rejected, and so deleted and created again. ``stuck``: rejected, and as they were.
    """

    old: Deployed
    new: Deployed
    old_objects: Mapping[ObjectId, Object]
    new_objects: Mapping[ObjectId, Object]
    left_out: Collection[str]
    recorder: Recorder
    recreated: set[ObjectId] = field(default_factory=set)
    stuck: set[ObjectId] = field(default_factory=set)
    _applied: dict[ObjectId, Object] = field(default_factory=dict)
    _applier: Applier = field(init=False)

    def __post_init__(self) -> None:
        self._applier = Applier(self.new.cluster.api, "sim")

    def changes(self, known: ObjectId) -> bool:
        wanted = self.new_objects.get(known)
        runs_again = known.kind in {"Job", "Pod"} and bool(wanted and hooks_of(wanted))
        return wanted is not None and (wanted != self.old_objects.get(known) or runs_again)

    def apply(self) -> None:
        changed = {known: each for known, each in self.new_objects.items() if self.changes(known)}
        create_namespaces(self.new.cluster.api, self.new_objects)
        policies = [known for known in changed if known.kind in {"Namespace", NETWORK_POLICIES.kind}]
        self._apply_all(policies)
        self._prune({known for known in self.old_objects if known.kind == NETWORK_POLICIES.kind})
        self._admit_relay()
        changed = {known: each for known, each in changed.items() if known not in policies}
        first = [known for known, each in changed.items() if _BEFORE_THE_OTHERS.search(hooks_of(each))]
        self._apply_all(first)
        self.new.wait_for(
            [each for each in self.new.workloads if each.id in first],
            self.is_done,
            "running the hooks",
            goal="to finish",
        )
        # These would keep the new pods from their volumes. The others serve until those are Ready.
        self._prune({each.id for each in self.old.workloads if any(m.claim for c in each.containers for m in c.mounts)})
        self._apply_all([known for known in changed if known not in first])

    def prune(self) -> None:
        """The workloads that the new side does not have."""
        self._prune({each.id for each in self.old.workloads})

    def is_done(self, workload: Workload) -> bool:
        """Whether its controller has seen the change, and has finished the rollout."""
        view, applied = self.new.view, self._applied.get(workload.id)
        live = view.controller(workload)
        if applied and applied["kind"] in CONTROLLERS:
            is_same = bool(live) and uid_of(live) == uid_of(applied)
            if not is_same or live["metadata"]["generation"] < applied["metadata"]["generation"]:
                return False
        if (live and health_of(live) != HEALTHY) or any(map(is_ending, view.pods(workload))):
            return False
        return view.is_complete(workload) and not closed_port(self.new, workload)

    def _admit_relay(self) -> None:
        """The relay's policies follow the user's: one that was left over would isolate pods that are now open."""
        cluster = self.new.cluster
        for namespace in sorted({each.namespace for each in self.new.workloads}):
            present = cluster.api.items(NETWORK_POLICIES, namespace)
            wanted = {name_of(each): each for each in own_pods.ways_in(cluster.home, namespace, present)}
            for policy in wanted.values():
                cluster.api.apply(NETWORK_POLICIES, policy)
            for name in {name_of(each) for each in present if own_pods.is_own(each)} - wanted.keys():
                cluster.api.delete(NETWORK_POLICIES, namespace, name)

    def _apply_all(self, chosen: Collection[ObjectId]) -> None:
        known_as = {id(self.new_objects[known]): known for known in sorted(chosen, key=str)}
        for wanted in in_order(self.new_objects[known] for known in known_as.values()):
            known = known_as[id(wanted)]
            if str(known) in self.left_out:
                self.stuck.add(known)
            else:
                self._apply(known, wanted)

    def _apply(self, known: ObjectId, wanted: Object) -> None:
        was, written = self.old_objects.get(known), (self.old.inventory.objects, self.new.inventory.objects)
        fields = immutable_changes(known.kind, written[0][known], written[1][known]) if was else []
        record = partial(self.recorder.record, ops.UPDATE, str(known), immutable=fields)
        try:
            if was is not None and is_made_anew(wanted) and known.kind not in HOLD_DATA:
                self._delete(known, was, wait=True)
            self._applied[known] = self._patched(known, was, wanted) or self._created(wanted)
        except Refused as error:
            record(Outcome.FAILED, code=error.code, message=_QUOTED_VALUE.sub("Invalid value", error.evidence))
            is_done = was is not None and error.code == _INVALID and self._recreate(known, was, wanted)
            (self.recreated if is_done else self.stuck).add(known)
        else:
            record(Outcome.OK, as_written=bool(was) and fields == immutable_changes(known.kind, was or {}, wanted))

    def _patched(self, known: ObjectId, was: Object | None, wanted: Object) -> Object | None:
        """None if the cluster has no such object."""
        if was is None:
            return None
        operated = [each for each in self.old.workloads if each.id == known and known.kind not in CONTROLLERS]
        before = [self.old.view.controller(each).get("spec") for each in operated]
        try:
            patched = self.new.cluster.api.patch(*self._address(known, wanted), merge_patch(was, wanted))
        except Refused as error:
            if error.code != NOT_FOUND:
                raise
            return None
        if any(before):  # an operator passes the change on to its StatefulSet, if that is affected
            view, clock = self.new.view, self.recorder.clock
            poll(
                lambda: before != [view.controller(each).get("spec") for each in operated],
                clock,
                deadline_s=_OPERATOR_S,
            )
        return patched

    def _created(self, wanted: Object) -> Object:
        """A new kind is served a moment after its definition."""
        defined = (at(each, "spec", "names", "kind") for each in self._applied.values())
        deadline_s = _ESTABLISHED_S if wanted["kind"] in (*defined, "Pod") else 0.0
        return poll(partial(self._applier.create, wanted), self.recorder.clock, deadline_s=deadline_s, retry=Refused)

    def _recreate(self, known: ObjectId, was: Object, wanted: Object) -> bool:
        """What its owner would have to do next, so that the rest of the upgrade is tried too."""
        if (
            known.kind in HOLD_DATA
            or at(was, "spec", "persistentVolumeClaimRetentionPolicy", "whenDeleted") == "Delete"
        ):
            return False
        try:
            self._delete(known, was, wait=True)
            self._applied[known] = self._created(wanted)
        except Refused:
            return False
        return True

    def _prune(self, candidates: Collection[ObjectId]) -> None:
        for known, was in self.old_objects.items():
            if known in candidates and known not in self.new_objects:
                self._delete(known, was, wait=False)

    def _delete(self, known: ObjectId, was: Object, *, wait: bool) -> None:
        api, address = self.new.cluster.api, self._address(known, was)
        api.delete(*address, {"propagationPolicy": "Foreground"})
        if wait:
            gone = f"{known} is deleted"
            wait_until(
                lambda: "it is there" if api.get(*address) else None, gone, self.recorder.clock, deadline_s=_GONE_S
            )

    def _address(self, known: ObjectId, found: Object) -> tuple[Resource, str, str]:
        served = self._applier.served(found["apiVersion"], found["kind"])
        return served.resource, known.created_in if served.namespaced else "", known.name
