"""Compares what runs after the upgrade with what was meant."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from http import HTTPStatus

from sim.cluster.applying import Applier
from sim.cluster.resources import uid_of
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.manifests.read.updates import hooks_of
from sim.support.object_id import ObjectId
from sim.support.wording import some
from sim.verify.checks.predicted.side_effects import LASTING_KINDS, removed_by, unread_changes
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import outcome_of
from sim.verify.events.upgrade import Gone, Recreated, SettingsChanged
from sim.verify.observers.http.http_requests import ask_pods
from sim.verify.observers.http.request_paths import ServicePath
from sim.verify.upgrade.services import kept_routes
from sim.verify.upgrade.transition import Transition


def lasting_uids(platform: Deployed) -> dict[ObjectId, str]:
    """The UIDs of the objects whose deletion users would notice."""
    applier = Applier(platform.cluster.api, "sim")
    lasting = {object_id: body for object_id, body in platform.applied.items() if object_id.kind in LASTING_KINDS}
    return {object_id: uid_of(live) for object_id, body in lasting.items() if (live := applier.get(body))}


def recreated_since(transition: Transition, uids_before: Mapping[ObjectId, str]) -> set[ObjectId]:
    """Without those that sim has deleted itself, since their update was rejected."""
    uids = lasting_uids(transition.after)
    return {each for each in uids if uids_before.get(each, uids[each]) != uids[each]} - transition.update.recreated


def record_side_effects(transition: Transition, ready: Sequence[Workload], routes: Sequence[ServicePath]) -> None:
    """``routes``: those that the old version has answered. Raises SimError."""
    recorder, after = transition.recorder, transition.after
    for object_id in sorted(transition.recreated):
        recorder.record(
            Recreated(target=str(object_id), outcome=Outcome.FAILED, hook=hooks_of(after.applied[object_id]))
        )
    for removed in removed_by(transition.before.inventory, after.inventory):
        if not removed.workloads or not transition.ran.isdisjoint(removed.workloads):
            recorder.record(Gone(target=str(removed.subject), outcome=Outcome.FAILED, what=removed.message))
    _record_settings(transition, ready)
    _record_missing_paths(transition, [workload for workload in ready if transition.is_replaced(workload)], routes)


def _record_settings(transition: Transition, ready: Sequence[Workload]) -> None:
    old = {workload.id: workload for workload in transition.before.workloads}
    inventory = transition.after.inventory
    lasting = {workload.id for workload in ready if not workload.runs_to_completion and not workload.created_for}
    for workload in inventory.workloads:
        if workload.id in lasting & old.keys() and (names := unread_changes(old[workload.id], workload, inventory)):
            outcome = outcome_of(transition.is_replaced(workload))
            transition.recorder.record(SettingsChanged(target=str(workload.id), outcome=outcome, names=tuple(names)))


def _record_missing_paths(
    transition: Transition, replaced: Collection[Workload], routes: Sequence[ServicePath]
) -> None:
    """A probe's path goes with its probe."""
    after = transition.after
    asked = [route for route in kept_routes(routes, after.inventory) if not route.probe]
    programs = (workload for workload in replaced if not after.has_stand_in(workload))
    pods = [(workload, pod) for workload in programs for pod in after.view.ready_pods(workload)[:1]]
    missing: dict[ObjectId, list[str]] = {}
    for workload, _, route, answer in ask_pods(after, pods, asked):
        if answer.status in {HTTPStatus.NOT_FOUND, HTTPStatus.GONE}:
            missing.setdefault(workload.id, []).append(route.path)
    for workload_id, paths in missing.items():
        what = f"its old version answered GET {some(paths)}, and the new one does not find that"
        transition.recorder.record(Gone(target=str(workload_id), outcome=Outcome.FAILED, what=what, aspect="paths"))
