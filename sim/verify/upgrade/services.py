"""The Services during the upgrade, and the programs' answers after it."""

from __future__ import annotations

import threading
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from http import HTTPStatus

from sim.clock import Clock
from sim.cluster.inspection.pod_status import is_ending, is_ready
from sim.cluster.resources import name_of, uid_of
from sim.history import History
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Service, ServicePort, Workload
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.context import Verification
from sim.verify.deployment.deploy import deployed
from sim.verify.events.clients import RouteTried
from sim.verify.events.upgrade import Answers, FailingAnswer
from sim.verify.observers.http.http_requests import answer_fields, ask_pods, find_routes
from sim.verify.observers.http.request_paths import ServicePath

_SAMPLE_INTERVAL_S = 0.1
_RECONNECT_TIMEOUT_S = 60.0
"""Longer than the usual back-off of a client library."""


@dataclass(slots=True)
class Gap:
    """The longest time for which a Service of both sides had no endpoint. ``ports``: each as both sides have it."""

    old: Service
    new: Service
    ports: Sequence[tuple[ServicePort, ServicePort]]
    since_s: float | None = None
    longest_s: float = 0.0
    has_lost_readiness: bool = False
    """During a gap, a pod that had been Ready was not, although nobody had deleted it."""


def _kept_ports(old: Service, new: Service) -> list[tuple[ServicePort, ServicePort]]:
    """The ports that both versions of a Service have: the old one and the new one of each."""
    return [
        (old_port, new_port)
        for old_port in old.ports
        for new_port in new.ports
        if (old_port.number, old_port.protocol) == (new_port.number, new_port.protocol)
    ]


def _gaps_to_watch(old: Deployed, new: Inventory) -> list[Gap]:
    """A gap for each Service that has endpoints now, and that is meant to have some afterwards."""
    with_pods = {
        service.id: service for service in new.services if any(workload.replicas for workload in service.workloads)
    }
    gaps = []
    for service in old.inventory.services:
        if service.id not in with_pods or service.headless:
            continue
        kept = _kept_ports(service, with_pods[service.id])
        if ports := [(old_port, new_port) for old_port, new_port in kept if old.view.backends(service, old_port)]:
            gaps.append(Gap(old=service, new=with_pods[service.id], ports=ports))
    return gaps


@contextmanager
def watching_endpoints(old: Deployed, new: Inventory) -> Iterator[Sequence[Gap]]:
    """Measures in the background for how long each Service of both sides has no endpoint."""
    view = old.view
    clock = old.recorder.clock
    stop = threading.Event()
    gaps = _gaps_to_watch(old, new)
    were_ready: set[str] = set()

    def update_gaps() -> None:
        for gap in gaps:
            staying = [pod for workload in gap.old.workloads for pod in view.pods(workload) if not is_ending(pod)]
            were_ready.update(uid_of(pod) for pod in staying if is_ready(pod))
            if all(
                view.backends(gap.old, old_port) or view.backends(gap.new, new_port) for old_port, new_port in gap.ports
            ):
                gap.since_s = None
            else:
                gap.since_s = gap.since_s or clock.now_s()
                gap.longest_s = max(gap.longest_s, clock.now_s() - gap.since_s)
                gap.has_lost_readiness |= any(uid_of(pod) in were_ready for pod in staying if not is_ready(pod))

    def watch() -> None:
        while not stop.wait(_SAMPLE_INTERVAL_S):
            update_gaps()

    thread = threading.Thread(target=watch, name="watching endpoints", daemon=True)
    thread.start()
    try:
        yield gaps
    finally:
        stop.set()
        thread.join()


def stops_in_every_rollout(workload: Workload, inventory: Inventory) -> bool:
    """Whether it has one pod, which goes before the next comes.

    ``single-point-of-failure`` reports that on both sides.
    """
    strategy = at(inventory.objects[workload.id], "spec", "strategy")
    at_once = at(strategy, "type") == "Recreate" or at(strategy, "rollingUpdate", "maxUnavailable") in (1, "100%")
    return workload.replicas == 1 and (workload.id.kind != "Deployment" or at_once)


