"""A rollout, as by ``kubectl rollout restart``. In the user's cluster a second one takes the annotation back."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime

from sim.backends.effects import Effect
from sim.backends.kubernetes.drilled import Undo, apply_undo, undo_of
from sim.backends.kubernetes.health import HEALTHY, health_of, holds_updates_back
from sim.backends.kubernetes.permissions import Disruption, permissions
from sim.backends.kubernetes.resources import PODS, Object, name_of, uid_of
from sim.errors import SimError
from sim.manifests.discover.model import Workload
from sim.topology.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.view import CONTROLLERS, controller_of, has_ended, is_ready
from sim.verify.deployment.placement import keep_new_pods_from
from sim.verify.drills.drill import Attempt, Drill, Hit, Hits, Target, are_gone, hit_each
from sim.verify.drills.survey import READ_PDBS, Survey
from sim.verify.events.drill_facts import DrillFacts, Reason

RESTARTED = "kubectl.kubernetes.io/restartedAt"
_FIELD = f"/spec/template/metadata/annotations/{RESTARTED.replace('/', '~1')}"
_PATCH = permissions("apps", "deployments statefulsets daemonsets", "patch")


def _replaces_all_pods(survey: Survey, workload: Workload) -> bool:
    controller = survey.view.controller(workload)
    return bool(controller) and not holds_updates_back(controller)


def _two_servers_on_one_volume(survey: Survey, workload: Workload) -> Reason | None:
    """ReadWriteOnce admits two pods of one node, and not every server locks its data directory."""
    strategy = survey.view.controller(workload).get("spec", {}).get("strategy") or {}
    server = survey.server_of(workload)
    if strategy.get("type") == "RollingUpdate" and server and not server.has_no_persistent_volume:
        return Reason("a rolling update would start a second server on its volume", unless_disposable=True)
    return None


def _aim(survey: Survey, workloads: Sequence[Workload], _replaced: Collection[ObjectId]) -> list[Target]:
    return [Target(each, tuple(map(name_of, survey.view.ready_pods(each)))) for each in workloads]


def _restart(attempt: Attempt) -> Hits:
    platform = attempt.platform
    if platform.cluster.capabilities.controls_nodes:
        keep_new_pods_from(platform.cluster, _nodes_that_hold_a_volume(platform, attempt.workloads))

    def hit(workload: Workload, pod: Object) -> Hit:
        live, began_s = platform.view.controller(workload), platform.recorder.clock.now_s()
        old = [each for each in platform.view.pods(workload) if not has_ended(each)]
        resource, now = CONTROLLERS[live["kind"]], f"{datetime.now(UTC):%FT%TZ}"
        what = f"{live['kind']} {name_of(live)} gets its earlier template back"
        undo = undo_of(resource, live, what, _FIELD, (_restarted_at(live["spec"]["template"]), now))
        change: Object = {"metadata": {"annotations": {RESTARTED: now}}}
        if delay := platform.delays.pop(workload.id, None):
            change["spec"] = {"containers": delay.restored_in(live["spec"]["template"]["spec"]["containers"])}
            undo = replace(undo, patch=[*undo.patch, delay.shortening])
        platform.cluster.remember(undo)
        attempt.undos[workload.id] = undo
        platform.cluster.api.patch(resource, workload.namespace, name_of(live), {"spec": {"template": change}})
        evidence = f"{name_of(pod)} and the other pods were to be replaced"
        return Hit(began_s, evidence, are_gone(platform, workload, old))

    return hit_each(attempt, hit)


def _nodes_that_hold_a_volume(platform: Deployed, workloads: Sequence[Workload]) -> set[str]:
    """Of pods that stay until their successor is Ready. On their node it would get a ReadWriteOnce volume by luck."""
    strategies = ((each, platform.view.controller(each).get("spec", {}).get("strategy") or {}) for each in workloads)
    rolling = (each for each, strategy in strategies if strategy.get("type") == "RollingUpdate")
    with_pvc = (each for each in rolling if any(mount.claim for one in each.containers for mount in one.mounts))
    return {pod["spec"]["nodeName"] for each in with_pvc for pod in platform.view.ready_pods(each)}


def _restarted_at(pod_or_template: Object) -> str | None:
    return (pod_or_template["metadata"].get("annotations") or {}).get(RESTARTED)


def _roll_back(attempt: Attempt, recovered: Collection[ObjectId]) -> None:
    """On sim's own cluster a finished rollout stays. An undo that fails remains in the Lease, and is tried again."""
    platform, cluster, undone = attempt.platform, attempt.platform.cluster, dict[ObjectId, Undo]()
    if cluster.capabilities.controls_nodes:
        keep_new_pods_from(cluster, ())
    undoes_all = not cluster.capabilities.may_change_workloads
    for known, undo in attempt.undos.items():
        try:
            if (undoes_all or known not in recovered) and apply_undo(cluster.api, undo):
                undone[known] = undo
        except SimError:
            continue
        cluster.forget(undo)
    if undoes_all and undone:
        restarts = {known: undo.patch[1]["value"] for known, undo in undone.items()}
        _watch_rollback(platform, [each for each in attempt.workloads if each.id in undone], restarts)


