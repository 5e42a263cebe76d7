"""The programs as their clients see them around each drill, and whether they work again after it."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field

from sim.history import Outcome
from sim.manifests.discover.connections.dependencies import dependencies, is_program, may_serve, unnamed_servers
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.support.wording import listed
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.events.clients import Depends
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.drills import TurnEnd
from sim.verify.observers.http.http_requests import (
    Requests,
    Routes,
    ask_pods,
    await_routing,
    greeting_new_pods,
    outcome_of_answer,
    requesting,
)
from sim.verify.observers.http.request_paths import ServicePath
from sim.verify.observers.journey_drafts.fetching import draft_journeys
from sim.verify.observers.pod_changes import PodChanges
from sim.verify.observers.reconnection import Reconnecting
from sim.verify.observers.servers.server_contents import watch_contents
from sim.verify.observers.storage.kept_files import KeptFiles
from sim.verify.observers.turn_logs import TurnLogs
from sim.verify.observers.turn_observer import Disturbance, TurnObserver, record_disturbance
from sim.verify.observers.workers import Workers, watch_workers
from sim.verify.options import LiveOptions

_BASELINE_TIMEOUT_S = 15.0

Needs = Mapping[ObjectId, Collection[ObjectId]]
"""Of each program: the workloads that it connects to."""


def needs_of(platform: Deployed) -> Needs:
    """The workloads that each program names, or was seen to connect to.

    A server that no program names is taken to serve its namespace: its host may be set in their images.
    """
    named_by = dependencies(platform.inventory)
    programs = platform.programs()
    long_running = {workload.id for workload in platform.workloads if not workload.runs_to_completion}
    named_by_programs: set[ObjectId] = set()
    for workload in platform.workloads:
        if is_program(workload, platform.inventory):
            named_by_programs.update(named_by[workload.id])
    servers = (server.workload.id for server in platform.real_servers() if server.services)
    unnamed = unnamed_servers(servers, platform.inventory, [named_by_programs])

    def needed_by(program: Workload) -> list[ObjectId]:
        likely = {server_id for server_id in unnamed if may_serve(server_id, program.id)}
        seen = {server_id for client_id, server_id in platform.seen_calls if client_id == program.id}
        return sorted((named_by[program.id] | likely | seen) & (long_running - {program.id}))

    return {program.id: needed_by(program) for program in programs}


@dataclass(slots=True)
class Watch:
    """One turn of a drill. ``working``: the routes that answered well before the fault."""

    turn: Disturbance
    requests: Requests
    reconnecting: Reconnecting
    logs: TurnLogs
    observers: Sequence[TurnObserver]
    fault_s: float | None = None
    working: Sequence[ServicePath] = ()
    hit: Collection[ObjectId] = ()

    @contextmanager
    def disturbing(self) -> Iterator[None]:
        """Lasts from before the baseline until the fault is undone."""
        with ExitStack() as stack:
            for observer in self.observers:
                stack.enter_context(observer.during(self.turn))
            yield

    @contextmanager
    def silence(self) -> Iterator[None]:
        """No request and no journey is sent in the background during this block."""
        with ExitStack() as stack:
            stack.enter_context(self.requests.paused())
            for observer in self.observers:
                stack.enter_context(observer.paused())
            yield

    def await_baseline(self) -> None:
        poll(self.requests.has_baseline, self.turn.recorder.clock, deadline_s=_BASELINE_TIMEOUT_S)

    def fault_begins(self) -> None:
        for observer in self.observers:
            observer.before_fault(self.turn)
        self.fault_s = self.turn.recorder.clock.now_s()
        self.logs.fault_begins()
        self.working = self.requests.working()
        self.reconnecting.note_ready_pods()

    def why_work_stopped(self, program: Workload) -> str:
        """Says which request or journey through that program fails now; empty if none does."""
        platform = self.reconnecting.platform
        pods = [(program, pod) for pod in platform.view.pods(program)]
        for _, _, route, answer in ask_pods(platform, pods, self.working):
            if outcome_of_answer(answer) is Outcome.FAILED:
                return f"GET {route.path} failed ({answer.failure or answer.status})"
        return next(filter(None, (observer.why_stopped(program) for observer in self.observers)), "")

    def await_programs(self, running: Sequence[Workload], down: Collection[ObjectId]) -> None:
        if not self.hit:
            return
        self.reconnecting.await_programs(self.turn.recorder, running, self.working, down, self.requests.failures)
        for observer in self.observers:
            observer.after_fault(self.turn, down)


@dataclass(slots=True)
class Clients:
    """What watches the programs throughout the drills."""

    platform: Deployed
    needs: Needs
    routes: Routes
    changes: PodChanges
    workers: Workers
    logs: TurnLogs
    observers: Sequence[TurnObserver] = ()
    reconnecting: Reconnecting = field(init=False)

    def __post_init__(self) -> None:
        self.reconnecting = Reconnecting(self.platform, self.needs, self.workers)

    @contextmanager
    def watching(
        self, recorder: Recorder, option: str, facts: DrillFacts, workloads: Sequence[Workload]
    ) -> Iterator[Watch]:
        """Records requests and pod changes during one turn of a drill, and then the turn itself if it had a fault."""
        await_routing(self.platform, self.routes)
        platform = self.platform
        began_s = recorder.clock.now_s()
        between_drills = self.changes.recorder
        replaced = workloads if facts.is_routine else ()
        with ExitStack() as stack:
            self.changes.recorder = recorder
            stack.callback(setattr, self.changes, "recorder", between_drills)
            stack.enter_context(self.logs.recording(recorder, self._with_their_clients(workloads)))
            requests = stack.enter_context(requesting(platform, recorder, self.routes, replaced))
            turn = Disturbance(recorder, facts, workloads)
            watch = Watch(turn, requests, self.reconnecting, self.logs, self.observers)
            stack.enter_context(greeting_new_pods(platform, recorder, self.routes.all, replaced))
            stack.callback(self._record_disturbance, watch)
            yield watch
        if watch.fault_s is not None:
            recorder.record(
                TurnEnd(
                    target="",
                    outcome=Outcome.OK,
                    began_s=began_s - recorder.origin_s,
                    fault_s=watch.fault_s - recorder.origin_s,
                    hit=tuple(sorted(map(str, watch.hit))),
                    option=option,
                    facts=facts,
                    contention=platform.contention(watch.fault_s),
                    lost_s=platform.lost_s(watch.fault_s),
                )
            )

    def _with_their_clients(self, targets: Sequence[Workload]) -> list[Workload]:
        hit = {target.id for target in targets}
        programs = (program for program in self.platform.programs() if program.id not in hit)
        return [*targets, *(program for program in programs if not hit.isdisjoint(self.needs.get(program.id, ())))]

    def why_unsteady(self) -> str:
        """Says what no longer works as it did before the first drill; empty if all does."""
        if failing := sorted(program.name for program in self.reconnecting.still_failing):
            return f"{listed(failing)} kept failing"
        return next(filter(None, (observer.why_unsteady() for observer in self.observers)), "")

    @contextmanager
    def restoring(self) -> Iterator[None]:
        """What happens to the pods in this block says nothing about them."""
        recorder = self.platform.recorder.of(ops.SURVIVES)
        began_s = recorder.clock.now_s()
        self.changes.recorder, self.reconnecting.still_failing = None, ()
        try:
            yield
            await_routing(self.platform, self.routes)
            for observer in self.observers:
                observer.after_restoration(recorder)
        finally:
            self.changes.recorder = recorder
            record_disturbance(self.platform, began_s, self.platform.provided)

    def _record_disturbance(self, watch: Watch) -> None:
        if watch.fault_s is None:
            return
        facts = watch.turn.facts
        hit = {workload.id for workload in watch.turn.targets}
        if facts.stops_all_pods and facts.replaces_pod and not hit.isdisjoint(self.needs):
            # A cold start also blocks the servers that it cannot stop.
            hit.update(server.workload.id for server in self.platform.real_servers())
        record_disturbance(self.platform, watch.fault_s, hit, is_routine=facts.is_routine)


def record_needs(recorder: Recorder, needs: Needs) -> None:
    for program, needed in needs.items():
        recorder.record(Depends(target=str(program), outcome=Outcome.OK, on=tuple(map(str, needed))))


def explore(platform: Deployed, recorder: Recorder, options: LiveOptions, needs: Needs) -> None:
    """Records what the programs need, and drafts journeys. Raises RigError when the relay fails."""
    record_needs(recorder, needs)
    if not options.journeys:
        draft_journeys(platform, recorder, options, needs)


@contextmanager
def observing(platform: Deployed, needs: Needs, routes: Routes, journeys: TurnObserver) -> Iterator[Clients]:
    """Finds the workers, and records pod changes during all drills of these workloads."""
    recorder = platform.recorder.of(ops.SURVIVES)
    changes = PodChanges(platform, recorder)
    changes.start()
    logs = TurnLogs(platform)
    logs.start()
    try:
        workers = watch_workers(platform, recorder, needs)
        observers: list[TurnObserver] = [watch_contents(platform, recorder), workers]
        if platform.cluster.capabilities.controls_nodes:
            observers.append(KeptFiles(platform))
        # The journeys come last: their writes are counted once all workers are back.
        yield Clients(platform, needs, routes, changes, workers, logs, [*observers, journeys])
    finally:
        changes.recorder = None
