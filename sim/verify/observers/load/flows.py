"""What gets load: each journey, and the working paths of each Service."""

from __future__ import annotations

import itertools
import math
import threading
from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from http import HTTPStatus

from sim.cluster.probing.http_pool import HttpPool
from sim.cluster.resources import PODS
from sim.errors import RigError, SimError
from sim.history import Outcome
from sim.manifests.discover.connections.dependencies import reachable
from sim.manifests.discover.connections.ingress_routes import https_hosts, ingress_routes
from sim.manifests.discover.model import Service, ServicePort, Workload
from sim.support.http_messages import HttpRequest, HttpResponse
from sim.support.object_id import ObjectId
from sim.support.settings.load_settings import MAX_RATE_PER_S
from sim.support.settings.objectives import Objective
from sim.support.wording import listed
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.view import ServiceBackend
from sim.verify.events.common import TURNED_AWAY
from sim.verify.observers.clients import needs_of
from sim.verify.observers.http.request_paths import ServicePath
from sim.verify.observers.journeys.observer import WorkingJourney
from sim.verify.observers.load.arrivals import Arrivals

REQUEST_TIMEOUT_S = 10.0
_MAX_NEW_PODS = 20
_MAX_COOKIES = 10
_BACKENDS_MAX_AGE_S = 0.2
_ANSWERED = frozenset({"", "too long"})


class TurnedAwayError(RigError):
    """The application works, and wants no more of this user: a rate limit, a quota, or an ended login."""


class RejectedError(TurnedAwayError):
    """A client error such as 404 or 422. It may be a quota, or the application may have lost its data."""


class FailedRequestError(RigError):
    """The application has not answered, or with a server error other than 503, which may only say that it is busy."""


def error_of(what: str, response: HttpResponse | None) -> RigError:
    """Tells a failure from a refusal. Without a ``response``, nothing was sent."""
    if response is None or response.status == HTTPStatus.SERVICE_UNAVAILABLE:
        return RigError(what)
    if response.status in TURNED_AWAY or HTTPStatus.MULTIPLE_CHOICES <= response.status < HTTPStatus.BAD_REQUEST:
        return TurnedAwayError(what)
    if HTTPStatus.BAD_REQUEST <= response.status < HTTPStatus.INTERNAL_SERVER_ERROR:
        return RejectedError(what)
    if response.failure not in _ANSWERED or response.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        return FailedRequestError(what)
    return RigError(what)


class Balancer:
    """Gives the requests to a Service's Ready pods in turn: to all, or to the first ``max_pods``."""

    def __init__(self, platform: Deployed) -> None:
        self.pool = HttpPool(platform.cluster, platform.relay)
        self.max_pods: int | None = None
        self._platform = platform
        self._turns: dict[object, Iterator[int]] = defaultdict(itertools.count)
        self._backends: dict[object, tuple[float, list[ServiceBackend]]] = {}

    def choose_pod(self, service: Service, port: ServicePort) -> ServiceBackend | None:
        key, now_s = (service.id, port), self._platform.recorder.clock.now_s()
        read_s, backends = self._backends.get(key, (-math.inf, []))
        if now_s - read_s > _BACKENDS_MAX_AGE_S:
            backends = sorted(self._platform.view.backends(service, port), key=lambda backend: backend.pod)
            self._backends[key] = now_s, backends
        if not (backends := backends[: self.max_pods]):
            return None
        # Each round begins one pod later, or a journey of two requests would always write to the same of two pods.
        rounds, position = divmod(next(self._turns[key]), len(backends))
        return backends[(rounds + position) % len(backends)]


@dataclass(eq=False, kw_only=True)
class Flow(ABC):
    """``name`` tells its results apart, and ``label`` says what it sends. ``reach``: all that it may pass."""

    name: str
    label: str
    entry: Workload
    reach: frozenset[ObjectId]
    workers: frozenset[ObjectId] = frozenset()
    objective: Objective | None = None
    has_own_test: bool = False
    """``--url`` measures its objective without a fault."""
    max_rate_per_s: float = MAX_RATE_PER_S
    requests_in_turn: int = 1
    """After so many, it has sent each of its kinds."""
    timeout_s: float = REQUEST_TIMEOUT_S
    is_serial: bool = False
    arrivals: Arrivals | None = None

    @abstractmethod
    def send(self, number: int) -> str:
        """Sends one request or write, from any thread, and returns the label. Raises SimError unless that worked."""

    def log_in_again(self) -> None:  # noqa: B027 - only a journey has a login
        """Raises SimError."""


