"""The programs as their clients see them around each drill, and whether they work again after it."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, dataclass, field

from sim.history import Outcome
from sim.manifests.discover.dependencies import dependencies, is_program
from sim.manifests.discover.model import Workload
from sim.topology.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.observers.http_requests import (
    Requests,
    Routes,
    await_routing,
    find_routes,
    greeting_new_pods,
    requesting,
)
from sim.verify.observers.pod_changes import PodChanges
from sim.verify.observers.reconnection import Reconnecting
from sim.verify.observers.request_paths import Route
from sim.verify.options import LiveOptions

Needs = Mapping[ObjectId, Collection[ObjectId]]
"""Of each program: the workloads that it connects to."""


def needs_of(platform: Deployed) -> Needs:
    """A server that no program names is taken to serve its namespace: its host may be set in their images."""
    named, programs = dependencies(platform.inventory), platform.programs()
    present = {each.id for each in platform.workloads if not each.runs_to_completion}
    known = {one for each in platform.workloads if is_program(each, platform.inventory) for one in named[each.id]}
    unnamed = {each.workload.id for each in platform.real_servers() if each.services} - known
    return {
        each.id: sorted(
            (named[each.id] | {one for one in unnamed if one.created_in == each.namespace}) & present - {each.id}
        )
        for each in programs
    }


@dataclass(slots=True)
class Watch:
    """One turn of a drill. ``working``: the routes that answered well before the fault."""

    recorder: Recorder
    requests: Requests
    reconnecting: Reconnecting
    fault_s: float | None = None
    working: Sequence[Route] = ()
    hit: Collection[ObjectId] = ()

    def fault_begins(self) -> None:
        self.fault_s, self.working = self.recorder.clock.now_s(), self.requests.working()
        self.reconnecting.before_fault()

    def await_programs(self, running: Sequence[Workload], down: Collection[ObjectId]) -> None:
        if self.hit:
            self.reconnecting.await_programs(self.recorder, running, self.working, down)


@dataclass(slots=True)
class Clients:
    platform: Deployed
    needs: Needs
    routes: Routes
    changes: PodChanges
    reconnecting: Reconnecting = field(init=False)

    def __post_init__(self) -> None:
        self.reconnecting = Reconnecting(self.platform, self.needs)

    @contextmanager
    def watching(
        self, recorder: Recorder, option: str, facts: DrillFacts, workloads: Sequence[Workload]
    ) -> Iterator[Watch]:
        await_routing(self.platform, self.routes)
        platform, began_s, between = self.platform, recorder.clock.now_s(), self.changes.recorder
        replaced = workloads if facts.is_routine else ()
        with ExitStack() as running:
            self.changes.recorder = recorder
            running.callback(setattr, self.changes, "recorder", between)
            requests = running.enter_context(requesting(platform, recorder, self.routes, replaced))
            watch = Watch(recorder, requests, self.reconnecting)
            running.enter_context(greeting_new_pods(platform, recorder, self.routes.all, replaced))
            yield watch
        if watch.fault_s is not None:
            recorder.record(
                ops.TURN,
                "",
                Outcome.OK,
                began_s=began_s - recorder.origin_s,
                fault_s=watch.fault_s - recorder.origin_s,
                hit=sorted(map(str, watch.hit)),
                option=option,
                facts=asdict(facts),
                contention=platform.contention(watch.fault_s),
            )


@contextmanager
def observing(platform: Deployed, recorder: Recorder, options: LiveOptions, needs: Needs) -> Iterator[Clients]:
    """For all of step 5. Raises RigError when the relay fails."""
    for program, needed in needs.items():
        recorder.record(ops.DEPENDS, str(program), Outcome.OK, on=list(map(str, needed)))
    changes = PodChanges(platform, recorder)
    changes.start()
    try:
        yield Clients(platform, needs, find_routes(platform, recorder, options), changes)
    finally:
        changes.recorder = None
