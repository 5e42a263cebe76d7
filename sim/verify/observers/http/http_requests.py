"""Sends GET requests to the programs' Services for as long as a drill lasts, and records each answer."""

from __future__ import annotations

import math
import statistics
import threading
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from http import HTTPStatus
from itertools import groupby
from typing import NamedTuple, TypedDict

from sim.cluster.probing.http_clients import HttpClient, RequestOutcome, all_answers, answers_of
from sim.cluster.resources import Object, name_of, uid_of
from sim.errors import SimError
from sim.history import Outcome
from sim.manifests.discover.connections.ingress_routes import https_hosts
from sim.manifests.discover.model import Workload
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.events.clients import FirstAnswer, RouteTried, ServiceRequest
from sim.verify.events.common import TURNED_AWAY
from sim.verify.observers.availability import open_ports
from sim.verify.observers.http.request_paths import ServicePath, routes_of
from sim.verify.options import LiveOptions

_REQUEST_INTERVAL_S = 0.5
MAX_REQUESTS_PER_S = 60.0
"""Of all clients together."""
MAX_CLIENTS = 120
_EXTRA_CLIENTS = 5
"""A workload whose pods are replaced gets more, so that requests are in progress whenever a pod stops."""
_MAX_CLIENT_DURATION_S = 3600.0
_QUEUEING_THRESHOLD_S = 0.5
_MIN_BASELINE_ANSWERS = 2
_ROUTING_TIMEOUT_S = 10.0
_WARM_UP_TIMEOUT_S = 30.0
_THREAD_JOIN_TIMEOUT_S = 10.0
_PAUSE_POLL_S = 0.1


def outcome_of_answer(answer: RequestOutcome) -> Outcome:
    """OK below status 400, INDETERMINATE if the program has turned the client away, and else FAILED."""
    if answer.status in TURNED_AWAY:
        return Outcome.INDETERMINATE
    return outcome_of(not answer.failure and answer.status < HTTPStatus.BAD_REQUEST)


class AnswerFields(TypedDict):
    """The fields of the history's ``RequestOutcome``, for the constructors of the types that extend it."""

    port: int
    path: str
    probe: bool
    status: int
    failure: str
    latency_s: float


def answer_fields(route: ServicePath, answer: RequestOutcome) -> AnswerFields:
    return AnswerFields(
        port=route.port.number,
        path=route.path,
        probe=route.probe,
        status=answer.status,
        failure=answer.failure,
        latency_s=round(answer.latency_s, 4),
    )


@dataclass(frozen=True, slots=True)
class Routes:
    """The routes that answered well before the drills. ``queueing``: their program serves few requests at a time."""

    all: Sequence[ServicePath] = ()
    queueing: Collection[ServicePath] = ()
    share: float = 1.0
    """Of the limits on sim's clients and requests. Drill groups divide them by their number of ports."""

    def leading_to(self, workloads: Sequence[Workload]) -> Routes:
        """The routes to these workloads, with their share of the limits."""
        routes = [route for route in self.all if any(map(route.leads_to, workloads))]
        if not routes:
            return Routes()
        share = len(_by_port(routes)) / len(_by_port(self.all))
        return Routes(routes, self.queueing, share)


def find_routes(platform: Deployed, recorder: Recorder, options: LiveOptions) -> Routes:
    """Tries each path, and drops those that are not HTTP or fail from the start. Raises RigError."""
    return usable_routes(platform, recorder, first_answers(platform, reachable_routes(platform, options)))


def usable_routes(platform: Deployed, recorder: Recorder, answers: dict[ServicePath, RequestOutcome]) -> Routes:
    """Records each route's answer, and returns those that the drills can request."""
    good = []
    for route, answer in answers.items():
        is_good = outcome_of_answer(answer) is Outcome.OK
        recorder.record(
            RouteTried(target=str(route.service.id), outcome=outcome_of(is_good), **answer_fields(route, answer))
        )
        if is_good:
            good.append(route)
    queueing: list[ServicePath] = []
    for port_routes in _by_port(good):
        if _queues_requests(platform, port_routes, answers):
            queueing += port_routes
    return Routes(all=good, queueing=queueing)