class PathFlow(Flow):
    """It keeps its cookies, or each request would leave a session behind."""

    def __init__(self, platform: Deployed, balancer: Balancer, routes: Sequence[ServicePath]) -> None:
        self.service = routes[0].service
        needs = {str(program): list(map(str, needed)) for program, needed in needs_of(platform).items()}
        entries = {str(workload.id) for workload in self.service.workloads}
        reached = entries.union(*(reachable(entry, needs) for entry in entries))
        super().__init__(
            name=str(self.service.id),
            label=f"GET {listed(route.path for route in routes)}",
            entry=self.service.workloads[0],
            reach=frozenset(workload.id for workload in platform.workloads if str(workload.id) in reached),
            requests_in_turn=len(routes),
        )
        self._balancer = balancer
        self._routes = routes
        self._https_hosts = https_hosts(platform.inventory)
        self._cookies: dict[str, str] = {}

    def request(self, number: int) -> HttpRequest:
        """Raises RigError."""
        route = self._routes[number % len(self._routes)]
        if (pod := self._balancer.choose_pod(route.service, route.port)) is None:
            raise RigError(f"{self.service.id} has no Ready pod")
        headers = {"Host": route.host, "User-Agent": "sim-verify", "Accept": "*/*"}
        if route.host in self._https_hosts:
            headers["X-Forwarded-Proto"] = "https"
        if self._cookies:
            headers["Cookie"] = "; ".join(list(self._cookies.values()))
        return HttpRequest(address=pod.address, port=pod.port, method="GET", target=route.target, headers=headers)

    def send(self, number: int) -> str:
        route = self._routes[number % len(self._routes)]
        response = self._balancer.pool.send(self.request(number))
        for header in response.header_values("Set-Cookie"):
            name = header.partition("=")[0]
            if name in self._cookies or len(self._cookies) < _MAX_COOKIES:
                self._cookies[name] = header.partition(";")[0]
        if response.failure not in _ANSWERED or response.status >= HTTPStatus.BAD_REQUEST:
            raise error_of(f"GET {route.path}: {response.failure or response.status}", response)
        return self.label


class JourneyFlow(Flow):
    """Its writes share one login.

    If its earlier requests change something, such as a basket, each write is a new visitor's. With a login they are
    sent one at a time instead: they would overwrite each other.
    """

    arrivals: Arrivals

    def __init__(self, platform: Deployed, balancer: Balancer, working: WorkingJourney) -> None:
        path = working.path
        self.journey = path.journey
        self._has_state = any(request.method != "GET" for request in self.journey.preparations)
        super().__init__(
            name=f"journey {self.journey.name}",
            label=f"journey {self.journey.name}",
            entry=next(workload for workload in platform.workloads if workload.id in path.entries),
            reach=path.workloads,
            workers=path.workers,
            timeout_s=REQUEST_TIMEOUT_S * (len(self.journey.preparations) + 2),
            is_serial=self._has_state and bool(self.journey.setup),
            arrivals=Arrivals(working),
        )
        self._writer = working.writer
        self._site = replace(working.site, sender=balancer.pool, choose_pod=balancer.choose_pod)
        self._view = platform.view
        self._max_pods = len(self._view.objects(PODS)) + _MAX_NEW_PODS
        self._numbering = threading.Lock()

    def send(self, number: int) -> str:  # noqa: ARG002 - its writer numbers them
        with self._numbering:
            entry_id = self._writer.new_id()
        if not entry_id:
            raise TurnedAwayError("sim has no more ids for its writes")
        if len(self._view.objects(PODS)) > self._max_pods:
            raise TurnedAwayError("sim sends no more, since its writes create pods")
        session = self._writer.session.fork(self._site, with_cookies=self.is_serial or not self._has_state)
        result = session.write(entry_id)
        if result.outcome is not Outcome.OK:
            answer = session.last_failure_answer
            raise error_of(result.message, answer.response if answer else None)
        self.arrivals.acknowledged.append(entry_id)
        return self.label

    def log_in_again(self) -> None:
        self._writer.session.log_in_again()


def path_flows(platform: Deployed, balancer: Balancer, routes: Sequence[ServicePath]) -> list[PathFlow]:
    """Returns one for each Service with more than a probe's path: first those with named URLs, then public ones."""
    public = {rule.service.id for rule in ingress_routes(platform.inventory)}
    by_service: dict[ObjectId, list[ServicePath]] = defaultdict(list)
    for route in sorted(routes, key=lambda route: (not route.is_named, route.service.id not in public)):
        has_named = any(other.is_named for other in by_service[route.service.id])
        if route.is_named or (not has_named and (not route.probe or route.path == "/")):
            by_service[route.service.id].append(route)
    return [PathFlow(platform, balancer, own) for own in by_service.values() if own]


def first_failure(flow: Flow) -> SimError | None:
    """Sends each of its requests to each pod, one at a time."""
    try:
        for number in range(flow.requests_in_turn * (2 * flow.entry.replicas - 1)):
            flow.send(number)
    except SimError as error:
        return error
    return None
