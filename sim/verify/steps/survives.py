"""Step 5: plans the drills, records which workloads they are about, and runs them."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial

from sim.cluster.capabilities import Activity
from sim.cluster.drilled import Work
from sim.errors import RigError
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.manifests.discover.volumes import node_bound_volume
from sim.manifests.discover.workload_names import shortest_name
from sim.result import Step
from sim.support.object_id import ObjectId
from sim.support.wording import listed, some
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.missing import record_missing
from sim.verify.cluster.recorder import outcome_of
from sim.verify.context import Verification
from sim.verify.deployment.deploy import deployed
from sim.verify.drills.drill import Drill
from sim.verify.drills.faults import pairs
from sim.verify.drills.groups import Grouping, Members
from sim.verify.drills.ledgers import keeping_ledgers
from sim.verify.drills.plan import (
    Planned,
    allowed_drills,
    keep_one_per_shape,
    plan,
    plan_for,
    servers_hit,
    turns_of,
    with_evidence,
)
from sim.verify.drills.restart_limit import RestartLimit
from sim.verify.drills.runner import record_left_out, record_skipped, with_answers
from sim.verify.drills.schedule import Schedule, ScheduledTurn
from sim.verify.drills.shapes import representatives
from sim.verify.drills.shards import plan_of_shard
from sim.verify.drills.side_by_side import TrackProgress, run_side_by_side
from sim.verify.drills.survey import Survey
from sim.verify.drills.table import chosen_drills, permissions_of
from sim.verify.drills.time_budget import by_risk, drawn_pairs
from sim.verify.events import operations as ops
from sim.verify.events.drills import DrillsPlanned, DrillSubject
from sim.verify.observers import safeguards
from sim.verify.observers.availability import answering_port
from sim.verify.observers.clients import explore
from sim.verify.observers.http.http_requests import ask_services
from sim.verify.observers.journeys.observer import Journeys
from sim.verify.observers.journeys.path import paths_of
from sim.verify.observers.sockets import calls_since, list_sockets
from sim.verify.options import NO_DRILLS, LiveOptions
from sim.verify.report.time_spent import RunPhase
from sim.verify.steps.account import working_journeys, working_routes
from sim.verify.steps.copies import Copies, count_copies, further_copies
from sim.verify.steps.drill_site import DrillSite, still_running, survey_for_drills, with_connections
from sim.verify.steps.interim import tell_between_drills, tell_so_far

Representatives = Mapping[ObjectId, ObjectId]
"""A workload → the one of the same shape that is drilled in its place."""


def survives(context: Verification) -> None:
    """Drills the workloads that run, and writes to the history what their data and their clients go through."""
    platform, options = context.once(deployed), context.options
    if options.only_upgrades:
        return
    _record_missing_permissions(platform, options.drills)
    if not platform.cluster.capabilities.may_change_workloads:
        safeguards.require_health(platform)
    running = still_running(platform)
    recorder = platform.recorder.of(ops.SURVIVES)
    if NO_DRILLS in options.drills or options.runs_only_cron_jobs:
        recorder.record(DrillsPlanned(target="", outcome=Outcome.OK, drills=(), of_this_shard=(), only_journeys=True))
        context.once(working_journeys)
        return
    grouping = Grouping.as_one(platform) if options.complete else Grouping.predict(platform)
    progress = TrackProgress(Schedule(), context.say, partial(tell_between_drills, context))
    with further_copies(context, _copies_wanted(context, running, grouping), progress) as copies:
        with _noting_calls(context):
            journeys = context.once(working_journeys)
        if options.journeys:
            tell_so_far(Step.SURVIVES, context)
        copies.start_side_work()
        with _prepared_for_drills(context, running, journeys, grouping, progress.schedule) as site:
            if site:
                _run_tracks(site, copies, progress)
                _record_what_is_left(platform, progress.schedule)
                platform.stopwatch.begin(RunPhase.CHECKING, "the drills' results")
        copies.await_side_work()


@contextmanager
def _noting_calls(context: Verification) -> Iterator[None]:
    """Notes who connects to whom during the block, and for one request of each path after it.

    An image may have a host that no manifest names. Not for a shard: another machine might plan other drills.
    """
    platform = context.once(deployed)
    if not platform.cluster.capabilities.controls_nodes or context.options.shard:
        yield
        return
    earlier = None
    with _noting_failure(platform):
        earlier = list_sockets(platform)
    yield
    if earlier is not None:
        with _noting_failure(platform):
            ask_services(platform, context.once(working_routes).all)
            platform.seen_calls.update(calls_since(platform, earlier))


@contextmanager
def _noting_failure(platform: Deployed) -> Iterator[None]:
    try:
        yield
    except RigError as error:
        platform.note(f"the drills take away only the dependencies that the manifests name: {error.what}")


def _record_what_is_left(platform: Deployed, schedule: Schedule) -> None:
    if math.isinf(schedule.time_left_s()):
        return
    left = schedule.left_for_time()
    for turn in left:
        record_left_out(platform, turn.drill, turn.targets, is_for_time=True)
    if left:
        platform.note(f"--minutes left no time for {', '.join(dict.fromkeys(map(_described, left)))}")
    if drawn := [turn for turn in schedule.done if turn.is_spare]:
        platform.note(f"with time to spare, sim also ran {', '.join(map(_described, drawn))}")


def _described(turn: ScheduledTurn) -> str:
    return f"{turn.drill.option} ({some([target.workload.name for target in turn.targets])})"


def _allowed_drills(options: LiveOptions) -> list[Drill]:
    return allowed_drills(chosen_drills(options.drills), options.consent, own_nodes=options.capabilities.controls_nodes)


def _copies_wanted(context: Verification, running: Sequence[Workload], grouping: Grouping) -> int:
    """How many copies of the deployment to drill side by side.

    It plans as if all journeys worked, so that the copies can start while the journeys are tried.
    """
    platform = context.once(deployed)
    if not platform.cluster.capabilities.controls_nodes or context.options.jobs == 1:
        return 1
    journey_paths = list(paths_of(context.options.journeys, platform.inventory))
    survey = survey_for_drills(platform, None, (), journey_paths)
    whole_plan, _ = _plan(context, platform, survey, _allowed_drills(context.options), running)
    turns = _turns(platform, _of_this_shard(context, whole_plan), _numbered(grouping.predicted))
    return count_copies(context, turns)


@contextmanager
def _prepared_for_drills(
    context: Verification, running: Sequence[Workload], journeys: Journeys, grouping: Grouping, schedule: Schedule
) -> Iterator[DrillSite | None]:
    """Plans the drills, opens the ledgers and fills the schedule.

    Yields the first copy of the deployment, ready to be drilled, or None if no drill has a target.
    """
    platform = context.once(deployed)
    options = context.options
    recorder = platform.recorder.of(ops.SURVIVES)
    drills = _allowed_drills(options)
    survey = survey_for_drills(platform, options.consent, running if drills else (), journeys.paths)
    if survey.own_nodes and any(drill.facts.cuts_connections for drill in drills) and _is_first_shard(options):
        context.once(working_routes)  # a program may connect only at its first request
        survey = with_connections(survey, platform)
    whole_plan, represented = _plan(context, platform, survey, drills, running)
    planned = _of_this_shard(context, whole_plan)
    _record_plan(platform, whole_plan, planned, represented, {workload.id for workload in running})

    # Every shard tries all servers, since a merged report has this from only one of them.
    servers = [] if Activity.LEDGERS in platform.cluster.left_out else servers_hit(whole_plan, survey)
    with keeping_ledgers(
        platform, options.consent, servers, reused=options.reuse, is_a_stack=bool(options.stack)
    ) as ledgers:
        platform.say("testing write access")
        ledgers.try_all(recorder, servers)
        if not _hit_by(planned):
            if _hit_by(whole_plan):
                platform.note("no drill was left for this shard: use fewer shards")
            yield None
            return
        routes = context.once(working_routes)
        record_missing(platform)  # while the pods that have asked are still there
        explore(platform, recorder, options, survey.needs)
        groups = _numbered(grouping.observed(path.workloads for path in journeys.paths))
        if options.minutes is None:
            schedule.add(_turns(platform, planned, groups))
        else:
            further = [] if options.drills else _plan(context, platform, survey, pairs.FURTHER, running)[0]
            schedule.add(_turns_by_risk(context, planned, further, groups))
            schedule.time_left_s = partial(_time_left_s, context, options.minutes)
        yield DrillSite(
            context=context,
            schedule=schedule,
            groups=groups,
            restarts=RestartLimit(platform.cluster.host, recorder.clock),
            platform=platform,
            running=running,
            survey=survey,
            journeys=journeys,
            ledgers=ledgers,
            routes=routes,
        )


def _is_first_shard(options: LiveOptions) -> bool:
    return options.shard is None or options.shard.number == 1


def _run_tracks(site: DrillSite, copies: Copies, progress: TrackProgress) -> None:
    """Runs the scheduled turns, with a thread for each group on each copy."""
    if len(site.groups) == 1 and not site.schedule.has_copies:
        # A single track gets the main thread, where Ctrl-C reaches it at once.
        site.run_track(site.platform, partial(tell_between_drills, site.context))
        return

    def meanwhile() -> None:
        copies.add_where_there_is_room()
        copies.cancel_latecomers()
        progress.show()

    def interrupt() -> None:
        copies.cancel_all()
        site.context.state.clock.interrupt_other_threads()

    copies.first_site.set_result(site)
    site.platform.stopwatch.stop()
    run_side_by_side([*site.tracks(progress), copies.await_removal], meanwhile=meanwhile, interrupt=interrupt)


def _numbered(groups: Sequence[Members]) -> dict[int, Members]:
    """Numbers the drill groups from 1. A single group gets 0, which stands for the whole deployment."""
    first_number = 1 if len(groups) > 1 else 0
    return dict(enumerate(groups, first_number))


def _turns(platform: Deployed, planned: Sequence[Planned], groups: Mapping[int, Members]) -> list[ScheduledTurn]:
    """Divides the plan among the groups, and each group's part into numbered turns."""
    turns = []
    replicated = _replicated_programs(platform)
    for group, members in groups.items():
        group_turns = turns_of(plan_for(members, planned), replicated, set(platform.delays))
        for number, (drill, targets) in enumerate(group_turns, 1):
            turns.append(ScheduledTurn(drill, targets, group, number))
    return turns


