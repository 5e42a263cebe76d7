"""A rollout, as by ``kubectl rollout restart``. In the user's cluster a second one takes the annotation back."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime

from sim.cluster.drilled import Undo, apply_undo, undo_of
from sim.cluster.inspection.health import holds_updates_back
from sim.cluster.inspection.pod_status import has_ended, is_ready
from sim.cluster.permissions import Disruption, permissions
from sim.cluster.resources import PODS, Object, name_of, uid_of
from sim.errors import SimError
from sim.manifests.discover.model import Workload
from sim.stacks.effects import Effect
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.rollout import is_rolled_out
from sim.verify.cluster.shared_nodes import NodeUse
from sim.verify.cluster.view import CONTROLLERS, controller_of
from sim.verify.deployment.placement import keep_new_pods_from
from sim.verify.drills.drill import Attempt, Drill, Hit, Hits, all_pods, are_gone, hit_each, usual_node_use
from sim.verify.drills.survey import READ_PDBS, Survey
from sim.verify.events.drill_facts import DrillFacts, Reason
from sim.verify.events.drill_names import ROLLOUT

RESTARTED = "kubectl.kubernetes.io/restartedAt"
_FIELD = f"/spec/template/metadata/annotations/{RESTARTED.replace('/', '~1')}"
_PATCH = permissions("apps", "deployments statefulsets daemonsets", "patch")


def _replaces_all_pods(survey: Survey, workload: Workload) -> bool:
    """An operator would take the change of its template back."""
    controller = survey.view.controller(workload)
    return bool(controller) and not holds_updates_back(controller) and not workload.created_for


def _two_servers_on_one_volume(survey: Survey, workload: Workload) -> Reason | None:
    """Skips a server whose rolling update would start a second one on its volume.

    ReadWriteOnce admits two pods of one node, and not every server locks its data directory.
    """
    is_rolling = _updates_by_rolling(survey.view.controller(workload))
    server = survey.server_of(workload)
    if is_rolling and server and not server.has_no_persistent_volume:
        return Reason("a rolling update would start a second server on its volume", unless_disposable=True)
    return None


def _updates_by_rolling(controller: Object) -> bool:
    """Whether it is a Deployment with the strategy RollingUpdate."""
    strategy = controller.get("spec", {}).get("strategy") or {}
    return bool(strategy.get("type") == "RollingUpdate")


def _restart(attempt: Attempt) -> Hits:
    platform = attempt.platform
    if moving := _to_be_moved(attempt):
        nodes = {pod["spec"]["nodeName"] for workload in moving for pod in platform.view.ready_pods(workload)}
        keep_new_pods_from(platform.cluster, nodes)

    def hit(workload: Workload, pod: Object) -> Hit:
        live = platform.view.controller(workload)
        began_s = platform.recorder.clock.now_s()
        old_pods = [old_pod for old_pod in platform.view.pods(workload) if not has_ended(old_pod)]
        resource = CONTROLLERS[live["kind"]]
        now = f"{datetime.now(UTC):%FT%TZ}"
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
        return Hit(began_s, evidence, are_gone(platform, workload, old_pods))

    return hit_each(attempt, hit)


def _to_be_moved(attempt: Attempt) -> list[Workload]:
    """The targets with a PVC whose pods stay until their successor is Ready. None where sim cannot taint nodes.

    On the same node the successor would get a ReadWriteOnce volume by luck.
    """
    platform = attempt.platform
    if not platform.cluster.capabilities.controls_nodes:
        return []
    chosen = []
    for workload in attempt.workloads:
        has_pvc = any(mount.claim for container in workload.containers for mount in container.mounts)
        if has_pvc and _updates_by_rolling(platform.view.controller(workload)):
            chosen.append(workload)
    return chosen


def _restarted_at(pod_or_template: Object) -> str | None:
    return (pod_or_template["metadata"].get("annotations") or {}).get(RESTARTED)


def _roll_back(attempt: Attempt, recovered: Collection[ObjectId]) -> None:
    """Gives the workloads their earlier templates back; on sim's own cluster a finished rollout stays.

    An undo that fails remains in the Lease, and is tried again.
    """
    platform, cluster = attempt.platform, attempt.platform.cluster
    undone: dict[ObjectId, Undo] = {}
    if _to_be_moved(attempt):
        keep_new_pods_from(cluster, ())
    undoes_all = not cluster.capabilities.may_change_workloads
    for workload_id, undo in attempt.undos.items():
        try:
            if (undoes_all or workload_id not in recovered) and apply_undo(cluster.api, undo):
                undone[workload_id] = undo
        except SimError:
            continue
        cluster.forget(undo)
    if undoes_all and undone:
        restarts = {workload_id: undo.patch[1]["value"] for workload_id, undo in undone.items()}
        _watch_rollback(platform, [workload for workload in attempt.workloads if workload.id in undone], restarts)


def _watch_rollback(platform: Deployed, workloads: Sequence[Workload], restarts: Mapping[ObjectId, str]) -> None:
    """Waits for the rollout that the earlier template starts, and tells the user of those that do not finish.

    ``restarts``: the annotation that sim had set.
    """
    view = platform.view

    def is_back(workload: Workload) -> bool:
        live = view.controller(workload)
        if not live or _restarted_at(live["spec"]["template"]) == restarts[workload.id]:
            return False
        return is_rolled_out(view, workload) and not _pods_restarted_at(platform, workload, restarts[workload.id])

    causes = platform.wait_for(workloads, is_back, "rolling back")
    late = [workload for workload in workloads if workload.id in causes]
    if stuck := _stuck_pods(platform, late, restarts):
        for workload, pod in stuck:
            platform.cluster.api.delete(PODS, workload.namespace, name_of(pod), {"preconditions": {"uid": uid_of(pod)}})
        causes = platform.wait_for(late, is_back, "rolling back")
    for workload in workloads:
        if workload.id in causes:
            kind, name = controller_of(workload)
            platform.note(
                f"{workload.id} has its earlier template back, but is not healthy ({causes[workload.id].reason})."
                f" Try: kubectl -n {workload.namespace} rollout status {kind.lower()}/{name}"
            )


def _pods_restarted_at(platform: Deployed, workload: Workload, restarted_at: str) -> list[Object]:
    """The workload's pods that have that annotation and have not ended."""
    return [pod for pod in platform.view.pods(workload) if not has_ended(pod) and _restarted_at(pod) == restarted_at]


def _stuck_pods(
    platform: Deployed, workloads: Sequence[Workload], restarts: Mapping[ObjectId, str]
) -> list[tuple[Workload, Object]]:
    """The unready pods of sim's rollout in StatefulSets. An ordered one waits for them, even after the undo."""
    return [
        (workload, pod)
        for workload in workloads
        if controller_of(workload)[0] == "StatefulSet"
        for pod in _pods_restarted_at(platform, workload, restarts[workload.id])
        if not is_ready(pod)
    ]


DRILL = Drill(
    name=ROLLOUT,
    option="rollout",
    usual_turn_s=25,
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
    skip_reason=_two_servers_on_one_volume,
    select_targets=all_pods,
    inject=_restart,
    restore=_roll_back,
    node_use=lambda attempt: NodeUse.EXCLUSIVE if _to_be_moved(attempt) else usual_node_use(attempt),
    in_two_turns=True,
    restores_delays=True,
)
