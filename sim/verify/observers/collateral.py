"""Whether the paths that fail during a dependency's outage work once sim sends nothing else."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from itertools import takewhile

from sim.cluster.inspection.pod_status import is_ending, is_running
from sim.history import Observation, Outcome
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.checks.survives.requests import failed, fails_mostly
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.clients import RouteName, ServiceRequest, TriedAlone
from sim.verify.events.event import track_of
from sim.verify.events.journeys import JourneyWrite
from sim.verify.observers.http.http_requests import ask_pods
from sim.verify.observers.http.request_paths import ServicePath
from sim.verify.observers.readiness import is_a_success, is_real

_FORGETS_WITHIN_S = 12.0
"""nginx avoids an upstream that has failed for 10 s."""
_FAILS_AGAIN_WITHIN_S = 8.0
_ANSWERS_IN_A_ROW = 3
_POLL_S = 0.5
_OF_A_PROXY = frozenset({0, HTTPStatus.BAD_GATEWAY, HTTPStatus.GATEWAY_TIMEOUT})
"""These statuses, or none, do not show that the program has worked on the request."""


@dataclass(frozen=True, slots=True)
class CollateralWatch:
    """Questions the programs during an outage that began at ``from_s``. ``silence`` pauses sim's other requests."""

    platform: Deployed
    recorder: Recorder
    routes: Sequence[ServicePath]
    from_s: float
    silence: Callable[[], AbstractContextManager[object]]
    check: Callable[[], None]

    def follow(self, programs: Sequence[Workload]) -> None:
        """Sends the failing paths alone, and then with the others again. A cache or a fallback would not relapse."""
        since_s = self.from_s - self.recorder.origin_s
        suspects = {program.id: self._suspects(program, since_s) for program in programs}
        working: Mapping[ObjectId, Sequence[ServicePath]] = {}
        if any(suspects.values()):
            self.platform.say(f"{self.recorder.part}: sending the failing paths alone")
            with self.silence():
                working = self._try_alone([program for program in programs if suspects[program.id]], suspects)
        for program in programs:
            self.recorder.record(
                TriedAlone(
                    target=str(program.id),
                    outcome=Outcome.OK,
                    real=_names(self._real_routes(program)),
                    working=_names(working.get(program.id, ())),
                )
            )
        self._await_relapse([route for routes in working.values() for route in routes])

    def _real_routes(self, program: Workload) -> list[ServicePath]:
        return [route for route in self.routes if route.leads_to(program) and is_real(route)]

    def _suspects(self, program: Workload, since_s: float) -> list[ServicePath]:
        """Its failing paths, if another request may be the cause. The likeliest to be innocent comes first."""
        sent = self._requests([route for route in self.routes if route.leads_to(program)], since_s)
        failures = {route: failed(requests) for route, requests in sent.items() if fails_mostly(requests)}
        suspects = [route for route in self._real_routes(program) if route in failures]
        first = min(failures, key=lambda route: failures[route][0].t_s, default=None)
        is_explained = first and failures[first][0].status not in _OF_A_PROXY
        if first in suspects and (is_explained or (len(failures) == 1 and not self._has_a_journey_failed(since_s))):
            suspects.remove(first)

        def signs_of_innocence(route: ServicePath) -> tuple[int, bool, float]:
            own = failures[route]
            return len(sent[route]) - len(own), all(request.status in _OF_A_PROXY for request in own), own[0].t_s

        return sorted(suspects, key=signs_of_innocence, reverse=True)

    def _requests(self, routes: Sequence[ServicePath], since_s: float) -> dict[ServicePath, list[ServiceRequest]]:
        requests = sorted(ServiceRequest.all_in(self._since(since_s)), key=lambda request: request.t_s)
        return {route: [request for request in requests if request.route == _name(route)] for route in routes}

    def _has_a_journey_failed(self, since_s: float) -> bool:
        return not all(write.is_ok for write in JourneyWrite.all_in(self._since(since_s)))

    def _since(self, since_s: float) -> list[Observation]:
        own = self.recorder.observations(self.recorder.part)
        return [seen for seen in own if seen.t_s >= since_s and track_of(seen) == self.recorder.track]

    def _try_alone(
        self, programs: Sequence[Workload], suspects: Mapping[ObjectId, Sequence[ServicePath]]
    ) -> dict[ObjectId, list[ServicePath]]:
        """The first path that fails ends a program's trial: it may have done the same harm again."""
        working: dict[ObjectId, list[ServicePath]] = {}

        def try_those_left() -> bool:
            self.check()
            for program in programs:
                if not working.get(program.id):
                    working[program.id] = list(takewhile(partial(self._works, program), suspects[program.id]))
            return all(working.values())

        poll(try_those_left, self.recorder.clock, deadline_s=_FORGETS_WITHIN_S, poll_s=_POLL_S)
        return working

    def _works(self, program: Workload, route: ServicePath) -> bool:
        pods = [(program, pod) for pod in self.platform.view.pods(program) if is_running(pod) and not is_ending(pod)]
        rounds = (ask_pods(self.platform, pods, [route]) for _ in range(_ANSWERS_IN_A_ROW))
        return all(answers and all(is_a_success(answer) for *_, answer in answers) for answers in rounds)

    def _await_relapse(self, routes: Sequence[ServicePath]) -> None:
        since_s = self.recorder.elapsed_s()

        def have_relapsed() -> bool:
            self.check()
            return all(map(failed, self._requests(routes, since_s).values()))

        if routes:
            poll(have_relapsed, self.recorder.clock, deadline_s=_FAILS_AGAIN_WITHIN_S, poll_s=_POLL_S)


def _name(route: ServicePath) -> RouteName:
    return str(route.service.id), route.port.number, route.path


def _names(routes: Sequence[ServicePath]) -> tuple[RouteName, ...]:
    return tuple(map(_name, routes))
