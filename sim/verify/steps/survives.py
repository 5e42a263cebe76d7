"""Step 5: plans the drills, records whom they are about, and has them run."""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from sim.backends.kubernetes.drilled import Activity, Work
from sim.history import Outcome, only
from sim.manifests.discover.model import Workload
from sim.manifests.discover.volumes import node_bound_volume
from sim.result import Step
from sim.support.wording import listed
from sim.topology.object_id import ObjectId
from sim.verify.checks.repeats import shortest_name
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.pod_sources import config_maps_of
from sim.verify.cluster.recorder import outcome_of
from sim.verify.context import Verification
from sim.verify.deployment.deploy import deployed
from sim.verify.drills.drill import Drill
from sim.verify.drills.groups import Grouping
from sim.verify.drills.ledgers import keeping_ledgers
from sim.verify.drills.plan import (
    Planned,
    allowed_drills,
    keep_one_per_shape,
    plan,
    plan_for,
    servers_hit,
    with_evidence,
)
from sim.verify.drills.restart_limit import RestartLimit
from sim.verify.drills.runner import DrillRunner, record_spared, take_survey, with_answers
from sim.verify.drills.shapes import representatives
from sim.verify.drills.side_by_side import SideBySide
from sim.verify.drills.survey import Survey
from sim.verify.drills.table import chosen_drills, permissions_of
from sim.verify.events import operations as ops
from sim.verify.events.drills import DrillSubject
from sim.verify.observers import safeguards
from sim.verify.observers.attempts import DrillAttempts
from sim.verify.observers.availability import answering_port
from sim.verify.observers.clients import explore, needs_of, observing
from sim.verify.observers.journeys.observer import Journeys, tried_journeys
from sim.verify.report.time_spent import Phase
from sim.verify.steps.account import working_routes
from sim.verify.steps.results import judged_so_far, tell_so_far

Representatives = Mapping[ObjectId, ObjectId]
"""A workload → the one of the same shape that is drilled in its place."""


def survives(context: Verification) -> None:
    """Drills the workloads that run, and writes to the history what their data and their clients go through."""
    platform, options = context.once(deployed), context.options
    if options.drills == (ops.UPGRADE,):  # it runs on the old side's cluster
        return
    _record_missing_permissions(platform, options.drills)
    if not platform.cluster.capabilities.may_change_workloads:
        safeguards.require_health(platform)
    running = still_running(platform)
    recorder = platform.recorder.of(ops.SURVIVES)
    grouping = Grouping.as_one(platform) if options.complete else Grouping.predict(platform)
    with tried_journeys(platform, recorder, options.journeys, context.state.secrets, options.consent) as journeys:
        if options.journeys:
            tell_so_far(Step.SURVIVES, context)
        _run_drills(context, platform, running, journeys, grouping)


def _run_drills(
    context: Verification, platform: Deployed, running: list[Workload], journeys: Journeys, grouping: Grouping
) -> None:
    options, capabilities = context.options, platform.cluster.capabilities
    recorder = platform.recorder.of(ops.SURVIVES)
    drills = allowed_drills(chosen_drills(options.drills), options.consent, own_nodes=capabilities.controls_nodes)
    survey = take_survey(platform, options.consent, running if drills else ())
    programs = {program.id for program in platform.programs()}
    survey = replace(
        survey,
        needs=needs_of(platform),
        config_maps=config_maps_of(platform.cluster.api, platform.workloads) if options.consent else (),
        own_nodes=capabilities.controls_nodes,
        operators={
            operator.id for server in survey.servers for operator in platform.operators.get(server.workload.id, ())
        },
        holders_of_work={holder for path in journeys.paths for holder in path.holders_of_work & programs},
        on_journeys={workload for path in journeys.paths for workload in path.workloads},
    )
    planned, represented = _plan(context, platform, survey, drills, running)
    _record_plan(platform, planned, represented, {workload.id for workload in running})

    servers = [] if Activity.LEDGERS in platform.cluster.left_out else servers_hit(planned, survey)
    with keeping_ledgers(platform, options.consent, servers, reused=options.reuse) as ledgers:
        platform.say("testing write access")
        ledgers.try_all(recorder, servers)
        if not _hit_by(planned):
            return
        routes = context.once(working_routes)
        explore(platform, recorder, options, survey.needs)
        restarts = RestartLimit(platform.cluster.host, recorder.clock)

        def drill(group: Deployed, after_turn: Callable[[], None]) -> None:
            group.stopwatch.begin(Phase.CHECKING, "the servers' clients")
            own_routes, own_journeys = routes.leading_to(group.workloads), journeys.hand_over_to(group)
            with observing(group, survey.needs, own_routes, own_journeys) as clients:
                runner = DrillRunner(
                    platform=group,
                    survey=survey,
                    ledgers=ledgers,
                    clients=clients,
                    restarts=restarts,
                    running=[workload for workload in running if workload.id in group.provided],
                    options=options,
                )
                own_results = partial(judged_so_far, Step.SURVIVES, context, {group.recorder.drill_group: math.inf})
                runner.follow(plan_for(group.provided, planned), DrillAttempts(group, own_results), after_turn)

        groups = grouping.observed(path.workloads for path in journeys.paths)
        tell = partial(tell_so_far, Step.SURVIVES, context)
        if len(groups) > 1:
            SideBySide(platform, drill, tell).run(groups)
        else:
            drill(platform, tell)
        platform.stopwatch.begin(Phase.CHECKING, "the drills' results")