def _turns_by_risk(
    context: Verification, planned: Sequence[Planned], further: Sequence[Planned], groups: Mapping[int, Members]
) -> list[ScheduledTurn]:
    """As :func:`_turns`, but the riskiest first, and then the ``further`` pairs."""
    platform = context.once(deployed)
    changed = {*context.hooks.changed_workloads(platform), *(context.scope.changed if context.scope else ())}
    turns = []
    for group, members in groups.items():
        usual = by_risk(turns_of(plan_for(members, planned), _replicated_programs(platform)), changed)
        spare = drawn_pairs(plan_for(members, further), context.options.seed)
        for number, (drill, targets) in enumerate([*usual, *spare], 1):
            turns.append(ScheduledTurn(drill, targets, group, number, is_spare=number > len(usual)))
    return turns


def _time_left_s(context: Verification, minutes: float) -> float:
    return minutes * 60 - context.state.stopwatch.elapsed_s()


def _replicated_programs(platform: Deployed) -> set[ObjectId]:
    """The real applications that have several pods: no servers, and no stand-ins."""
    replicated = set()
    for workload in platform.workloads:
        if workload.replicas > 1 and not platform.servers_in(workload) and not platform.has_stand_in(workload):
            replicated.add(workload.id)
    return replicated


def _of_this_shard(context: Verification, planned: Sequence[Planned]) -> Sequence[Planned]:
    shard = context.options.shard
    if not shard:
        return planned
    return plan_of_shard(planned, _replicated_programs(context.once(deployed)), shard)