def reachable_routes(platform: Deployed, options: LiveOptions) -> list[ServicePath]:
    """The routes whose port is open, has a cluster IP, and leads to no stand-in."""
    open_service_ports = open_ports(platform)
    reachable = []
    for route in routes_of(platform.inventory, platform.programs(), options):
        is_open = (str(route.service.id), route.port.number) in open_service_ports
        if not is_open or not platform.view.address_of(route.service):
            continue
        if not any(leads_to_a_stand_in(platform, route, workload) for workload in route.service.workloads):
            reachable.append(route)
    return reachable


def first_answers(platform: Deployed, routes: Sequence[ServicePath]) -> dict[ServicePath, RequestOutcome]:
    """Requests each route, and returns its answer. After a refusal, a server error or a timeout it retries for a while.

    kube-proxy follows a Ready pod with a delay, to the program and from there to its servers. And a program that
    is Ready before it has warmed up has the very defect that the drills look for.
    """
    latest: dict[ServicePath, RequestOutcome] = {}
    pending = list(routes)
    clock, patience = platform.recorder.clock, platform.patience()
    began_s = clock.now_s()

    def needs_a_retry(route: ServicePath, waited_s: float) -> bool:
        return route not in latest or waited_s < _retry_for_s(latest[route]) * patience

    def ask_pending() -> bool:
        """Returns whether all answers are final."""
        nonlocal pending
        # A program's first answer may take long, so the second counts.
        clients = [replace(client_of(platform, [route]), count=2) for route in pending]
        for answer in ask(platform, clients):
            latest[pending[answer.client]] = answer
        waited_s = clock.now_s() - began_s
        pending = [route for route in routes if needs_a_retry(route, waited_s)]
        if pending:
            platform.say(f"waiting until {pending[0].service.id.name} answers GET {pending[0].path}")
        return not pending

    poll(ask_pending, clock, deadline_s=_WARM_UP_TIMEOUT_S * patience, poll_s=1.0)
    return {route: latest[route] for route in routes}


def _retry_for_s(answer: RequestOutcome) -> float:
    """For how long such an answer may still be due to the start, and is worth a retry."""
    if answer.failure == "timeout":
        return _WARM_UP_TIMEOUT_S
    if answer.failure == "refused" or answer.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        return _ROUTING_TIMEOUT_S
    return 0.0


def await_routing(platform: Deployed, routes: Routes) -> None:
    """Waits until kube-proxy has followed the pods that have just become Ready: a refusal would spoil a baseline."""
    complete = [workload for workload in platform.workloads if platform.view.is_complete(workload)]
    first_of_each_port = [port_routes[0] for port_routes in _by_port(routes.all)]
    pending = [route for route in first_of_each_port if any(map(route.leads_to, complete))]

    def are_routed() -> bool:
        nonlocal pending
        if pending:
            answers = ask(platform, [client_of(platform, [route]) for route in pending])
            pending = [pending[answer.client] for answer in answers if answer.failure == "refused"]
        return not pending

    poll(are_routed, platform.recorder.clock, deadline_s=_ROUTING_TIMEOUT_S, poll_s=_REQUEST_INTERVAL_S)


def leads_to_a_stand_in(platform: Deployed, route: ServicePath, workload: Workload) -> bool:
    """Whether a stand-in runs in the container that has the route's port."""
    port = route.port.target_in(workload)
    listening = [container for container in workload.containers if port in container.ports]
    return any(platform.provided[workload.id][container.name] is None for container in listening)


def _queues_requests(
    platform: Deployed, routes: Sequence[ServicePath], answers_alone: dict[ServicePath, RequestOutcome]
) -> bool:
    """Whether the program behind one port answers much more slowly when several clients ask at once.

    More clients would then only make its probes wait in the same queue, until the kubelet restarts it.
    """
    slowest = max(routes, key=lambda route: answers_alone[route].latency_s)
    alone_s = answers_alone[slowest].latency_s
    client_count = _EXTRA_CLIENTS + 2  # every port has two anyway
    if alone_s * client_count < _QUEUEING_THRESHOLD_S:
        return False
    client = replace(client_of(platform, [slowest]), count=2)
    answers = ask(platform, [client] * client_count)
    together_s = statistics.median(answer.latency_s for answer in answers)
    return together_s > max(_QUEUEING_THRESHOLD_S, 2 * alone_s)


