"""Requests each route through its Service and from each pod, and a failing one under other host names, too."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from http import HTTPStatus
from urllib.parse import unquote

from sim.cluster.probing.http_clients import HttpClient, RequestOutcome
from sim.cluster.resources import name_of
from sim.errors import BadInput
from sim.history import Outcome
from sim.load.journeys.confidential import CONFIDENTIAL_NAME
from sim.manifests.discover.connections.ingress_routes import IngressRoute, public_hosts
from sim.manifests.discover.model import Workload
from sim.not_checked import NotChecked
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.common import RATE_LIMITS
from sim.verify.events.routes import Reply, RouteChecked, RouteSource
from sim.verify.observers.availability import open_ports
from sim.verify.observers.http.dead_ends import dead_end_of
from sim.verify.observers.http.http_requests import answer_fields, ask, leads_to_a_stand_in
from sim.verify.observers.http.request_paths import ServicePath, declared_routes, host_in_cluster, unusable_urls
from sim.verify.observers.journeys.path import destination_of
from sim.verify.options import LiveOptions

_WARM_UP_TIMEOUT_S = 20.0
"""Beyond the time that the first answers were given."""
_REQUEST_TIMEOUT_S = 15.0
"""A slow page is no broken one."""
_REQUEST_INTERVAL_S = 0.05
_MAX_PODS = 10
_SERVICE = ""


@dataclass(slots=True)
class _Trial:
    """``answers``: the latest of the Service and of each pod, by its name. ``other_hosts``: by the Host header."""

    route: ServicePath
    source: RouteSource
    rule: IngressRoute | None = None
    answers: dict[str, RequestOutcome] = field(default_factory=dict)
    other_hosts: dict[str, RequestOutcome] = field(default_factory=dict)
    accepted_host: str = ""
    """The public host, if its own is rejected and that is not."""

    @property
    def host(self) -> str:
        return self.accepted_host or self.route.host

    @property
    def is_rejected(self) -> bool:
        return bool(self.answers) and all(map(_is_client_error, self.answers.values()))

    @property
    def may_be_warming_up(self) -> bool:
        statuses = {answer.status for answer in self.answers.values()} - {HTTPStatus.NOT_IMPLEMENTED}
        is_missing = self.source is RouteSource.URL and HTTPStatus.NOT_FOUND in statuses
        return is_missing or any(not status or status >= HTTPStatus.INTERNAL_SERVER_ERROR for status in statuses)


def _is_good(answer: RequestOutcome) -> bool:
    return 0 < answer.status < HTTPStatus.BAD_REQUEST


def _is_client_error(answer: RequestOutcome) -> bool:
    return HTTPStatus.BAD_REQUEST <= answer.status < HTTPStatus.INTERNAL_SERVER_ERROR


def _port_of(route: ServicePath) -> tuple[str, int]:
    return str(route.service.id), route.port.number


def check_routes(
    platform: Deployed, recorder: Recorder, options: LiveOptions, first: dict[ServicePath, RequestOutcome]
) -> dict[ServicePath, RequestOutcome]:
    """Records how the declared routes answer, and those of the drills, which have had their ``first`` answers.

    Returns the latter with their latest answers, under the host that works. In the user's cluster it sends nothing.
    """
    checks = _Checks(platform, options, recorder.clock.now_s())
    for event in _urls_to_nowhere(platform, options):
        recorder.record(event)
    for route, rule in declared_routes(platform.inventory, options):
        trial = _Trial(route, RouteSource.INGRESS if rule else RouteSource.URL, rule)
        if obstacle := checks.obstacle(trial):
            skipped = replace(checks.describe(trial), outcome=Outcome.INDETERMINATE)
            recorder.record(replace(skipped, message=obstacle.message, not_checked=obstacle.reason))
        else:
            checks.trials.append(trial)
    http_ports = {_port_of(route) for route, answer in first.items() if answer.status}
    for route, answer in first.items():
        if _port_of(route) in http_ports and not checks.trial_of(route):
            checks.trials.append(_Trial(route, RouteSource.GUESS, answers={_SERVICE: answer}))
    if platform.cluster.capabilities.may_change_workloads:
        checks.experiment()
    for trial in checks.trials:
        recorder.record(checks.describe(trial))
    return dict(checks.latest(route, answer) for route, answer in first.items())


def secrets_in_urls(options: LiveOptions) -> Iterator[str]:
    """Yields the tokens in the URLs' queries, which a quoted access log would show."""
    for url in (options.url, *options.urls):
        for name, _, value in (pair.partition("=") for pair in url.partition("?")[2].split("&")):
            if value and CONFIDENTIAL_NAME.search(name):
                yield from (value, unquote(value))