def _names_in(planned: Sequence[Planned]) -> tuple[str, ...]:
    return tuple(entry.drill.name for entry in planned if entry.targets)


def notes_on_shapes(represented: Representatives, workloads: Sequence[ObjectId]) -> Iterator[str]:
    """Says which workload was drilled for which. Those of one name get their namespace."""
    for drilled in dict.fromkeys(represented.values()):
        twins = listed(shortest_name(twin, workloads) for twin in represented if represented[twin] == drilled)
        yield f"{shortest_name(drilled, workloads)} was drilled for {twins}, of the same shape; --complete drills each"


def _record_missing_permissions(platform: Deployed, drills: Sequence[str]) -> None:
    """Records the work that sim must skip, because the cluster does not allow it."""
    needed: Sequence[Work] = (Activity.LEDGERS, *permissions_of(drills))
    for work in needed:
        why = platform.cluster.left_out.get(work)
        if why:
            platform.recorder.of(ops.SURVIVES).leave_out(f"to {work}", why)


def _plan(
    context: Verification, platform: Deployed, survey: Survey, drills: Sequence[Drill], running: Sequence[Workload]
) -> tuple[list[Planned], Representatives]:
    """Plans the drills. Returns the plan, and the workloads in whose place another of the same shape is drilled.

    One stands for another only if sim has deployed both: in the user's cluster they differ in their data.
    """
    options, scope = context.options, context.scope
    planned = plan(drills, survey, running, options.workloads, scope, is_wanted=options.wants)
    if not platform.cluster.capabilities.deploys_workloads:
        return _safe_for_existing_data(planned, platform, survey, running), {}
    if options.complete or options.turns is not None:
        return planned, {}
    drilled_in_full = [workload for workload in _hit_by(planned) if not scope or workload.id in scope.drilled]
    return keep_one_per_shape(planned, survey, representatives(survey, drilled_in_full, platform.provided))


