"""What the verdict rests on, for each application: the most work that it was seen to do."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from http import HTTPStatus

from sim.history import Observation
from sim.manifests.discover.connections.dependencies import is_program
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Service, Workload
from sim.support.wording import some
from sim.verify.checks.outcome import Application, Basis
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.requests import how_it_failed
from sim.verify.events.clients import Depends, RouteTried
from sim.verify.events.connections import Connected, LoginRejected
from sim.verify.events.journey_names import journey_name
from sim.verify.events.journeys import JourneyTried
from sim.verify.events.load import HttpLoad
from sim.verify.events.start import Start

_Shown = tuple[Basis, str]


def applications_in(observations: Sequence[Observation], inventory: Inventory) -> dict[str, Application]:
    """Each application that ran its own program. Empty for the history of a release that did not record which."""
    # A server that only its process has revealed was started as an application.
    servers = {str(server.workload.id) for server in inventory.servers if not is_program(server.workload, inventory)}
    starts = [start for start in Start.all_in(observations) if start.is_application and start.target not in servers]
    if not starts:
        return {}
    work = _Work(observations, inventory)
    return {start.target: work.of(start) for start in starts}


class _Work:
    def __init__(self, observations: Sequence[Observation], inventory: Inventory) -> None:
        self._subjects = Subjects(inventory)
        self._journeys = [journey for journey in JourneyTried.all_in(observations) if journey.is_ok]
        self._routes = RouteTried.all_in(observations)
        self._loads = HttpLoad.all_in(observations)
        self._sessions = Connected.all_in(observations)
        self._rejections = LoginRejected.all_in(observations)
        self._needs = {program.target: program.on for program in Depends.all_in(observations)}

    def of(self, start: Start) -> Application:
        subject = start.target
        if not start.is_ok:
            return Application(subject, Basis.NOT_STARTED, "it did not start")
        workload = self._subjects.workloads[subject]
        services = [service for service in self._subjects.inventory.services if service.leads_to(workload)]
        routes = [route for route in self._routes if any(route.target == str(service.id) for service in services)]
        basis, seen = self._writes(subject) or self._without_writes(subject, services, routes)
        if basis is not Basis.WRITES and routes and any(len(service.workloads) > 1 for service in services):
            seen += "; another workload of the same Service may have answered"
        return Application(subject, basis, seen, tuple(_not_requested(workload, services, routes, start)))

    def _writes(self, subject: str) -> _Shown | None:
        names = [journey_name(journey.target) for journey in self._journeys if self._has_passed(journey, subject)]
        return (Basis.WRITES, f"writes went through it (journey {_some(names)})") if names else None

    def _has_passed(self, journey: JourneyTried, subject: str) -> bool:
        if subject in journey.entries or any(store.workload == subject for store in journey.stores):
            return True
        if self._consumes(journey, subject, by_name=True):
            return True
        takers = [worker for worker in journey.workers if self._may_have_taken(journey, worker)]
        consumers = [worker for worker in takers if self._consumes(journey, worker)]
        return (consumers or takers) == [subject]  # of several, sim cannot tell which one did the work

    def _may_have_taken(self, journey: JourneyTried, worker: str) -> bool:
        """Whether it uses a server in which the writes were queued, or have come to rest out of the entries' reach."""
        of_entries = {server for entry in journey.entries for server in self._servers_of(entry)}
        passed = {queue.workload for queue in journey.queues}
        passed |= {store.workload for store in journey.stores} - of_entries
        return not passed.isdisjoint(self._servers_of(worker)) and not self._rejected_by(worker)

    def _consumes(self, journey: JourneyTried, worker: str, *, by_name: bool = False) -> bool:
        """Whether it waits at one of the journey's queues. Unless ``by_name``, the server need not tell at which."""
        return any(
            session.is_consumer and (queue.location.name in session.queues or not (session.queues or by_name))
            for session in self._sessions
            for queue in journey.queues
            if (session.target, session.server) == (worker, queue.workload)
        )

    def _servers_of(self, subject: str) -> set[str]:
        logged_in = {session.server for session in self._sessions if session.target == subject}
        return logged_in.union(self._needs.get(subject, ()))

    def _rejected_by(self, subject: str) -> list[str]:
        return [login.server for login in self._rejections if login.target == subject and not login.has_session]

    def _without_writes(self, subject: str, services: Sequence[Service], routes: Sequence[RouteTried]) -> _Shown:
        good = [route for route in routes if route.is_ok]
        if shown := _beyond_probes(good):
            return shown
        if rejecting := self._rejected_by(subject):
            return Basis.STARTED, f"it only started, and its logins to {self._subjects.names(rejecting)} are rejected"
        sessions = self._sessions_of(subject)
        if probed := list(filter(_is_success, good)):
            also = f"; {sessions}" if sessions else ""
            return Basis.ANSWERED, f"it answered requests, but only on its probe's path ({_gets(probed)}){also}"
        if good:
            return Basis.REDIRECTED, f"it only redirected ({_gets(good)})"
        if self._has_answered_a_load(services):
            return Basis.ANSWERED, "it answered the requests of step 6"
        return (Basis.CONNECTED, sessions) if sessions else (Basis.STARTED, "it only started")

    def _sessions_of(self, subject: str) -> str:
        sessions = [session for session in self._sessions if session.target == subject]
        if consumed := [session.server for session in sessions if session.is_consumer]:
            return f"it waited for work at {self._subjects.names(consumed)}"
        return f"it logged in to {self._subjects.names(session.server for session in sessions)}" if sessions else ""

    def _has_answered_a_load(self, services: Sequence[Service]) -> bool:
        loaded = {test.target for test in self._loads if test.load and test.load.acknowledged}
        return any(str(service.id) in loaded for service in services)


