"""Which drill hits which workload, and which it spares. ``--dry-run`` prints this plan, and step 5 follows it. Pure."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from sim.backends.kubernetes.shared.consent import Consent
from sim.checks.verify.live.drill_facts import Reason
from sim.manifests.discover.model import Server, Workload
from sim.run.verify.drills.drill import Drill, Target
from sim.run.verify.drills.sparing import reason_to_spare
from sim.run.verify.drills.survey import Survey
from sim.run.verify.incremental.scope import Scope
from sim.topology.object_id import ObjectId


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


def servers_hit(planned: Sequence[Planned], survey: Survey) -> list[Server]:
    """Only these get a ledger: one for each workload."""
    workloads = {target.workload.id: target.workload for each in planned for target in each.targets}
    return [server for each in workloads.values() if (server := survey.server_of(each))]