def ask(platform: Deployed, clients: Sequence[HttpClient]) -> list[RequestOutcome]:
    """Runs the clients inside the cluster, and returns all their answers. Raises RigError."""
    platform.cluster.raise_if_stopped()
    return all_answers(platform.relay, behind_ingress(clients, platform), platform.recorder.clock)


def behind_ingress(clients: Sequence[HttpClient], platform: Deployed) -> list[HttpClient]:
    hosts = https_hosts(platform.inventory)
    return [replace(client, https_hosts=hosts) for client in clients]


def _by_port(routes: Sequence[ServicePath]) -> list[list[ServicePath]]:
    """Groups adjacent routes that have the same Service and port."""
    return [list(group) for _, group in groupby(routes, key=lambda route: (route.service.id, route.port))]


def client_of(platform: Deployed, routes: Sequence[ServicePath]) -> HttpClient:
    address = platform.view.address_of(routes[0].service)
    return HttpClient(address, routes[0].port.number, [route.request for route in routes], len(routes))


def ask_services(platform: Deployed, routes: Sequence[ServicePath]) -> list[tuple[ServicePath, RequestOutcome]]:
    """Requests each route once, on a new connection to its Service. Raises RigError."""
    answers = ask(platform, [client_of(platform, [route]) for route in routes])
    return [(routes[answer.client], answer) for answer in sorted(answers, key=lambda answer: answer.client)]


def ask_pods(
    platform: Deployed, pods: Sequence[tuple[Workload, Object]], routes: Sequence[ServicePath]
) -> list[tuple[Workload, Object, ServicePath, RequestOutcome]]:
    """Requests each path of each pod once. Raises RigError.

    The requests bypass the Service, which would hide one broken pod among several.
    """
    clients = []
    targets: list[tuple[Workload, Object, list[ServicePath]]] = []  # one for each client
    for workload, pod in pods:
        workload_routes = [route for route in routes if route.leads_to(workload)]
        for port_routes in _by_port(workload_routes):
            address = pod["status"].get("podIP")
            port = port_routes[0].port.target_in(workload)
            if address and port:
                targets.append((workload, pod, port_routes))
                clients.append(HttpClient(address, port, [route.request for route in port_routes], len(port_routes)))
    answers = []
    for answer in ask(platform, clients):
        workload, pod, port_routes = targets[answer.client]
        answers.append((workload, pod, port_routes[answer.request], answer))
    return answers


@dataclass(slots=True)
class Requests:
    """How often each route was answered so far, and how often it has failed."""

    routes: Sequence[ServicePath]
    answered: Counter[ServicePath] = field(default_factory=Counter)
    failures: Counter[ServicePath] = field(default_factory=Counter)
    failed_s: float = -math.inf
    """When the latest failure ended."""
    is_paused: bool = False

    @contextmanager
    def paused(self) -> Iterator[None]:
        self.is_paused = True
        try:
            yield
        finally:
            self.is_paused = False

    def has_baseline(self) -> bool:
        return all(self.answered[route] >= _MIN_BASELINE_ANSWERS for route in self.routes)

    def working(self) -> list[ServicePath]:
        return [route for route in self.routes if self.answered[route] and not self.failures[route]]


@contextmanager
def requesting(
    platform: Deployed, recorder: Recorder, routes: Routes, replaced: Collection[Workload] = ()
) -> Iterator[Requests]:
    """Requests all routes in the background, and records the answers. While the relay is away nothing is recorded.

    Every port has a client with new connections and one that keeps its own. ``replaced`` workloads get more.
    """
    requests = Requests(routes.all)
    plan = _plan(platform, routes, replaced)

    def send(stop: threading.Event) -> None:
        if requests.is_paused:
            stop.wait(_PAUSE_POLL_S)
            return
        clients = behind_ingress([client for client, _ in plan], platform)
        for answer in answers_of(platform.relay, clients, recorder.clock, stop):
            _, client_routes = plan[answer.client]
            route = client_routes[answer.request]
            outcome = outcome_of_answer(answer)
            request = ServiceRequest(
                target=str(route.service.id),
                outcome=outcome,
                kept_alive=answer.kept_alive,
                retried=answer.retried,
                **answer_fields(route, answer),
            )
            recorder.record(request, at_s=answer.sent_s, actor="client")
            if outcome is Outcome.FAILED:
                requests.failures[route] += 1
                requests.failed_s = answer.sent_s + answer.latency_s
            requests.answered[route] += 1
            if requests.is_paused:  # the relay's clients end with their line
                return
        stop.set()

    with _run_in_background(platform, send, is_needed=bool(plan)):
        yield requests


