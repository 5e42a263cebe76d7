"""Sends GET requests to the programs' Services for as long as a drill lasts, and records each answer."""

from __future__ import annotations

import statistics
import threading
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from http import HTTPStatus
from itertools import groupby

from sim.backends.kubernetes.probing.http_clients import HttpAnswer, HttpClient, all_answers, answers_of
from sim.backends.kubernetes.resources import Object, name_of, uid_of
from sim.errors import SimError
from sim.history import Outcome, only
from sim.manifests.discover.model import Workload
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.events import operations as ops
from sim.verify.observers.request_paths import Route, routes_of, unusable_urls
from sim.verify.options import LiveOptions

_EVERY_S = 0.5
MOST_PER_S = 60.0
"""Of all clients together."""
_MORE_CLIENTS, _MOST_CLIENTS = 5, 120
"""A workload whose pods are replaced gets more, so that requests are in progress whenever a pod stops."""
_LONGEST_S = 3600.0
_QUEUED_S = 0.5
_BASELINE = 2
_ROUTED_S = 10.0
_JOINED_S = 10.0
_TURNED_AWAY = frozenset({HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN, HTTPStatus.TOO_MANY_REQUESTS})
"""A program may decide at any time that sim asks too often."""


def outcome_of_answer(answer: HttpAnswer) -> Outcome:
    if answer.status in _TURNED_AWAY:
        return Outcome.INDETERMINATE
    return outcome_of(not answer.failure and answer.status < HTTPStatus.BAD_REQUEST)


def described(route: Route, answer: HttpAnswer) -> Object:
    where = {"port": route.port.number, "path": route.path, "probe": route.probe}
    return where | {"status": answer.status, "failure": answer.failure, "latency_s": round(answer.latency_s, 4)}


@dataclass(frozen=True, slots=True)
class Routes:
    """Those that answered well before the drills. ``queueing``: their program serves few requests at a time."""

    all: Sequence[Route] = ()
    queueing: Collection[Route] = ()


def find_routes(platform: Deployed, recorder: Recorder, options: LiveOptions) -> Routes:
    """Tries each path. One that is not HTTP or answers with an error from the start is left alone. Raises RigError."""
    for note in unusable_urls(platform.inventory, options):
        platform.note(note)
    tried = only(platform.recorder.observations(ops.STARTS), ops.SERVICE_PORT)
    is_open = {(each.target, each.detail["port"]) for each in tried if each.outcome is Outcome.OK}
    routes = [
        each
        for each in routes_of(platform.inventory, platform.programs(), options)
        if (str(each.service.id), each.port.number) in is_open and platform.view.address_of(each.service)
        if not any(_leads_to_a_stand_in(platform, each, workload) for workload in each.service.workloads)
    ]
    last = _first_answers(platform, routes)
    for route, answer in last.items():
        is_good = outcome_of_answer(answer) is Outcome.OK
        recorder.record(ops.ROUTE, str(route.service.id), outcome_of(is_good), **described(route, answer))
    good = [each for each in routes if outcome_of_answer(last[each]) is Outcome.OK]
    return Routes(good, [each for group in _by_port(good) if _queues(platform, group, last) for each in group])


def _first_answers(platform: Deployed, routes: Sequence[Route]) -> dict[Route, HttpAnswer]:
    """kube-proxy follows a Ready pod with a delay, to the program and from there to its servers."""
    last: dict[Route, HttpAnswer] = {}

    def may_be_early() -> list[Route]:
        return [
            each
            for each in routes
            if each not in last
            or last[each].failure == "refused"
            or last[each].status >= HTTPStatus.INTERNAL_SERVER_ERROR
        ]

    def are_final() -> bool:
        asked = may_be_early()
        # A program's first answer may take long, so the second counts.
        answers = _ask(platform, [replace(_client(platform, [each]), count=2) for each in asked])
        last.update((asked[each.client], each) for each in answers)
        return not may_be_early()

    poll(are_final, platform.recorder.clock, deadline_s=_ROUTED_S * platform.patience(), poll_s=1.0)
    return last


def await_routing(platform: Deployed, routes: Routes) -> None:
    """Until kube-proxy has followed the pods that have just become Ready. A refusal would spoil a drill's baseline."""
    complete = list(filter(platform.view.is_complete, platform.workloads))
    ports = [group[0] for group in _by_port(routes.all) if any(map(group[0].leads_to, complete))]

    def are_routed() -> bool:
        answers = _ask(platform, [_client(platform, [each]) for each in ports]) if ports else []
        ports[:] = [ports[each.client] for each in answers if each.failure == "refused"]
        return not ports

    poll(are_routed, platform.recorder.clock, deadline_s=_ROUTED_S, poll_s=_EVERY_S)


def _leads_to_a_stand_in(platform: Deployed, route: Route, workload: Workload) -> bool:
    listening = (each for each in workload.containers if route.port.target_in(workload) in each.ports)
    return any(platform.provided[workload.id][each.name] is None for each in listening)


def _queues(platform: Deployed, routes: Sequence[Route], alone: dict[Route, HttpAnswer]) -> bool:
    """More clients would only make its probes wait in the same queue, until the kubelet restarts it."""
    slowest = max(routes, key=lambda each: alone[each].latency_s)
    if alone[slowest].latency_s * (_MORE_CLIENTS + 2) < _QUEUED_S:
        return False
    together = _ask(platform, [replace(_client(platform, [slowest]), count=2)] * (_MORE_CLIENTS + 2))
    return statistics.median(each.latency_s for each in together) > max(_QUEUED_S, 2 * alone[slowest].latency_s)


