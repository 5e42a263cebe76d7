"""Two faults at a time: while a dependency is away or hangs, its clients lose a pod or a process."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass, replace
from functools import partial

from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.drills.drill import Attempt, Drill, DrillTarget, Hit, Hits
from sim.verify.drills.faults import delete, hang, kill, outage
from sim.verify.drills.faults.dependency import refusing, select_in_turns
from sim.verify.drills.faults.holding import MIN_FAULT_DURATION_S, begin_fault
from sim.verify.drills.faults.restarts import prompting_kubelets
from sim.verify.drills.learned import Learned
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.pairs import Flow
from sim.verify.observers.http.request_paths import ServicePath
from sim.verify.observers.new_pods import NewPod

_MIN_SERVING_S = 3.0
"""A short cache, or a request that was under way, would pass for work without the dependency."""
_MAX_SERVING_S = 8.0
_POLL_S = 0.5


@dataclass(frozen=True, slots=True)
class _Pair:
    """``first`` takes a dependency away by ``holding`` it, and ``second`` hits its clients meanwhile."""

    first: Drill
    holding: Callable[[Deployed, Workload], AbstractContextManager[str]]
    second: Drill

    def suits(self, survey: Survey, workload: Workload) -> bool:
        return self.first.suits(survey, workload) or _is_a_client(survey, workload)

    def select_targets(
        self, survey: Survey, workloads: Sequence[Workload], replaced: Collection[ObjectId]
    ) -> list[DrillTarget]:
        """Selects each dependency, with its ``clients``, and in the same turn one pod of each of those."""
        hittable = [
            each for each in workloads if _is_a_client(survey, each) and not self.second.skip_reason(survey, each)
        ]

        def direct_clients(dependency: Workload) -> tuple[Workload, ...]:
            return tuple(client for client in hittable if dependency.id in survey.needs[client.id])

        dependencies = [each for each in workloads if self.first.suits(survey, each) and direct_clients(each)]
        targets: dict[tuple[int, ObjectId], DrillTarget] = {}
        for target in select_in_turns(survey, dependencies, replaced):
            clients = direct_clients(target.workload)
            targets[target.turn, target.workload.id] = replace(target, clients=clients)
            for client in clients:
                targets[target.turn, client.id] = DrillTarget(
                    client, survey.ready_pod_names(client)[:1], turn=target.turn
                )
        return list(targets.values())

    def inject(self, attempt: Attempt) -> Hits:
        platform, clock = attempt.platform, attempt.recorder.clock
        dependencies = [target for target in attempt.targets if target.clients]
        with ExitStack() as faults:
            fault = partial(self.holding, platform)
            hits = {target.workload.id: begin_fault(attempt, fault, target.workload, faults) for target in dependencies}
            began_s = clock.now_s()
            held = [target for target in dependencies if not hits[target.workload.id].refusal]
            clients = [target for target in attempt.targets if _dependencies_of(target.workload, held)]
            flows = _await_flows(attempt, [target.workload for target in clients], began_s)
            new_pods = [
                NewPod(platform, client, _dependencies_of(client, held), flows[client.id])
                for client in (target.workload for target in clients)
                if self.second.facts.replaces_pod and any(flow.works for flow in flows[client.id])
            ]
            for new_pod in new_pods:
                new_pod.note_old_pods()
            second_hits = self.second.inject(replace(attempt, targets=clients))
            _hold_on(attempt, [new_pod for new_pod in new_pods if not second_hits[new_pod.application.id].refusal])
        for target in clients:
            hit = second_hits[target.workload.id]
            hits[target.workload.id] = replace(hit, is_over=prompting_kubelets(platform, target.workload, hit.is_over))
        without_a_partner = Hit.refused(began_s, "its dependency could not be taken away", left_out=True)
        return {workload.id: hits.get(workload.id, without_a_partner) for workload in attempt.workloads}

    def drill(self, when: str, does: str) -> Drill:
        option = f"{self.first.option}+{self.second.option}"
        return Drill(
            name=option,
            option=option,
            usual_turn_s=20,
            facts=DrillFacts(when, replaces_pod=False, stops_all_pods=True),
            does=does,
            suits=self.suits,
            select_targets=self.select_targets,
            inject=self.inject,
            tests_clients=True,
            writes_per_s=0.0,
            hits_supplied_servers=True,
            needs_own_nodes=True,
        )


def _is_a_client(survey: Survey, workload: Workload) -> bool:
    """Nothing replaces a bare Pod."""
    return bool(survey.needs.get(workload.id)) and workload.id.kind != "Pod" and not workload.runs_to_completion


def _dependencies_of(client: Workload, held: Sequence[DrillTarget]) -> tuple[ObjectId, ...]:
    return tuple(target.workload.id for target in held if client.id in {each.id for each in target.clients})


def _await_flows(attempt: Attempt, clients: Sequence[Workload], began_s: float) -> dict[ObjectId, list[Flow]]:
    """Waits until it is known which of their requests and journeys work without the dependency."""
    clock, serving = attempt.recorder.clock, attempt.serving_since(began_s)

    def are_decided(flows: dict[ObjectId, list[Flow]]) -> bool:
        attempt.check()
        have_answers = all(flow.works is not None for own in flows.values() for flow in own)
        return have_answers and clock.now_s() - began_s >= _MIN_SERVING_S

    def look() -> dict[ObjectId, list[Flow]]:
        return {client.id: serving.flows_of(client) for client in clients}

    return poll(look, clock, deadline_s=_MAX_SERVING_S, satisfied=are_decided, poll_s=_POLL_S)


def _hold_on(attempt: Attempt, new_pods: Sequence[NewPod]) -> None:
    """Lets the first fault last until each new pod is Ready or has had its time, and records that."""
    clock = attempt.recorder.clock
    waiting = list(new_pods)
    if not waiting:
        clock.sleep_s(MIN_FAULT_DURATION_S)
    while waiting:  # each has its own deadline
        attempt.platform.cluster.raise_if_stopped()
        attempt.platform.say(f"{attempt.recorder.part}: waiting for a new pod of {waiting[0].application.name}")
        clock.sleep_s(_POLL_S)
        for new_pod in list(waiting):
            if result := new_pod.result():
                attempt.recorder.record(result)
                waiting.remove(new_pod)


def _that_have_served(
    learned: Learned, _routes: Sequence[ServicePath], targets: Sequence[DrillTarget]
) -> list[DrillTarget]:
    """Leaves out the clients of which nothing has worked in the outage of that dependency."""
    kept = []
    for target in targets:
        serving = (each for each in target.clients if learned.serves_without.get((each.id, target.workload.id), True))
        if clients := tuple(serving):
            kept.append(replace(target, clients=clients))
    return [*kept, *(target for target in targets if _dependencies_of(target.workload, kept))]


def single_pairs(targets: Sequence[DrillTarget]) -> Iterator[list[DrillTarget]]:
    """Divides a pair's targets into turns of one dependency and one client."""
    for dependency in targets:
        for client in targets:
            if client.turn == dependency.turn and _dependencies_of(client.workload, [dependency]):
                yield [replace(dependency, clients=(client.workload,)), client]


_AWAY, _HUNG = partial(_Pair, outage.DRILL, refusing), partial(_Pair, hang.DRILL, hang.frozen)
DRILL = replace(
    _AWAY(delete.DRILL).drill(
        "a pod was replaced while its dependency was away", "Deletes a pod of each client during a dependency's outage"
    ),
    narrow=_that_have_served,
)
FURTHER = (
    _AWAY(kill.DRILL).drill(
        "a process was killed while its dependency was away",
        "Kills a process of each client during a dependency's outage",
    ),
    _HUNG(delete.DRILL).drill(
        "a pod was replaced while its dependency hung", "Deletes a pod of each client while a server hangs"
    ),
    _HUNG(kill.DRILL).drill(
        "a process was killed while its dependency hung", "Kills a process of each client while a server hangs"
    ),
)
"""These run only if ``--drills`` names them, or with the time that ``--minutes`` leaves."""