class _WantedClient(NamedTuple):
    routes: list[ServicePath]
    keeps_alive: bool


def _plan(
    platform: Deployed, routes: Routes, replaced: Collection[Workload]
) -> list[tuple[HttpClient, list[ServicePath]]]:
    """The clients of a drill, each with its routes. Their requests are spread evenly over time."""
    ports = _by_port(routes.all)
    wanted = [_WantedClient(port_routes, keeps_alive=False) for port_routes in ports]
    wanted += [_WantedClient(port_routes[::-1], keeps_alive=True) for port_routes in ports]
    room = max(0, round(MAX_CLIENTS * routes.share) - len(wanted))
    wanted += _extra_clients(ports, routes.queueing, replaced)[:room]
    every_s = max(_REQUEST_INTERVAL_S, len(wanted) / (MAX_REQUESTS_PER_S * routes.share))
    plan = []
    for number, wanted_client in enumerate(wanted):
        client = replace(
            client_of(platform, wanted_client.routes),
            every_s=every_s,
            count=int(_MAX_CLIENT_DURATION_S / every_s),
            keeps_alive=wanted_client.keeps_alive,
            after_s=every_s * number / len(wanted),
        )
        plan.append((client, wanted_client.routes))
    return plan


def _extra_clients(
    ports: Sequence[list[ServicePath]], queueing: Collection[ServicePath], replaced: Collection[Workload]
) -> list[_WantedClient]:
    """The further clients of the ``replaced`` workloads' ports. The last of each port keeps its connection."""
    affected = []
    for port_routes in ports:
        first = port_routes[0]
        if first not in queueing and any(map(first.leads_to, replaced)):
            affected.append(port_routes)
    clients = []
    for number in range(_EXTRA_CLIENTS):  # in rounds, so that a limit on the list cuts every port alike
        keeps_alive = number == _EXTRA_CLIENTS - 1
        for port_routes in affected:
            without_probes = [route for route in port_routes if not route.probe]
            clients.append(_WantedClient(without_probes or port_routes, keeps_alive))
    return clients


@contextmanager
def greeting_new_pods(
    platform: Deployed, recorder: Recorder, routes: Sequence[ServicePath], workloads: Sequence[Workload]
) -> Iterator[None]:
    """Requests each new pod directly as soon as it is Ready: a failure through the Service names no pod."""
    routed = [workload for workload in workloads if any(route.leads_to(workload) for route in routes)]
    seen_uids: set[str] = set()
    for workload in routed:
        seen_uids.update(map(uid_of, platform.view.pods(workload)))

    def greet(stop: threading.Event) -> None:
        while not stop.wait(0.1):
            new_pods = _new_ready_pods(platform, routed, seen_uids)
            seen_uids.update(uid_of(pod) for _, pod in new_pods)
            if new_pods:
                _record_first_answers(platform, recorder, new_pods, routes)

    with _run_in_background(platform, greet, is_needed=bool(routed)):
        yield


def _new_ready_pods(
    platform: Deployed, workloads: Sequence[Workload], seen_uids: Collection[str]
) -> list[tuple[Workload, Object]]:
    new_pods: list[tuple[Workload, Object]] = []
    for workload in workloads:
        new_pods += [(workload, pod) for pod in platform.view.ready_pods(workload) if uid_of(pod) not in seen_uids]
    return new_pods


def _record_first_answers(
    platform: Deployed, recorder: Recorder, pods: Sequence[tuple[Workload, Object]], routes: Sequence[ServicePath]
) -> None:
    for workload, pod, route, answer in ask_pods(platform, pods, routes):
        first = FirstAnswer(
            target=str(workload.id), outcome=outcome_of_answer(answer), pod=name_of(pod), **answer_fields(route, answer)
        )
        recorder.record(first, at_s=answer.sent_s)


@contextmanager
def _run_in_background(
    platform: Deployed, work: Callable[[threading.Event], None], *, is_needed: bool
) -> Iterator[None]:
    """Runs ``work`` in a thread, and again whenever the relay has failed."""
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
        thread.join(_THREAD_JOIN_TIMEOUT_S)