def still_running(platform: Deployed) -> list[Workload]:
    """The workloads that can be drilled.

    One that has started is waited for: a probe that timed out a moment ago must not cost it all its drills.
    """
    starts = only(platform.recorder.observations(ops.STARTS), ops.START)
    ready = {start.target for start in starts if start.outcome is Outcome.OK}
    started = [
        workload for workload in platform.workloads if str(workload.id) in ready and not workload.runs_to_completion
    ]
    lost = platform.wait_for(started, platform.view.is_complete, "before the drills", goal="to be ready again")
    running = {workload.id for workload in (*started, *platform.running())} - lost.keys()
    return [workload for workload in platform.workloads if workload.id in running]


def notes_on_shapes(represented: Representatives, workloads: Sequence[ObjectId]) -> Iterator[str]:
    """Says which workload was drilled for which. Those of one name get their namespace."""
    for drilled in dict.fromkeys(represented.values()):
        twins = listed(shortest_name(twin, workloads) for twin in represented if represented[twin] == drilled)
        yield f"{shortest_name(drilled, workloads)} was drilled for {twins}, of the same shape; --complete drills each"


def _record_missing_permissions(platform: Deployed, drills: Sequence[str]) -> None:
    needed: Sequence[Work] = (Activity.LEDGERS, *permissions_of(drills))
    for work in needed:
        if why := platform.cluster.left_out.get(work):
            platform.recorder.of(ops.SURVIVES).leave_out(f"to {work}", why)


def _plan(
    context: Verification, platform: Deployed, survey: Survey, drills: Sequence[Drill], running: Sequence[Workload]
) -> tuple[list[Planned], Representatives]:
    """The plan, and the workloads that another stands for.

    That takes workloads which sim has deployed: in the user's cluster two of one shape differ in their data. There the
    servers are asked instead, and the plan keeps only those whose data would survive.
    """
    options, scope = context.options, context.scope
    planned = plan(drills, survey, running, options.workloads, scope)
    if not platform.cluster.capabilities.deploys_workloads:
        spared = {workload.id for entry in planned for workload, _ in entry.spared}
        concerned = spared | {workload.id for workload in _hit_by(planned)}
        answered = with_answers(platform, survey, [workload for workload in running if workload.id in concerned])
        return with_evidence(planned, answered), {}
    if options.complete:
        return planned, {}
    in_full = [workload for workload in _hit_by(planned) if not scope or workload.id in scope.drilled]
    return keep_one_per_shape(planned, survey, representatives(survey, in_full, platform.provided))


def _hit_by(planned: Sequence[Planned]) -> list[Workload]:
    return list({target.workload.id: target.workload for entry in planned for target in entry.targets}.values())


def _record_plan(
    platform: Deployed, planned: Sequence[Planned], represented: Representatives, running: Collection[ObjectId]
) -> None:
    """Records who is spared and who is a subject of step 5. A workload that every drill spares is no subject."""
    spared = set()
    for entry in planned:
        for workload, reason in entry.spared:
            record_spared(platform, entry.drill, workload, reason)
            spared.add(workload.id)
    aimed_at = {workload.id for workload in _hit_by(planned)} | represented.keys()
    always_spared = spared - aimed_at
    for note in notes_on_shapes(represented, [workload.id for workload in platform.inventory.workloads]):
        platform.note(note)
    for workload in platform.workloads:
        if workload.runs_to_completion or workload.id in always_spared:
            continue
        port = answering_port(platform, workload)
        platform.recorder.of(ops.SURVIVES).record(
            DrillSubject(
                target=str(workload.id),
                outcome=outcome_of(workload.id in running),
                wanted=platform.view.wanted(workload),
                no_drill=workload.id not in aimed_at,
                fidelity=platform.fidelity(workload),
                service=port[0].id.name if port else "",
                real_server=bool(platform.servers_in(workload)),
                mesh=platform.mesh(workload),
                node_bound=node_bound_volume(platform.inventory, workload),
                same_as=str(represented.get(workload.id, "")),
                own_drills=_drills_of(workload, planned) if workload.id in represented else (),
            )
        )


def _drills_of(workload: Workload, planned: Sequence[Planned]) -> tuple[str, ...]:
    """The names of the drills that hit this workload."""
    return tuple(
        entry.drill.name for entry in planned if any(target.workload.id == workload.id for target in entry.targets)
    )
