"""Which drill hits which workload, and which it skips. ``--dry-run`` prints this plan, and step 5 follows it. Pure."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace

from sim.cluster.shared.consent import Consent
from sim.manifests.discover.model import Server, Workload
from sim.manifests.discover.supplied import is_supplied
from sim.support.object_id import ObjectId
from sim.verify.drills.drill import Drill, DrillTarget
from sim.verify.drills.exemptions import reason_to_skip
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import Reason
from sim.verify.scope import Scope


@dataclass(frozen=True, slots=True)
class Planned:
    """A drill with its targets, and the workloads that it skips."""

    drill: Drill
    targets: Sequence[DrillTarget]
    skipped: Sequence[tuple[Workload, Reason]]


def allowed_drills(drills: Sequence[Drill], consent: Consent | None, *, own_nodes: bool = True) -> list[Drill]:
    """The drills that may run on this cluster, each in the variant that it can have there."""
    if consent is not None:
        return [drill for drill in drills if drill.permissions and drill.permissions not in consent.left_out]
    if own_nodes:
        return list(drills)
    return [drill.without_own_nodes or drill for drill in drills]


def plan(
    drills: Sequence[Drill],
    survey: Survey,
    workloads: Sequence[Workload],
    named: Collection[ObjectId] = (),
    scope: Scope | None = None,
    *,
    is_wanted: Callable[[str, ObjectId], bool] = lambda _drill, _workload: True,
) -> list[Planned]:
    """Chooses the targets of each drill. If some workloads are ``named``, only those and their supplied servers."""
    if named:
        supplied = {needed for client in named for needed in survey.needs.get(client, ()) if is_supplied(needed)}
        workloads = [workload for workload in workloads if {workload.id, workload.created_for} & {*named, *supplied}]
    planned = []
    replaced: set[ObjectId] = set()
    for drill in drills:
        in_scope = [workload for workload in workloads if not scope or scope.hits(drill.option, workload.id)]
        wanted = [workload for workload in in_scope if is_wanted(drill.option, workload.id)]
        drill_plan = _plan_drill(drill, survey, wanted, replaced)
        planned.append(drill_plan)
        if drill.facts.replaces_pod:
            replaced |= _wholly_replaced(survey, drill_plan.targets)
    return planned


def _plan_drill(drill: Drill, survey: Survey, workloads: Sequence[Workload], replaced: Collection[ObjectId]) -> Planned:
    allowed = []
    skipped = []
    for workload in workloads:
        if not drill.suits(survey, workload):
            continue
        if is_supplied(workload.id) and not (drill.hits_supplied_servers and survey.clients_of(workload)):
            continue
        if reason := reason_to_skip(drill, survey, workload):
            skipped.append((workload, reason))
        else:
            allowed.append(workload)
    return Planned(drill, drill.select_targets(survey, allowed, replaced), skipped)


def with_evidence(planned: Sequence[Planned], survey: Survey) -> list[Planned]:
    """The plan without the targets that the servers' answers do not clear. It gains none: ``--dry-run`` has listed all.

    A workload that was skipped anyway gets the reason that its server has given.
    """
    narrowed = []
    for drill_plan in planned:
        drill = drill_plan.drill
        targets = []
        skipped = [
            (workload, reason_to_skip(drill, survey, workload) or _reason_to_skip(predicted))
            for workload, predicted in drill_plan.skipped
        ]
        for target in drill_plan.targets:
            if reason := reason_to_skip(drill, survey, target.workload):
                skipped.append((target.workload, reason))
            else:
                targets.append(target)
        narrowed.append(Planned(drill, targets, skipped))
    return narrowed


def _reason_to_skip(predicted: Reason) -> Reason:
    """The reason for a workload that the plan skips, although nothing speaks against the drill any more."""
    if not predicted.unless_disposable:
        return predicted
    why = f"its spec suggests that {predicted.why}; the server says otherwise, but sim does no more than its dry run"
    return Reason(why, unless_disposable=True)


def _wholly_replaced(survey: Survey, targets: Sequence[DrillTarget]) -> set[ObjectId]:
    """The targets that have only one pod, and no PDB that would keep it."""
    evictable = set()
    for target in targets:
        workload = target.workload
        if workload.replicas == 1 and not any(pdb.never_allows for pdb in survey.pdbs_of(workload)):
            evictable.add(workload.id)
    return evictable


def keep_one_per_shape(
    planned: Sequence[Planned], survey: Survey, alike: Mapping[ObjectId, ObjectId]
) -> tuple[list[Planned], dict[ObjectId, ObjectId]]:
    """Drops the targets that another of the same shape stands for in that drill.

    Returns the rest of the plan, and each workload that was dropped → the one that stands for it.
    """
    rescheduled = _rescheduled_in_client_tests(planned)
    thinned = []
    stood_for: dict[ObjectId, ObjectId] = {}
    for drill_plan in planned:
        hit = {target.workload.id for target in drill_plan.targets}
        twins = [target.workload for target in drill_plan.targets if alike.get(target.workload.id) in hit]
        dropped = {
            twin.id: alike[twin.id]
            for twin in twins
            if not _must_be_hit_itself(survey, twin, drill_plan.drill, rescheduled)
        }
        kept = [target for target in drill_plan.targets if target.workload.id not in dropped]
        thinned.append(replace(drill_plan, targets=kept))
        stood_for |= dropped
    return thinned, stood_for


def _rescheduled_in_client_tests(planned: Sequence[Planned]) -> set[ObjectId]:
    """The workloads whose pods get new addresses in a drill that tests their clients."""
    return {
        target.workload.id
        for drill_plan in planned
        if drill_plan.drill.tests_clients and drill_plan.drill.is_rescheduling
        for target in drill_plan.targets
    }


def _must_be_hit_itself(survey: Survey, workload: Workload, drill: Drill, rescheduled: Collection[ObjectId]) -> bool:
    """Whether no workload of the same shape can stand for it in that drill.

    Their clients may differ. So one that applications use keeps the drills that test them, and all drills unless one of
    those gives its pods new addresses. A journey's writes are in no other workload.
    """
    if workload.id in survey.on_journeys or is_supplied(workload.id):
        return True
    if survey.clients_of(workload):
        return drill.tests_clients or workload.id not in rescheduled
    return bool(survey.needs.get(workload.id)) and drill.tests_clients and not drill.is_rescheduling


def plan_for(members: Collection[ObjectId], planned: Sequence[Planned]) -> list[Planned]:
    """The plan with the targets of one drill group."""
    narrowed = []
    for drill_plan in planned:
        targets = [target for target in drill_plan.targets if target.workload.id in members]
        narrowed.append(replace(drill_plan, targets=targets))
    return narrowed


def turns_of(
    planned: Sequence[Planned], apart: Collection[ObjectId], shortened: Collection[ObjectId] = ()
) -> list[tuple[Drill, list[DrillTarget]]]:
    """The turns of all drills, in their order. The applications ``apart`` go first in a drill with two turns.

    A rollout gives the ``shortened`` their real readiness delay, so that turn comes last: each later start would wait.
    """
    turns = []
    for drill_plan in planned:
        by_turn: dict[int, list[DrillTarget]] = {}
        for target in drill_plan.targets:
            goes_first = drill_plan.drill.in_two_turns and target.workload.id in apart
            by_turn.setdefault(-1 if goes_first else target.turn, []).append(target)
        turns += [(drill_plan.drill, by_turn[number]) for number in sorted(by_turn)]

    def restores_a_delay(turn: tuple[Drill, list[DrillTarget]]) -> bool:
        drill, targets = turn
        return drill.restores_delays and any(target.workload.id in shortened for target in targets)

    return sorted(turns, key=restores_a_delay)


def servers_hit(planned: Sequence[Planned], survey: Survey) -> list[Server]:
    """One server of each workload that a drill hits. Only these get a ledger."""
    workloads = {target.workload.id: target.workload for drill_plan in planned for target in drill_plan.targets}
    return [server for workload in workloads.values() if (server := survey.server_of(workload))]
