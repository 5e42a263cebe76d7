"""One pod of an application hangs, as in a deadlock. Something should restart it, and its callers survive."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from sim.manifests.discover.connections.dependencies import main_container
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.drills.drill import Attempt, Drill, DrillTarget, Hits
from sim.verify.drills.faults import hang
from sim.verify.drills.faults.dependency import select_in_turns
from sim.verify.drills.faults.holding import MIN_FAULT_DURATION_S, hold
from sim.verify.drills.faults.restarts import have_restarted, prompting_kubelets
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.drill_names import FREEZE
from sim.verify.observers.frozen_probes import MAX_WAIT_S, FrozenProbes
from sim.verify.observers.readiness import is_real

_PATHS_THAT_SHOW_STARVATION = 3
"""One that needs the frozen application, and two that do not."""
_POLL_S = 0.5


def _select_targets(survey: Survey, workloads: Sequence[Workload], replaced: Collection[ObjectId]) -> list[DrillTarget]:
    return [replace(target, pods=target.pods[:1]) for target in select_in_turns(survey, workloads, replaced)]


def _freeze(attempt: Attempt) -> Hits:
    platform, recorder = attempt.platform, attempt.recorder
    watches: list[FrozenProbes] = []

    @contextmanager
    def frozen_and_watched(application: Workload) -> Iterator[str]:
        pod, container = hang.first_ready_pod(platform, application), main_container(application)
        with hang.container_frozen(platform, application, pod, container.name) as evidence:
            watch = FrozenProbes(platform, application, pod, container, takes_shortcuts=attempt.takes_shortcuts)
            watch.start()
            watches.append(watch)
            yield evidence

    def await_own_probes() -> None:
        def have_answered() -> bool:
            attempt.check()
            undecided = [watch for watch in watches if not watch.has_answered()]
            return not undecided

        poll(have_answered, recorder.clock, deadline_s=MAX_WAIT_S, poll_s=_POLL_S)
        for watch in watches:
            recorder.record(watch.result())

    hits = dict(hold(attempt, frozen_and_watched, min_duration_s=_min_duration_s(attempt), then=await_own_probes))
    for watch in filter(FrozenProbes.is_being_restarted, watches):
        application = watch.application
        has_restarted = have_restarted(platform.view, application, watch.container.name, [watch.pod])
        is_over = prompting_kubelets(platform, application, has_restarted)
        hits[application.id] = replace(hits[application.id], is_over=is_over)
    return hits


def _min_duration_s(attempt: Attempt) -> float:
    """As long as a server's hang, if that could show a caller whose threads all wait for the only pod."""
    callers = (client for target in attempt.targets if target.workload.replicas == 1 for client in target.clients)
    for caller in callers:
        if sum(route.leads_to(caller) and is_real(route) for route in attempt.routes) >= _PATHS_THAT_SHOW_STARVATION:
            return hang.MIN_DURATION_S
    return MIN_FAULT_DURATION_S


DRILL = Drill(
    name=FREEZE,
    option="freeze",
    usual_turn_s=12,
    facts=DrillFacts("it hung", replaces_pod=False, stops_all_pods=True),
    does="Stops the processes of one pod of an application, until its own probes and its callers' have answered",
    suits=lambda survey, workload: workload.id in survey.needs and not survey.server_of(workload),
    select_targets=_select_targets,
    inject=_freeze,
    restarts_targets=False,
    tests_clients=True,
    writes_per_s=0.0,
    needs_own_nodes=True,
)