def _safe_for_existing_data(
    planned: Sequence[Planned], platform: Deployed, survey: Survey, running: Sequence[Workload]
) -> list[Planned]:
    """Asks the servers in the user's cluster, and keeps in the plan only those whose data would survive."""
    concerned = _ids_hit_by(planned)
    for entry in planned:
        concerned.update(workload.id for workload, _ in entry.skipped)
    answered = with_answers(platform, survey, [workload for workload in running if workload.id in concerned])
    return with_evidence(planned, answered)


def _hit_by(planned: Sequence[Planned]) -> list[Workload]:
    """The workloads that any drill of the plan targets, each once."""
    workloads = {}
    for entry in planned:
        for target in entry.targets:
            workloads[target.workload.id] = target.workload
    return list(workloads.values())


def _ids_hit_by(planned: Sequence[Planned]) -> set[ObjectId]:
    return {workload.id for workload in _hit_by(planned)}


def _record_plan(
    platform: Deployed,
    whole_plan: Sequence[Planned],
    planned: Sequence[Planned],
    represented: Representatives,
    running: Collection[ObjectId],
) -> None:
    """Records who is spared and who is a subject of step 5. A workload that every drill spares is no subject.

    ``planned`` is this shard's part of the whole plan.
    """
    platform.recorder.of(ops.SURVIVES).record(
        DrillsPlanned(target="", outcome=Outcome.OK, drills=_names_in(whole_plan), of_this_shard=_names_in(planned))
    )
    skipped = set()
    for entry in planned:
        for workload, reason in entry.skipped:
            record_skipped(platform, entry.drill, workload, reason)
            skipped.add(workload.id)
    targeted = _ids_hit_by(planned) | represented.keys()
    always_skipped = skipped - targeted - _ids_hit_by(whole_plan)
    for note in notes_on_shapes(represented, [workload.id for workload in platform.inventory.workloads]):
        platform.note(note)
    for workload in platform.workloads:
        if workload.runs_to_completion or workload.id in always_skipped:
            continue
        port = answering_port(platform, workload)
        platform.recorder.of(ops.SURVIVES).record(
            DrillSubject(
                target=str(workload.id),
                outcome=outcome_of(workload.id in running),
                wanted=platform.view.wanted(workload),
                no_drill=workload.id not in targeted,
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
    return tuple(entry.drill.name for entry in planned if workload.id in _ids_hit_by([entry]))
