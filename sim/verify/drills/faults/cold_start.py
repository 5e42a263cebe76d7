"""Everything stops, and starts in the worst order: applications and Jobs first, their servers later."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from contextlib import ExitStack, suppress
from functools import partial
from itertools import chain

from sim.errors import SimError
from sim.history import Outcome
from sim.manifests.discover.connections.dependencies import dependencies
from sim.manifests.discover.model import Workload
from sim.manifests.discover.supplied import is_supplied
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.drills.drill import Attempt, Drill, Hit, Hits, all_pods
from sim.verify.drills.faults.dependency import NoOpenPortError, can_be_scaled_to_zero, has_stopped, refusing, scale
from sim.verify.drills.faults.early_jobs import EarlyJobs, has_started
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.drills import ColdStart
from sim.verify.observers.clients import needs_of

_START_TIMEOUT_S = 60.0
_HEAD_START_S = 5.0
"""How long the applications run before their servers start: time to try a connection."""


def _can_start_again(survey: Survey, workload: Workload) -> bool:
    """Whether it is an application that needs or is needed, or a needed server that keeps its data."""
    if not can_be_scaled_to_zero(survey, workload):
        return False
    if survey.server_of(workload):
        return bool(survey.clients_of(workload))
    in_cluster = [needed for needed in survey.needs.get(workload.id, ()) if not is_supplied(needed)]
    return workload.id in survey.needs and bool(in_cluster or survey.clients_of(workload))


def _start_cold(attempt: Attempt) -> Hits:
    """Scales all targets to 0, starts the applications, and then the servers. Scales all back on every way out."""
    platform, workloads = attempt.platform, attempt.workloads
    needs = needs_of(platform)
    replicas = {workload.id: platform.view.wanted(workload) for workload in workloads}
    applications = [workload for workload in workloads if workload.id in needs]
    # A provider's server does not stop with the cluster.
    servers = {server.workload.id: server.workload for server in platform.without_supplied_servers().real_servers()}
    needed = set(chain.from_iterable(needs.values()))
    kept_running = _servers_to_block(platform, servers, needed - replicas.keys())
    away = {*replicas, *(server.id for server in kept_running)} & servers.keys()
    began_s = attempt.recorder.clock.now_s()

    def scale_up(stopped: Sequence[Workload]) -> None:
        for workload in stopped:
            scale(platform, workload, replicas[workload.id])

    try:
        with ExitStack() as undo:
            undo.callback(scale_up, workloads)
            refusal = _stop_all(platform, workloads)
            if not refusal:
                for server in kept_running:
                    with suppress(NoOpenPortError):
                        undo.enter_context(refusing(platform, server))
                scale_up(applications)
                _run_without_servers(attempt, applications, away)
    except SimError as error:
        refusal = f"{error.what} {error.evidence}"

    def hit(workload: Workload) -> Hit:
        is_over = partial(_is_scaled, platform, workload, replicas[workload.id])
        return Hit(began_s, "all its pods had stopped", is_over, refusal=refusal)

    return {workload.id: hit(workload) for workload in workloads}


def _servers_to_block(
    platform: Deployed, servers: Mapping[ObjectId, Workload], not_stopped: Collection[ObjectId]
) -> list[Workload]:
    """The servers that keep running and refuse the applications meanwhile: they are replicated, or would lose data."""
    if not platform.cluster.capabilities.controls_nodes:  # sim cannot make them refuse
        return []
    return [server for server in servers.values() if server.id in not_stopped and platform.view.is_complete(server)]


def _stop_all(platform: Deployed, workloads: Sequence[Workload]) -> str:
    """Scales them to 0 and waits. Returns a refusal that names those that did not stop; empty if all did."""
    for workload in workloads:
        scale(platform, workload, 0)
    if running := platform.wait_for(workloads, partial(has_stopped, platform), "cold start", goal="to stop"):
        return f"{', '.join(workload_id.name for workload_id in running)} did not stop"
    return ""


def _run_without_servers(attempt: Attempt, applications: Sequence[Workload], away: Collection[ObjectId]) -> None:
    """Starts the Jobs, gives them and the applications time to miss their servers, and records who started first."""
    platform, clock = attempt.platform, attempt.recorder.clock
    platform.say("cold start: the applications and Jobs, without their servers")
    jobs = EarlyJobs(platform, attempt.recorder)
    jobs.start(away)
    poll(lambda: all(has_started(platform, workload) for workload in applications), clock, deadline_s=_START_TIMEOUT_S)
    ahead_s = clock.now_s() + _HEAD_START_S
    jobs.watch()
    poll(lambda: clock.now_s() >= ahead_s, clock, deadline_s=_HEAD_START_S)
    named = dependencies(platform.inventory)
    for workload in attempt.workloads:
        is_first = workload in applications and has_started(platform, workload)
        needed = tuple(sorted(map(str, named[workload.id])))
        attempt.recorder.record(ColdStart(target=str(workload.id), outcome=Outcome.OK, first=is_first, on=needed))


def _is_scaled(platform: Deployed, workload: Workload, wanted: int) -> bool:
    return platform.view.wanted(workload) == wanted


def _finish_jobs(attempt: Attempt, recovered: Collection[ObjectId]) -> None:
    EarlyJobs(attempt.platform, attempt.recorder).finish(is_all_back=len(recovered) == len(attempt.workloads))


DRILL = Drill(
    name="cold start",
    option="cold-start",
    usual_turn_s=40,
    facts=DrillFacts("everything was stopped and started again", stops_all_pods=True, judges_recovery=False),
    does="Stops the applications and their servers, and starts the applications and the Jobs first",
    suits=_can_start_again,
    select_targets=all_pods,
    inject=_start_cold,
    restore=_finish_jobs,
    tests_clients=True,
    writes_per_s=0.0,  # a Job that rebuilds a schema or flushes a cache would take the ledger with it
)
