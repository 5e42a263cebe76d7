"""The Services during the upgrade, and the programs' answers after it."""

from __future__ import annotations

import threading
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from http import HTTPStatus

from sim.backends.kubernetes.resources import Object, name_of
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Service, ServicePort, Workload
from sim.topology.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.events import operations as ops
from sim.verify.observers.http_requests import ask_pods, described
from sim.verify.observers.request_paths import Route

_EVERY_S = 0.1
_RECONNECTS_S = 60.0
"""Longer than the usual back-off of a client library."""


@dataclass(slots=True)
class Gap:
    """The longest time for which a Service of both sides had no endpoint. ``ports``: each as both sides have it."""

    old: Service
    new: Service
    ports: Sequence[tuple[ServicePort, ServicePort]]
    since_s: float | None = None
    longest_s: float = 0.0


def _kept_ports(old: Service, new: Service) -> list[tuple[ServicePort, ServicePort]]:
    return [
        (was, now) for was in old.ports for now in new.ports if (was.number, was.protocol) == (now.number, now.protocol)
    ]


@contextmanager
def watching_endpoints(old: Deployed, new: Inventory) -> Iterator[Sequence[Gap]]:
    """Of the Services that have endpoints now, and that are meant to have some afterwards."""
    view, clock, stop = old.view, old.recorder.clock, threading.Event()
    meant = {each.id: each for each in new.services if any(one.replicas for one in each.workloads)}
    gaps = [
        Gap(each, meant[each.id], ports)
        for each in old.inventory.services
        if each.id in meant and not each.headless
        if (ports := [both for both in _kept_ports(each, meant[each.id]) if view.backends(each, both[0])])
    ]

    def look() -> None:
        for gap in gaps:
            if all(view.backends(gap.old, was) or view.backends(gap.new, now) for was, now in gap.ports):
                gap.since_s = None
            else:
                gap.since_s = gap.since_s or clock.now_s()
                gap.longest_s = max(gap.longest_s, clock.now_s() - gap.since_s)

    def watch() -> None:
        while not stop.wait(_EVERY_S):
            look()

    thread = threading.Thread(target=watch, name="watching endpoints", daemon=True)
    thread.start()
    try:
        yield gaps
    finally:
        stop.set()
        thread.join()


def stops_in_every_rollout(workload: Workload, inventory: Inventory) -> bool:
    """It has one pod, which goes before the next comes. ``single-point-of-failure`` reports that on both sides."""
    strategy = at(inventory.objects[workload.id], "spec", "strategy")
    at_once = at(strategy, "type") == "Recreate" or at(strategy, "rollingUpdate", "maxUnavailable") in (1, "100%")
    return workload.replicas == 1 and (workload.id.kind != "Deployment" or at_once)


def await_answers(new: Deployed, recorder: Recorder, routes: Sequence[Route], workloads: Collection[Workload]) -> None:
    """Asks each pod the ``routes`` of the old side until none fails. A path that is gone, with a 404, is no failure."""
    services = {each.id: each for each in new.inventory.services}
    kept = [
        replace(route, service=services[route.service.id], port=now)
        for route in routes
        if route.service.id in services
        for was, now in _kept_ports(route.service, services[route.service.id])
        if was == route.port
    ]
    real = [each for each in workloads if not new.has_stand_in(each) and any(one.leads_to(each) for one in kept)]
    asked = [each for each in real if new.view.ready_pods(each)]
    clock, waited_s = recorder.clock, 0.0
    began_s, failing = clock.now_s(), _failing(new, asked, kept)
    if failing:
        new.say(f"upgrade: waiting until {next(iter(failing)).name} answers again")
    while failing and waited_s < _RECONNECTS_S:
        before_s = clock.now_s()
        clock.sleep_s(1.0)
        failing = _failing(new, [each for each in asked if each.id in failing], kept)
        waited_s += (clock.now_s() - before_s) / new.patience()
    for workload in asked:
        if detail := dict(failing.get(workload.id, {})):
            detail["log"] = new.log(workload, detail["pod"], workload.containers[0].name)
            detail |= {"after_s": round(clock.now_s() - began_s, 1), "contention": new.contention(began_s)}
        recorder.record(ops.ANSWERS, str(workload.id), outcome_of(not detail), **detail)


def _failing(new: Deployed, workloads: Sequence[Workload], routes: Sequence[Route]) -> Mapping[ObjectId, Object]:
    pods = [(each, pod) for each in workloads for pod in new.view.ready_pods(each)]
    return {
        workload.id: described(route, answer) | {"pod": name_of(pod)}
        for workload, pod, route, answer in ask_pods(new, pods, routes)
        if answer.failure or answer.status >= HTTPStatus.INTERNAL_SERVER_ERROR
    }