def _beyond_probes(good: Sequence[RouteTried]) -> _Shown | None:
    """What the paths show that no probe asks. A probe passes also where all else leads to an installer."""
    public = [route for route in good if not route.probe]
    if answered := list(filter(_is_success, public)):
        return Basis.ANSWERED, f"it answered requests ({_gets(answered)})"
    probed = list(filter(_is_success, good))
    exception = f", apart from its probe's path ({_gets(probed)})" if probed else ""
    return (Basis.REDIRECTED, f"it only redirected ({_gets(public)}){exception}") if public else None


def _is_success(route: RouteTried) -> bool:
    return route.status < HTTPStatus.MULTIPLE_CHOICES


def _some(names: Iterable[str]) -> str:
    return some(list(dict.fromkeys(names)))


def _gets(routes: Iterable[RouteTried]) -> str:
    return f"GET {_some(route.path for route in routes)}"


def _not_requested(
    workload: Workload, services: Sequence[Service], routes: Sequence[RouteTried], start: Start
) -> Iterator[str]:
    """Its ports and paths that got no GET request during the drills, each with the reason if there is one."""
    for path in dict.fromkeys(start.probe_paths):
        if all(route.path != path for route in routes):
            yield f"{path} (a probe's path)"
    failing = (route for route in routes if not route.is_ok and route.status)
    yield from dict.fromkeys(f"{route.path} ({how_it_failed(route)} before any fault)" for route in failing)
    with_status = {(route.target, route.port) for route in routes if route.status}
    ports = ((str(service.id), port) for service in services for port in service.ports)
    reached = {port.target_in(workload) for service, port in ports if (service, port.number) in with_status}
    for port, why in _ports_of(workload, services, routes).items():
        if port not in reached:
            yield f"port {port} ({why})" if why else f"port {port}"


def _ports_of(workload: Workload, services: Sequence[Service], routes: Sequence[RouteTried]) -> dict[int, str]:
    """Each port of its pods → why sim would send no request there."""
    tried = {(route.target, route.port) for route in routes}
    reasons = {port: "no Service" for container in workload.containers for port in container.ports}
    for service in sorted(services, key=lambda service: not service.headless):
        for port in service.ports:
            applies = {
                "no answer to plain HTTP": (str(service.id), port.number) in tried,
                port.protocol: port.protocol != "TCP",
                "headless Service": service.headless,
            }
            if target := port.target_in(workload):
                reasons[target] = next((why for why in applies if applies[why]), "")
    return reasons