def answers_when_fresh(new: Verification) -> list[RouteTried]:
    """How the new version has answered each path on its own cluster. Asks them now if no step has. Raises RigError."""
    platform = new.once(deployed)
    if tried := RouteTried.all_in(platform.recorder.history):
        return tried
    unsaved = replace(platform.recorder, history=History())
    find_routes(platform, unsaved, new.options)
    return RouteTried.all_in(unsaved.history)


def await_answers(
    new: Deployed,
    recorder: Recorder,
    routes: Sequence[ServicePath],
    workloads: Collection[Workload],
    when_fresh: Sequence[RouteTried],
) -> None:
    """Asks each pod the ``routes`` of the old side until none fails. A path that is gone, with a 404, is no failure."""
    kept = kept_routes(routes, new.inventory)
    asked = [
        workload
        for workload in workloads
        if not new.has_stand_in(workload)
        and any(route.leads_to(workload) for route in kept)
        and new.view.ready_pods(workload)
    ]
    clock = recorder.clock
    began_s = clock.now_s()
    failing = _await_recovery(new, clock, asked, kept)
    for workload in asked:
        if answer := failing.get(workload.id):
            services = {str(route.service.id) for route in kept if route.leads_to(workload)}
            answer = replace(
                answer,
                log=new.log(workload, answer.pod, workload.containers[0].name),
                after_s=round(clock.now_s() - began_s, 1),
                contention=new.contention(began_s),
                works_when_fresh=_has_worked(answer, [tried for tried in when_fresh if tried.target in services]),
            )
        recorder.record(Answers(target=str(workload.id), outcome=outcome_of(answer is None), failing=answer))


def _has_worked(answer: FailingAnswer, tries: Sequence[RouteTried]) -> bool | None:
    """Whether one of the tries got a good answer on that path; None unless one did, or got a server error."""
    same = [tried for tried in tries if (tried.port, tried.path) == (answer.port, answer.path)]
    if any(tried.is_ok for tried in same):
        return True
    return False if any(tried.failure or tried.status >= HTTPStatus.INTERNAL_SERVER_ERROR for tried in same) else None


def kept_routes(routes: Sequence[ServicePath], new: Inventory) -> list[ServicePath]:
    """The old routes whose Service and port the new side still has, as that side has them."""
    services = {service.id: service for service in new.services}
    return [
        replace(route, service=services[route.service.id], port=new_port)
        for route in routes
        if route.service.id in services
        for old_port, new_port in _kept_ports(route.service, services[route.service.id])
        if old_port == route.port
    ]


def _await_recovery(
    new: Deployed, clock: Clock, workloads: Sequence[Workload], routes: Sequence[ServicePath]
) -> Mapping[ObjectId, FailingAnswer]:
    """Asks the failing workloads again until time is up. Returns a failed answer of each that still fails."""
    failing = _failed_answers(new, workloads, routes)
    if failing:
        new.say(f"{new.recorder.part}: waiting until {next(iter(failing)).name} answers again")
    waited_s = 0.0
    while failing and waited_s < _RECONNECT_TIMEOUT_S:
        before_s = clock.now_s()
        clock.sleep_s(1.0)
        failing = _failed_answers(new, [workload for workload in workloads if workload.id in failing], routes)
        waited_s += (clock.now_s() - before_s) / new.patience()
    return failing


def _failed_answers(
    new: Deployed, workloads: Sequence[Workload], routes: Sequence[ServicePath]
) -> Mapping[ObjectId, FailingAnswer]:
    pods = [(workload, pod) for workload in workloads for pod in new.view.ready_pods(workload)]
    return {
        workload.id: FailingAnswer(pod=name_of(pod), log="", after_s=0.0, **answer_fields(route, answer))
        for workload, pod, route, answer in ask_pods(new, pods, routes)
        if answer.failure or answer.status >= HTTPStatus.INTERNAL_SERVER_ERROR
    }