def _watch_rollback(platform: Deployed, workloads: Sequence[Workload], restarts: Mapping[ObjectId, str]) -> None:
    """A changed template is a rollout too. ``restarts``: the annotation that sim had set."""
    view = platform.view

    def sims_pods(workload: Workload) -> list[Object]:
        found = (pod for pod in view.pods(workload) if not has_ended(pod))
        return [pod for pod in found if _restarted_at(pod) == restarts[workload.id]]

    def is_back(workload: Workload) -> bool:
        live = view.controller(workload)
        is_seen = bool(live) and _restarted_at(live["spec"]["template"]) != restarts[workload.id]
        return is_seen and health_of(live) == HEALTHY and view.is_complete(workload) and not sims_pods(workload)

    causes = platform.wait_for(workloads, is_back, "rolling back")
    # An ordered StatefulSet waits for a pod that is not ready, even if its template is gone.
    ordered = [each for each in workloads if each.id in causes and controller_of(each)[0] == "StatefulSet"]
    if stuck := [(each, pod) for each in ordered for pod in sims_pods(each) if not is_ready(pod)]:
        for workload, pod in stuck:
            platform.cluster.api.delete(PODS, workload.namespace, name_of(pod), {"preconditions": {"uid": uid_of(pod)}})
        causes = platform.wait_for([each for each in workloads if each.id in causes], is_back, "rolling back")
    for workload in (each for each in workloads if each.id in causes):
        kind, name = controller_of(workload)
        platform.note(
            f"{workload.id} has its earlier template back, but is not healthy ({causes[workload.id].reason})."
            f" Try: kubectl -n {workload.namespace} rollout status {kind.lower()}/{name}"
        )


DRILL = Drill(
    name="rollout",
    option="rollout",
    permissions=Disruption(
        "restart a rollout", (*_PATCH, *permissions("", "pods", "delete"), *READ_PDBS), undoing=_PATCH
    ),
    effect=Effect.DISRUPTS_PODS,
    facts=DrillFacts(
        "a rollout replaced its pod",
        not_back="Its rollout does not finish",
        all_at_once_fix="Use the strategy RollingUpdate with maxUnavailable: 0.",
        is_routine=True,
    ),
    does=f"Sets {RESTARTED} in the pod template, which replaces every pod",
    undo="the annotation is set back, which replaces them again; the rollout history keeps one more revision",
    suits=_replaces_all_pods,
    spares=_two_servers_on_one_volume,
    aim=_aim,
    inject=_restart,
    restore=_roll_back,
    in_two_turns=True,
    restores_delays=True,
)
