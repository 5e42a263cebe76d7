"""A pod is deleted, as by ``kubectl delete pod``."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from sim.cluster.permissions import Disruption, permissions
from sim.cluster.resources import PODS, Object, name_of, namespace_of, uid_of
from sim.manifests.discover.model import Workload
from sim.stacks.effects import Effect
from sim.support.object_id import ObjectId
from sim.verify.drills.drill import Attempt, Drill, DrillTarget, Hit, Hits, are_gone, first_pods, hit_each
from sim.verify.drills.survey import READ_PDBS, Survey
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.drill_names import DELETED

_WORKERS_TURN = -2
"""The workers' turn: even before the applications with several pods, against which their downtime would count."""


def _select_targets(survey: Survey, workloads: Sequence[Workload], replaced: Collection[ObjectId]) -> list[DrillTarget]:
    """Selects the first pod of each workload that no earlier drill replaces.

    The eviction of a workload's only pod was its deletion, and a start can take a minute. A journey's workers go
    first: without the other pods they would run out of jobs before their SIGTERM.
    """
    targets = first_pods(survey, [workload for workload in workloads if workload.id not in replaced], replaced)
    return [
        replace(target, turn=_WORKERS_TURN) if target.workload.id in survey.job_processors else target
        for target in targets
    ]


def _delete(attempt: Attempt) -> Hits:
    platform = attempt.platform

    def hit(workload: Workload, pod: Object) -> Hit:
        began_s = platform.recorder.clock.now_s()
        platform.cluster.api.delete(PODS, namespace_of(pod), name_of(pod), {"preconditions": {"uid": uid_of(pod)}})
        return Hit(began_s, f"{name_of(pod)} was deleted", are_gone(platform, workload, [pod]))

    return hit_each(attempt, hit)


DRILL = Drill(
    name=DELETED,
    option="delete",
    usual_turn_s=10,
    permissions=Disruption("delete a pod", (*permissions("", "pods", "delete"), *READ_PDBS)),
    effect=Effect.DISRUPTS_PODS,
    facts=DrillFacts("its pod was deleted", is_routine=True),
    does="Deletes one pod",
    undo="its controller replaces it",
    select_targets=_select_targets,
    inject=_delete,
    in_two_turns=True,
)