def _ask(platform: Deployed, clients: Sequence[HttpClient]) -> list[HttpAnswer]:
    platform.cluster.raise_if_stopped()
    return all_answers(platform.relay, clients, platform.recorder.clock)


def _by_port(routes: Sequence[Route]) -> list[list[Route]]:
    return [list(group) for _, group in groupby(routes, key=lambda each: (each.service.id, each.port))]


def _client(platform: Deployed, routes: Sequence[Route]) -> HttpClient:
    address = platform.view.address_of(routes[0].service)
    return HttpClient(address, routes[0].port.number, [each.request for each in routes], len(routes))


def ask_pods(
    platform: Deployed, pods: Sequence[tuple[Workload, Object]], routes: Sequence[Route]
) -> list[tuple[Workload, Object, Route, HttpAnswer]]:
    """Each path of each pod once, past the Service, which would hide one broken pod among several. Raises RigError."""
    asked = [
        (workload, pod, group, HttpClient(address, port, [each.request for each in group], len(group)))
        for workload, pod in pods
        for group in _by_port([each for each in routes if each.leads_to(workload)])
        if (address := pod["status"].get("podIP")) and (port := group[0].port.target_in(workload))
    ]
    answers = _ask(platform, [client for *_, client in asked])
    return [(*asked[each.client][:2], asked[each.client][2][each.request], each) for each in answers]


@dataclass(slots=True)
class Requests:
    """How often each route was answered so far, and how often well."""

    routes: Sequence[Route]
    answered: Counter[Route] = field(default_factory=Counter)
    good: Counter[Route] = field(default_factory=Counter)

    def has_baseline(self) -> bool:
        return all(self.answered[each] >= _BASELINE for each in self.routes)

    def working(self) -> list[Route]:
        return [each for each in self.routes if 0 < self.answered[each] == self.good[each]]


@contextmanager
def requesting(
    platform: Deployed, recorder: Recorder, routes: Routes, replaced: Collection[Workload] = ()
) -> Iterator[Requests]:
    """Every port has a client with new connections and one that keeps its own. ``replaced`` workloads get more.

    While the relay is away nothing is recorded.
    """
    requests, plan = Requests(routes.all), _plan(platform, routes, replaced)

    def send(stop: threading.Event) -> None:
        for answer in answers_of(platform.relay, [client for client, _ in plan], recorder.clock, stop):
            route, outcome = plan[answer.client][1][answer.request], outcome_of_answer(answer)
            detail = described(route, answer) | {"kept_alive": answer.kept_alive, "retried": answer.retried}
            recorder.record_at(answer.sent_s, ops.REQUEST, str(route.service.id), outcome, actor="client", **detail)
            requests.good[route] += outcome is not Outcome.FAILED
            requests.answered[route] += 1
        stop.set()

    with _in_background(platform, send, is_needed=bool(plan)):
        yield requests


def _plan(platform: Deployed, routes: Routes, replaced: Collection[Workload]) -> list[tuple[HttpClient, list[Route]]]:
    groups = _by_port(routes.all)
    wanted = [(group, False) for group in groups] + [(group[::-1], True) for group in groups]
    pressed = [each for each in groups if each[0] not in routes.queueing and any(map(each[0].leads_to, replaced))]
    more = [
        ([each for each in group if not each.probe] or group, number == _MORE_CLIENTS - 1)
        for number in range(_MORE_CLIENTS)
        for group in pressed
    ]
    wanted += more[: max(0, _MOST_CLIENTS - len(wanted))]
    every_s = max(_EVERY_S, len(wanted) / MOST_PER_S)
    plan = []
    for number, (group, keeps_alive) in enumerate(wanted):
        paced = replace(_client(platform, group), every_s=every_s, count=int(_LONGEST_S / every_s))
        plan.append((replace(paced, keeps_alive=keeps_alive, after_s=every_s * number / len(wanted)), group))
    return plan


@contextmanager
def greeting_new_pods(
    platform: Deployed, recorder: Recorder, routes: Sequence[Route], workloads: Sequence[Workload]
) -> Iterator[None]:
    """Asks each new pod as soon as it is Ready. A failure through the Service does not say which pod it came from."""
    asked = [each for each in workloads if any(route.leads_to(each) for route in routes)]
    known = {uid_of(pod) for each in asked for pod in platform.view.pods(each)}

    def greet(stop: threading.Event) -> None:
        while not stop.wait(0.1):
            ready = ((each, pod) for each in asked for pod in platform.view.ready_pods(each))
            new = [(each, pod) for each, pod in ready if uid_of(pod) not in known]
            known.update(uid_of(pod) for _, pod in new)
            for workload, pod, route, answer in ask_pods(platform, new, routes) if new else ():
                detail = described(route, answer) | {"pod": name_of(pod)}
                recorder.record_at(
                    answer.sent_s, ops.FIRST_ANSWER, str(workload.id), outcome_of_answer(answer), **detail
                )

    with _in_background(platform, greet, is_needed=bool(asked)):
        yield


@contextmanager
def _in_background(platform: Deployed, work: Callable[[threading.Event], None], *, is_needed: bool) -> Iterator[None]:
    """``work`` begins again whenever the relay has failed."""
    stop = threading.Event()

    def keep_working() -> None:
        while is_needed and not stop.is_set():
            try:
                work(stop)
            except SimError:
                with suppress(SimError):
                    if not stop.wait(1.0):
                        platform.relay.find_pod()

    thread = threading.Thread(target=keep_working, name="requesting", daemon=True)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join(_JOINED_S)
