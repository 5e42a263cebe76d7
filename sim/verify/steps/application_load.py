"""Step 6, for the applications: equal batches of all flows, each alone at a rising rate, all together, and drills."""

from __future__ import annotations

import math
import random
from collections.abc import Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial

from sim.errors import SimError
from sim.history import Outcome
from sim.result import Step
from sim.support.settings.load_settings import MAX_RATE_PER_S
from sim.support.settings.objectives import ANY, Objective, objective_of
from sim.support.wording import listed
from sim.verdict import Status
from sim.verify.checks.load.overload import BATCHES
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.context import Verification
from sim.verify.deployment.deploy import deployed
from sim.verify.events import operations as ops
from sim.verify.events.application_load import AfterLoad, Climb
from sim.verify.events.clients import Depends
from sim.verify.events.drills import TurnEnd
from sim.verify.events.journey_names import journey_name
from sim.verify.events.journeys import JourneyTried
from sim.verify.observers.clients import needs_of, record_needs
from sim.verify.observers.http.http_load import target_of
from sim.verify.observers.load.aftermath import await_recovery, restarts_since
from sim.verify.observers.load.batches import Batches
from sim.verify.observers.load.climb import Climber, climb_of
from sim.verify.observers.load.containers import Containers, use_meter
from sim.verify.observers.load.flows import Balancer, Flow, JourneyFlow, path_flows
from sim.verify.observers.load.gauges import Gauges
from sim.verify.observers.load.stages import StageRunner
from sim.verify.observers.turn_observer import record_disturbance
from sim.verify.options import NO_DRILLS, LiveOptions
from sim.verify.report.time_spent import RunPhase
from sim.verify.steps.account import working_journeys, working_routes
from sim.verify.steps.drills_at_rate import DrillsAtRate
from sim.verify.steps.interim import judged_so_far
from sim.verify.steps.together import AllTogether
from sim.verify.steps.unruly_clients import UnrulyClients

_MAX_FLOWS = 16
_MAX_CLIMBS = 4
_MAX_WRITES_PER_S = 500.0
_FIRST_SHARE = 0.9
"""Of the pace with one request at a time."""
_FIRST_RATE_PER_S = 2.0
_FIRST_ANSWER_TIMEOUT_S = 3.0


def load_applications(context: Verification, recorder: Recorder) -> None:
    """Raises SimError."""
    platform = context.once(deployed)
    if not _may_send(context.options) or not platform.programs():
        return
    if not Depends.all_in(recorder.history):  # without drills, it tells which worker the writes have passed
        record_needs(recorder, needs_of(platform))
    balancer = Balancer(platform)
    with closing(balancer.pool):
        flows = _chosen(context, _flows(context, balancer, recorder), _MAX_FLOWS, "no load was sent to")
        flows = [flow for flow in flows if _works(context, recorder, flow)]
        if not flows:
            return
        platform.stopwatch.begin(RunPhase.LOAD, "batches and rising rates")
        began_s = recorder.clock.now_s()
        try:
            _send(context, recorder, balancer, flows)
        finally:
            record_disturbance(platform, began_s, hit=(), is_overload=True)


def _may_send(options: LiveOptions) -> bool:
    if not options.capabilities.deploys_workloads or NO_DRILLS in options.drills:
        return False
    objectives = (options.objectives.get(journey.name) for journey in options.project.journeys)
    return any(_max_rate_per_s(options, objective) for objective in (None, *objectives))


def _max_rate_per_s(options: LiveOptions, of_journey: Objective | None) -> float:
    """Somebody's cluster or stack gets only a rate that the user has set."""
    if options.load.max_rate_per_s is not None:
        return options.load.max_rate_per_s
    if options.capabilities.controls_nodes and not options.stack:
        return MAX_RATE_PER_S
    return (of_journey.rate_per_s or 0.0) if of_journey else 0.0


def _flows(context: Verification, balancer: Balancer, recorder: Recorder) -> list[Flow]:
    """An objective must name its flow: that of ``*`` was written for servers and ``--url``."""
    platform, options = context.once(deployed), context.options
    named = {key: objective for key, objective in options.objectives.items() if key != ANY}
    flows: list[Flow] = []
    for working in context.once(working_journeys).hand_over_to(platform).working:
        journey = JourneyFlow(platform, balancer, working)
        journey.objective = objective = named.get(journey.journey.name)
        most_per_s = max(_MAX_WRITES_PER_S, (objective.rate_per_s or 0) if objective else 0)
        journey.max_rate_per_s = min(most_per_s, _max_rate_per_s(options, objective))
        flows.append(journey)
    _record_unusable_journeys(recorder, named)
    of_url = target_of(options.url, platform.inventory).service.id if options.url else None
    for paths in path_flows(platform, balancer, context.once(working_routes).all):
        service = paths.service.id
        paths.objective = objective_of(named, service.name, service.created_in)
        paths.has_own_test = service == of_url
        paths.max_rate_per_s = _max_rate_per_s(options, None)
        flows.append(paths)
    wanted = context.scope.drilled if context.scope else options.workloads or platform.provided.keys()
    return [flow for flow in flows if flow.max_rate_per_s and not flow.reach.isdisjoint(wanted)]


def _record_unusable_journeys(recorder: Recorder, objectives: Mapping[str, Objective]) -> None:
    """Step 5 reports those that it has tried, but not that their objectives go unmeasured."""
    for tried in JourneyTried.all_in(recorder.observations(ops.SURVIVES, ops.FAST)):
        name = journey_name(tried.target)
        if not tried.is_ok and (tried.part == ops.FAST or name in objectives):
            recorder.record(
                Climb(
                    target=next(iter(tried.entries), tried.target),
                    outcome=Outcome.INDETERMINATE,
                    flow=f"journey {name}",
                    message=tried.message,
                    objective=objectives.get(name),
                )
            )


