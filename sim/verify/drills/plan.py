"""Which drill hits which workload, and which it spares. ``--dry-run`` prints this plan, and step 5 follows it. Pure."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace

from sim.backends.kubernetes.shared.consent import Consent
from sim.manifests.discover.model import Server, Workload
from sim.topology.object_id import ObjectId
from sim.verify.drills.drill import Drill, Target
from sim.verify.drills.exemptions import reason_to_spare
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import Reason
from sim.verify.scope import Scope


@dataclass(frozen=True, slots=True)
class Planned:
    drill: Drill
    targets: Sequence[Target]
    spared: Sequence[tuple[Workload, Reason]]


def allowed_drills(drills: Sequence[Drill], consent: Consent | None, *, own_nodes: bool = True) -> list[Drill]:
    if consent is None:
        return [each if own_nodes else each.without_own_nodes or each for each in drills]
    return [each for each in drills if each.permissions and each.permissions not in consent.left_out]


def plan(
    drills: Sequence[Drill],
    survey: Survey,
    workloads: Sequence[Workload],
    named: Collection[ObjectId] = (),
    scope: Scope | None = None,
) -> list[Planned]:
    """If some workloads are ``named``, only those are drilled."""
    workloads = [each for each in workloads if not named or each.id in named]
    planned, replaced = [], set[ObjectId]()
    for drill in drills:
        within = [each for each in workloads if not scope or scope.hits(drill.option, each.id)]
        reasons = [(each, reason_to_spare(drill, survey, each)) for each in within if drill.suits(survey, each)]
        targets = drill.aim(survey, [each for each, reason in reasons if reason is None], replaced)
        planned.append(Planned(drill, targets, [(each, reason) for each, reason in reasons if reason]))
        if drill.facts.replaces_pod:
            only_pods = (each.workload for each in targets if each.workload.replicas == 1)
            replaced |= {each.id for each in only_pods if not any(pdb.never_allows for pdb in survey.pdbs_of(each))}
    return planned


def once_per_shape(
    planned: Sequence[Planned], survey: Survey, alike: Mapping[ObjectId, ObjectId]
) -> tuple[list[Planned], dict[ObjectId, ObjectId]]:
    """Without the targets that another of the same shape stands for in that drill; and those, each with the other.

    Its clients may differ. So one that programs use keeps the drills that test them, and all unless one of those gives
    its pods new addresses.
    """
    moving = (each for each in planned if each.drill.tests_clients and each.drill.is_rescheduling)
    moved = {target.workload.id for each in moving for target in each.targets}

    def needs_its_own(workload: Workload, drill: Drill) -> bool:
        if survey.clients_of(workload):
            return drill.tests_clients or workload.id not in moved
        return bool(survey.needs.get(workload.id)) and drill.tests_clients and not drill.is_rescheduling

    thinned, stood_for = [], dict[ObjectId, ObjectId]()
    for each in planned:
        hit = {target.workload.id for target in each.targets}
        twins = (one.workload for one in each.targets if alike.get(one.workload.id) in hit)
        left_out = {one.id: alike[one.id] for one in twins if not needs_its_own(one, each.drill)}
        thinned.append(replace(each, targets=[one for one in each.targets if one.workload.id not in left_out]))
        stood_for |= left_out
    return thinned, stood_for


def turns_of(
    planned: Sequence[Planned], apart: Collection[ObjectId], shortened: Collection[ObjectId] = ()
) -> list[tuple[Drill, list[Target]]]:
    """In their order. The programs ``apart`` go first in a drill with two turns.

    A rollout gives the ``shortened`` their real readiness delay, so that turn comes last: each later start would wait.
    """
    turns = []
    for each in planned:
        own: dict[int, list[Target]] = {}
        for target in each.targets:
            goes_first = each.drill.in_two_turns and target.workload.id in apart
            own.setdefault(-1 if goes_first else target.turn, []).append(target)
        turns += [(each.drill, own[number]) for number in sorted(own)]
    return sorted(turns, key=lambda turn: turn[0].restores_delays and any(t.workload.id in shortened for t in turn[1]))


def servers_hit(planned: Sequence[Planned], survey: Survey) -> list[Server]:
    """Only these get a ledger: one for each workload."""
    workloads = {target.workload.id: target.workload for each in planned for target in each.targets}
    return [server for each in workloads.values() if (server := survey.server_of(each))]
