"""Everything stops, and starts in the worst order: programs and Jobs first, their servers later."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import ExitStack, suppress
from functools import partial

from sim.backends.kubernetes.resources import name_of
from sim.errors import SimError
from sim.history import Outcome
from sim.manifests.discover.dependencies import dependencies
from sim.manifests.discover.model import Workload
from sim.support.waiting import poll
from sim.topology.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.drills.dependency import NoOpenPortError, can_be_scaled_to_zero, has_stopped, refusing, scale
from sim.verify.drills.drill import Attempt, Drill, Hit, Hits, Target
from sim.verify.drills.early_jobs import EarlyJobs, has_started
from sim.verify.drills.survey import Survey
from sim.verify.events import operations as ops
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.observers.clients import needs_of

_STARTED_S = 60.0
_AHEAD_S = 5.0
"""How long the programs run before their servers start: time to try a connection."""


def _can_start_again(survey: Survey, workload: Workload) -> bool:
    """A program that needs something or is needed, and a server that programs need and that keeps its data."""
    if not can_be_scaled_to_zero(survey, workload):
        return False
    if survey.server_of(workload):
        return bool(survey.clients_of(workload))
    return workload.id in survey.needs and bool(survey.needs[workload.id] or survey.clients_of(workload))


def _aim(survey: Survey, workloads: Sequence[Workload], _replaced: Collection[ObjectId]) -> list[Target]:
    return [Target(each, tuple(map(name_of, survey.view.ready_pods(each)))) for each in workloads]


def _start_cold(attempt: Attempt) -> Hits:
    """A server that is replicated, or would lose its data, keeps running and refuses the programs meanwhile."""
    platform, recorder, view = attempt.platform, attempt.recorder, attempt.platform.view
    needs, wanted = needs_of(platform), {each.id: view.wanted(each) for each in attempt.workloads}
    programs = [each for each in attempt.workloads if each.id in needs]
    needed = {one for each in needs.values() for one in each}
    servers = {each.workload.id: each.workload for each in platform.real_servers()}
    kept = [each for known, each in servers.items() if known in needed - wanted.keys() and view.is_complete(each)]
    kept = kept if platform.cluster.capabilities.controls_nodes else []  # elsewhere sim cannot make them refuse
    began_s, refusal = recorder.clock.now_s(), ""

    def scale_all(workloads: Sequence[Workload], *, up: bool) -> None:
        for each in workloads:
            scale(platform, each, wanted[each.id] if up else 0)

    try:
        with ExitStack() as later:
            later.callback(scale_all, attempt.workloads, up=True)
            scale_all(attempt.workloads, up=False)
            if left := platform.wait_for(
                attempt.workloads, partial(has_stopped, platform), "cold start", goal="to stop"
            ):
                refusal = f"{', '.join(each.name for each in left)} did not stop"
            else:
                for each in kept:
                    with suppress(NoOpenPortError):
                        later.enter_context(refusing(platform, each))
                scale_all(programs, up=True)
                _let_them_try(attempt, programs, {*wanted, *(each.id for each in kept)} & servers.keys())
    except SimError as error:
        refusal = f"{error.what} {error.evidence}"
    return {
        each.id: Hit(began_s, "all its pods had stopped", partial(_is_scaled, platform, each, wanted[each.id]), refusal)
        for each in attempt.workloads
    }


def _let_them_try(attempt: Attempt, programs: Sequence[Workload], away: Collection[ObjectId]) -> None:
    platform, clock = attempt.platform, attempt.recorder.clock
    platform.say("cold start: the applications and Jobs, without their servers")
    jobs = EarlyJobs(platform, attempt.recorder)
    jobs.start(away)
    poll(lambda: all(has_started(platform, each) for each in programs), clock, deadline_s=_STARTED_S)
    ahead_s = clock.now_s() + _AHEAD_S
    jobs.watch()
    poll(lambda: clock.now_s() >= ahead_s, clock, deadline_s=_AHEAD_S)
    named = dependencies(platform.inventory)
    for each in attempt.workloads:
        is_first = each in programs and has_started(platform, each)
        on = sorted(map(str, named[each.id]))
        attempt.recorder.record(ops.COLD, str(each.id), Outcome.OK, first=is_first, on=on)


def _is_scaled(platform: Deployed, workload: Workload, wanted: int) -> bool:
    return platform.view.wanted(workload) == wanted


def _finish_jobs(attempt: Attempt, recovered: Collection[ObjectId]) -> None:
    EarlyJobs(attempt.platform, attempt.recorder).finish(is_all_back=len(recovered) == len(attempt.workloads))


DRILL = Drill(
    name="cold start",
    option="cold-start",
    facts=DrillFacts("everything was stopped and started again", stops_all_pods=True, judges_recovery=False),
    does="Stops the applications and their servers, and starts the applications and the Jobs first",
    suits=_can_start_again,
    aim=_aim,
    inject=_start_cold,
    restore=_finish_jobs,
    tests_clients=True,
    writes_per_s=0.0,  # a Job that rebuilds a schema or flushes a cache would take the ledger with it
)