def _chosen(context: Verification, flows: Sequence[Flow], most: int, omission: str) -> list[Flow]:
    """Takes the first, and all with an objective."""
    chosen = [flow for index, flow in enumerate(flows) if index < most or flow.objective or context.options.complete]
    if others := [flow.name for flow in flows if flow not in chosen]:
        context.note(f"{omission} {listed(others)}; give one an objective, or use --complete")
    return chosen


def _works(context: Verification, recorder: Recorder, flow: Flow) -> bool:
    """Tries the flow, and records why it fails: what was broken before must not be blamed on the load."""
    platform = context.once(deployed)
    flow.reach &= {workload.id for workload in platform.running()}
    why = f"{flow.entry.name} is not running"
    if flow.entry.id in flow.reach:
        state = await_recovery(platform, flow, _FIRST_ANSWER_TIMEOUT_S)
        if state.message and not state.was_turned_away and not _is_broken_by_a_drill(context, recorder, flow):
            state = await_recovery(platform, flow)
            if state.message and not state.was_turned_away:
                _record_no_load(recorder, flow, state.message, is_unexplained=True)
                return False
        if state.was_turned_away and not state.may_be_broken:
            _record_no_load(recorder, flow, state.message, was_turned_away=True)
            return False
        why = state.message
    try:
        if not why and flow.arrivals and not flow.arrivals.calibrate(partial(flow.send, 0)):
            why = f"the writes of {flow.name} do not arrive"
    except SimError as error:
        why = error.what
    if why:
        _record_no_load(recorder, flow, why)
    return not why


def _is_broken_by_a_drill(context: Verification, recorder: Recorder, flow: Flow) -> bool:
    """Whether a drill has hit something on its way, and step 5 has not passed."""
    hit = {workload for turn in TurnEnd.all_in(recorder.history) for workload in turn.hit}
    if hit.isdisjoint(map(str, flow.reach)):
        return False
    return any(
        result.severity.is_error if result.status is Status.FAIL else not result.not_checked
        for result in judged_so_far(Step.SURVIVES, context)
        if result.status is not Status.PASS
    )


def _record_no_load(
    recorder: Recorder, flow: Flow, why: str, *, is_unexplained: bool = False, was_turned_away: bool = False
) -> None:
    climb = replace(climb_of(flow), outcome=Outcome.INDETERMINATE, message=why)
    recorder.record(replace(climb, is_unexplained=is_unexplained, was_turned_away=was_turned_away))


def _send(context: Verification, recorder: Recorder, balancer: Balancer, flows: Sequence[Flow]) -> None:
    platform = context.once(deployed)
    containers = Containers(platform)
    batches = Batches(platform, balancer, Gauges(platform, containers, flows))
    if platform.cluster.capabilities.controls_nodes:
        flows = _send_batches(context, recorder, batches, containers, flows)
        flows = UnrulyClients(platform, recorder, balancer, containers).send_to(flows)
    runner = StageRunner(platform, balancer, containers, random.Random(context.options.seed))  # noqa: S311
    chosen = _chosen(context, flows, _MAX_CLIMBS, "the highest rate was not measured for")
    # The reads come first, since a list gets slower with every write.
    for flow in sorted(chosen, key=lambda flow: flow.arrivals is not None):
        if _is_broken_by_another(platform, recorder, flow):
            continue
        pace_per_s = batches.pace_alone_per_s(flow)
        first_per_s = _FIRST_SHARE * pace_per_s if pace_per_s else _FIRST_RATE_PER_S
        Climber(platform, runner, flow).run(recorder, first_per_s)
    if platform.cluster.capabilities.controls_nodes and not context.options.stack:  # their sum is no rate of the user's
        AllTogether(recorder, runner).run(chosen)
    DrillsAtRate(context, recorder, runner).run(chosen)


def _send_batches(
    context: Verification, recorder: Recorder, batches: Batches, containers: Containers, flows: Sequence[Flow]
) -> list[Flow]:
    """Returns the flows that still work."""
    platform = context.once(deployed)
    began_s = recorder.clock.now_s()
    reach = {workload_id for flow in flows for workload_id in flow.reach}
    meter = use_meter(platform, containers.of(workload for workload in platform.workloads if workload.id in reach))
    meter.read()
    batches.warm_up(flows)
    for growth in batches.measure_growth(context.options.load.soak_s):
        recorder.record(growth)
    working = []
    for flow in flows:
        if _is_broken_by_another(platform, recorder, flow):
            continue
        if (after := await_recovery(platform, flow)).is_ok:
            working.append(flow)
            for errors in batches.errors_of(flow):
                recorder.record(errors)
        else:
            recorder.record(climb_of(flow))
            recorder.record(after)
    meter.read()
    restarts = restarts_since(platform, began_s, reach, list(meter.uses(math.inf, {})))
    recorder.record(AfterLoad(target="", outcome=Outcome.OK, flow=BATCHES, restarts=restarts))
    return working


def _is_broken_by_another(platform: Deployed, recorder: Recorder, flow: Flow) -> bool:
    ends = AfterLoad.all_in(recorder.observations(ops.FAST))
    broken = {after.target for after in ends if not after.is_ok and not after.was_turned_away}
    on_its_way = [each.name for each in platform.workloads if each.id in flow.reach and str(each.id) in broken]
    if on_its_way:
        _record_no_load(recorder, flow, f"{listed(on_its_way)} has not recovered from another load")
    return bool(on_its_way)