def _urls_to_nowhere(platform: Deployed, options: LiveOptions) -> Iterator[RouteChecked]:
    for url, why in unusable_urls(platform.inventory, options):
        name = url.partition("?")[0].split("://")[-1].rpartition("@")[2]
        event = RouteChecked(
            target=f"URL {name}", outcome=Outcome.FAILED, source=RouteSource.URL, name=name, message=why
        )
        if dead_end := dead_end_of(url, platform.inventory):
            event = replace(event, target=str(dead_end.subject), message=dead_end.why, fix=dead_end.fix)
        yield event


@dataclass(frozen=True, slots=True)
class _Obstacle:
    message: str
    reason: NotChecked


@dataclass(slots=True)
class _Checks:
    platform: Deployed
    options: LiveOptions
    began_s: float
    trials: list[_Trial] = field(default_factory=list)

    def obstacle(self, trial: _Trial) -> _Obstacle | None:
        """Says why the route cannot be tried; None if it can."""
        if trial.route.service.id in self.options.left_out.services:
            return _Obstacle("its workload is not in the part that was started", NotChecked.LEFT_OUT)
        platform, selected = self.platform, trial.route.service.workloads
        workloads = [workload for workload in selected if platform.view.ready_pods(workload)]
        if not workloads or any(workload.id not in platform.provided for workload in workloads):
            should_have_one = any(workload.replicas and workload.id in platform.provided for workload in selected)
            reason = NotChecked.REPORTED_ELSEWHERE if should_have_one else NotChecked.NOTHING_TO_TEST
            return _Obstacle("its Service has no Ready pod", reason)
        for workload in workloads:
            if not platform.runs_own_program(workload) or leads_to_a_stand_in(platform, trial.route, workload):
                return _Obstacle(f"a stand-in runs for {workload.name}", NotChecked.REPORTED_ELSEWHERE)
            if workload not in platform.programs():
                return _Obstacle(f"{workload.name} is a server, whose pages sim's build may lack", NotChecked.PROTOCOL)
        if trial.rule and trial.rule.obstacle:
            return _Obstacle(trial.rule.obstacle, NotChecked.PROTOCOL)
        return None

    def trial_of(self, route: ServicePath) -> _Trial | None:
        wanted = _port_of(route), route.request
        return next((trial for trial in self.trials if (_port_of(trial.route), trial.route.request) == wanted), None)

    def latest(self, route: ServicePath, first: RequestOutcome) -> tuple[ServicePath, RequestOutcome]:
        trial = self.trial_of(route)
        if trial is None or first.failure == "timeout":  # it is too slow for the drills
            return route, first
        return replace(route, host=trial.host), trial.answers.get(_SERVICE, first)

    def experiment(self) -> None:
        platform = self.platform
        self._ask_everywhere(self.trials)
        for trial in self.trials:
            if trial.is_rejected:
                self._try_other_hosts(trial)
        opened = open_ports(platform)
        awaited = [trial for trial in self.trials if _port_of(trial.route) in opened or trial.route.service.headless]

        def have_settled() -> bool:
            if failing := [trial for trial in awaited if trial.may_be_warming_up]:
                platform.say(f"waiting until {failing[0].route.service.id.name} answers GET {failing[0].route.path}")
                self._ask_everywhere(failing, only_failing=True)
            return not failing

        poll(have_settled, platform.recorder.clock, deadline_s=_WARM_UP_TIMEOUT_S * platform.patience(), poll_s=1.0)
        for trial in self.trials:
            if not trial.other_hosts and all(
                answer.status >= HTTPStatus.BAD_REQUEST for answer in trial.answers.values()
            ):
                self._try_other_hosts(trial)

    def _destinations(self, route: ServicePath) -> dict[str, tuple[str, int]]:
        view = self.platform.view
        destinations = {}
        if address := view.address_of(route.service):
            destinations[_SERVICE] = address, route.port.number
        for backend in view.backends(route.service, route.port)[:_MAX_PODS]:
            destinations[backend.pod] = backend.address, backend.port
        return destinations

    def _ask_everywhere(self, trials: Sequence[_Trial], *, only_failing: bool = False) -> None:
        """Has one client for each destination, so that many routes do not become a load.

        To ask those again that have answered well could be what makes a rate limit refuse the others.
        """
        by_destination: dict[tuple[str, int], list[tuple[_Trial, str]]] = {}
        for trial in trials:
            destinations = self._destinations(trial.route)
            kept = trial.answers.keys() & destinations.keys() if only_failing else ()
            trial.answers = {pod: trial.answers[pod] for pod in kept if _is_good(trial.answers[pod])}
            for pod, destination in destinations.items():
                if pod not in trial.answers:
                    by_destination.setdefault(destination, []).append((trial, pod))
        clients = []
        for destination, asked in by_destination.items():
            clients.append(_client(destination, [(trial.host, trial.route.target) for trial, _ in asked]))
        by_client = list(by_destination.values())
        for answer in ask(self.platform, clients):
            trial, pod = by_client[answer.client][answer.request]
            trial.answers[pod] = answer

    def _try_other_hosts(self, trial: _Trial) -> None:
        """Visitors send the public host, so a URL or a guess that works under it works."""
        route = trial.route
        public = public_hosts(self.platform.inventory, route.service.workloads[0])[:3]
        internal = [] if trial.source is RouteSource.GUESS else [host_in_cluster(route.service), "localhost"]
        hosts = [host for host in (*public, *internal) if host != route.host]
        destination = next(iter(self._destinations(route).values()), None)
        if not hosts or destination is None:
            return
        *answers, own = ask(
            self.platform, [_client(destination, [(host, route.target) for host in (*hosts, trial.host)])]
        )
        own_statuses = {answer.status for answer in trial.answers.values()}
        if own.status not in own_statuses:  # the answers have changed with the number of requests, not with the host
            return
        trial.other_hosts = {hosts[answer.request]: answer for answer in answers}
        no_sign = {0, *own_statuses, *RATE_LIMITS}
        accepted = [host for host in hosts if host in public and trial.other_hosts[host].status not in no_sign]
        if accepted and not (trial.rule and trial.rule.host):
            trial.accepted_host = min(accepted, key=lambda host: trial.other_hosts[host].status)
            del trial.other_hosts[trial.accepted_host]
            self._ask_everywhere([trial])

    def describe(self, trial: _Trial) -> RouteChecked:
        route = trial.route
        rule = trial.rule
        workload, log = self._suspect(trial)
        of_port = [other for other in self.trials if _port_of(other.route) == _port_of(route)]

        def reply(answer: RequestOutcome, host: str, pod: str = _SERVICE) -> Reply:
            return Reply(**answer_fields(route, answer), host=host, pod=pod)

        names = {RouteSource.URL: route.host, RouteSource.GUESS: f"{route.service.id.name}:{route.port.number}"}
        return RouteChecked(
            target=str((workload or route.service).id),
            outcome=Outcome.OK,
            source=trial.source,
            name=rule.written if rule else names[trial.source] + route.path,
            service=str(route.service.id),
            ingress=str(rule.rule.source) if rule else "",
            field=rule.rule.written_at if rule else (),
            is_prefix=bool(rule and rule.is_prefix),
            has_path_below=rule is not None
            and any(_forwards(rule, path) for path in self._known_paths(route, of_port)),
            speaks_http=any(answer.status for other in of_port for answer in other.answers.values()),
            replies=tuple(reply(answer, trial.host, pod) for pod, answer in sorted(trial.answers.items())),
            other_hosts=tuple(reply(answer, host) for host, answer in trial.other_hosts.items()),
            log=log,
            contention=self.platform.contention(self.began_s),
        )

    def _suspect(self, trial: _Trial) -> tuple[Workload | None, str]:
        """Returns the workload of the first pod that fails, with its log; or else the Service's first workload."""
        workloads = trial.route.service.workloads
        for workload in workloads:
            for pod in map(name_of, self.platform.view.ready_pods(workload)):
                answer = trial.answers.get(pod) or trial.answers.get(_SERVICE)
                if answer and not _is_good(answer):
                    return workload, self.platform.log_with_error(workload, [pod])
        return next(iter(workloads), None), ""

    def _known_paths(self, route: ServicePath, of_port: Sequence[_Trial]) -> Iterator[str]:
        for other in of_port:
            if (
                any(answer.status not in {0, HTTPStatus.NOT_FOUND} for answer in other.answers.values())
                and not other.rule
            ):
                yield other.route.path
        for journey in self.options.journeys:
            for request in journey.requests:
                with suppress(BadInput):
                    entrance = destination_of(request, self.platform.inventory)
                    if entrance.service.id == route.service.id:
                        yield entrance.path


def _forwards(rule: IngressRoute, path: str) -> bool:
    return path == rule.path or (rule.is_prefix and path.startswith(f"{rule.path.rstrip('/')}/"))


def _client(destination: tuple[str, int], requests: Sequence[tuple[str, str]]) -> HttpClient:
    return HttpClient(*destination, requests, len(requests), every_s=_REQUEST_INTERVAL_S, timeout_s=_REQUEST_TIMEOUT_S)
