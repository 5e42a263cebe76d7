"""A dependency answers late while its clients are under load. sim counts their calls, and sees if they recover."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, replace
from statistics import median
from typing import NamedTuple

from sim.errors import RigError, SimError
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.support.settings.objectives import ANY, objective_of
from sim.support.waiting import poll
from sim.verify.cluster.recorder import outcome_of
from sim.verify.cluster.tap import NoPacketQueueError, Tap, tapping
from sim.verify.drills.drill import Attempt, Drill, DrillTarget, Hit, Hits
from sim.verify.drills.faults.dependency import select_in_turns, tcp_ports
from sim.verify.drills.learned import Learned
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.pairs import SlowedDown
from sim.verify.observers.clients import needs_of
from sim.verify.observers.http.http_requests import MAX_REQUESTS_PER_S, ask_services
from sim.verify.observers.http.request_paths import ServicePath
from sim.verify.observers.http.steady_load import SteadyLoad, has_failed, steady_load
from sim.verify.observers.readiness import is_real
from sim.verify.observers.reconnection import RECONNECT_TIMEOUT_S

DELAY_S = 3.0
USUAL_RATE_PER_S = 20.0
_UTILISATION = 0.25
"""Without an objective. Even a single thread then works off what has piled up in a fraction of the fault's time."""
_WARM_UP_S = 0.5
_BASELINE_S = 2.5
_RAMP_UP_S = 6.0
"""The first requests' retries follow one timeout after another."""
_MEASURED_S = 4.0
_NOTICEABLE_S = 0.1
_MIN_CALLS = 5
_MIN_ANSWERED_SHARE = 0.7
_POLL_S = 0.25
_CATCH_UP_TIMEOUT_S = 120.0
_CATCH_UP_POLL_S = 2.0


class _NothingToShowError(RigError):
    """The load does not work without the fault, or does not reach the dependency."""


class _Calls(NamedTuple):
    """What a dependency's pods have received from each client in ``duration_s``."""

    connections: Counter[str]
    segments: Counter[str]
    duration_s: float

    def per_s(self, client: str, *, only_connections: bool) -> float:
        """A call that times out costs its connection. On a pooled one, it is at least one segment."""
        connections = self.connections[client]
        return (connections if only_connections else max(connections, self.segments[client])) / self.duration_s


def _real_routes(routes: Sequence[ServicePath], applications: Sequence[Workload]) -> list[ServicePath]:
    return [route for route in routes if is_real(route) and any(map(route.leads_to, applications))]


def _has_serving_clients(survey: Survey, workload: Workload) -> bool:
    clients = survey.clients_of(workload)
    return any(service.leads_to(client) for service in survey.inventory.services for client in clients)


def _select_targets(survey: Survey, workloads: Sequence[Workload], replaced: Collection[ObjectId]) -> list[DrillTarget]:
    """Each has a turn of its own, since the load is as much as a small machine carries."""
    return [replace(target, turn=number) for number, target in enumerate(select_in_turns(survey, workloads, replaced))]


def _with_requests(
    _learned: Learned, routes: Sequence[ServicePath], targets: Sequence[DrillTarget]
) -> list[DrillTarget]:
    return [target for target in targets if _real_routes(routes, target.clients)]


@dataclass(slots=True)
class _Trial:
    """``direct``: the clients that call the dependency themselves."""

    attempt: Attempt
    dependency: Workload
    direct: Sequence[Workload]
    routes: Sequence[ServicePath]
    _counted_s: float = 0.0

    def run(self) -> Hit:
        """Raises SimError."""
        platform, clock = self.attempt.platform, self.attempt.recorder.clock
        if not self.routes:
            raise _NothingToShowError("sim knows no path of its clients that users would request")
        with ExitStack() as stack:
            taps = self._open_taps(stack)
            load = stack.enter_context(steady_load(platform, self.routes, self._rate_per_s()))
            usual, callers = self._baseline(taps, load)
            began_s = clock.now_s()
            platform.say(f"{self.attempt.recorder.part}: {self.dependency.name} answers {DELAY_S:g} s late")
            self._count(taps, DELAY_S)
            clock.sleep_s(_RAMP_UP_S)
            self._count(taps, DELAY_S)
            clock.sleep_s(_MEASURED_S)
            slow = self._count(taps, 0.0)
            for tap in taps:
                tap.close()
            has_recovered = self._record(callers, usual, slow, load, began_s)
        if not has_recovered:
            self._await_empty_backlog()
        evidence = f"its answers were {DELAY_S:g} s late, while its clients got {load.rate_per_s:.0f} requests a second"
        return Hit(began_s, evidence, is_over=lambda: True)

    def _open_taps(self, stack: ExitStack) -> list[Tap]:
        platform = self.attempt.platform
        peers = {pod["status"]["podIP"]: str(each.id) for each in self.direct for pod in platform.view.ready_pods(each)}
        if not peers:
            raise _NothingToShowError("none of its clients had a ready pod")
        ports = tcp_ports(platform, self.dependency)
        pods = platform.view.ready_pods(self.dependency)
        return [stack.enter_context(tapping(platform, pod, "slowing", peers=peers, ports=ports)) for pod in pods]

    def _rate_per_s(self) -> float:
        """That of the Services' objectives, or else one that they surely carry."""
        named = {key: objective for key, objective in self.attempt.objectives.items() if key != ANY}
        services = {route.service.id for route in self.routes}
        objectives = (objective_of(named, service.name, service.created_in) for service in services)
        if rates := [objective.rate_per_s for objective in objectives if objective and objective.rate_per_s]:
            return min(*rates, MAX_REQUESTS_PER_S)
        slowest_s = max(answer.latency_s for _, answer in ask_services(self.attempt.platform, self.routes))
        return max(1.0, _UTILISATION / max(slowest_s, _UTILISATION / USUAL_RATE_PER_S))

    def _count(self, taps: Sequence[Tap], next_delay_s: float) -> _Calls:
        """Returns the calls since the last count."""
        now_s = self.attempt.recorder.clock.now_s()
        calls = _Calls(Counter(), Counter(), now_s - self._counted_s)
        self._counted_s = now_s
        for tap in taps:
            answer = tap.ask(delay_s=next_delay_s)
            calls.connections.update(answer["connections"])
            calls.segments.update(answer["segments"])
        return calls

    def _baseline(self, taps: Sequence[Tap], load: SteadyLoad) -> tuple[_Calls, list[str]]:
        """Returns the usual calls, and the clients that make any."""
        clock = self.attempt.recorder.clock
        clock.sleep_s(_WARM_UP_S)
        self._count(taps, 0.0)
        began_s = clock.now_s()
        clock.sleep_s(max(_BASELINE_S, 2 * _MIN_CALLS / load.rate_per_s))
        usual = self._count(taps, 0.0)
        answers = load.sent_since(began_s)
        if any(map(has_failed, answers)) or len(answers) < _MIN_ANSWERED_SHARE * load.rate_per_s * usual.duration_s:
            raise _NothingToShowError(f"its clients did not carry {load.rate_per_s:.0f} requests a second without it")
        callers = [client for client, segments in usual.segments.items() if segments >= _MIN_CALLS]
        if not callers:
            raise _NothingToShowError("the paths that sim knows do not call it")
        return usual, sorted(callers)

    def _record(self, callers: Sequence[str], usual: _Calls, slow: _Calls, load: SteadyLoad, began_s: float) -> bool:
        """Waits under the same load until the requests succeed again. Returns whether they do."""
        platform, recorder = self.attempt.platform, self.attempt.recorder
        ended_s = recorder.clock.now_s()

        def is_served() -> bool:
            self.attempt.check()
            return load.is_served(ended_s)

        has_recovered = poll(is_served, recorder.clock, deadline_s=RECONNECT_TIMEOUT_S, poll_s=_POLL_S)
        failures = [] if has_recovered else list(filter(has_failed, load.sent_since(ended_s)))
        delayed_per_s = _delayed_per_s(load, began_s)
        requested = {str(workload.id) for route in self.routes for workload in route.service.workloads}
        for client in callers:
            connects_each_time = usual.connections[client] >= _MIN_CALLS
            recorder.record(
                SlowedDown(
                    target=client,
                    outcome=outcome_of(has_recovered),
                    dependency=str(self.dependency.id),
                    delay_s=DELAY_S,
                    rate_per_s=round(load.rate_per_s, 1),
                    requested=(client,) if client in requested else tuple(sorted(requested)),
                    delayed_per_s=round(delayed_per_s, 1),
                    usual_calls_per_s=round(usual.per_s(client, only_connections=connects_each_time), 1),
                    slow_calls_per_s=round(slow.per_s(client, only_connections=connects_each_time), 1),
                    recovery_s=round(recorder.clock.now_s() - ended_s, 1),
                    message=(failures[-1].failure or f"status {failures[-1].status}") if failures else "",
                    contention=platform.contention(began_s),
                    lost_s=platform.lost_s(began_s),
                )
            )
        return has_recovered

    def _await_empty_backlog(self) -> None:
        """Otherwise a client would seem not to reconnect, while its dependency works off what has piled up."""
        platform = self.attempt.platform
        platform.say(f"{self.attempt.recorder.part}: waiting without load until {self.dependency.name} has caught up")

        def succeed() -> bool:
            return not any(has_failed(answer) for _, answer in ask_services(platform, self.routes))

        poll(succeed, self.attempt.recorder.clock, deadline_s=_CATCH_UP_TIMEOUT_S, poll_s=_CATCH_UP_POLL_S)


def _delayed_per_s(load: SteadyLoad, began_s: float) -> float:
    """The rate of the requests that the fault has reached. Those of the ramp-up have all ended by now."""
    answers = load.sent_since(0.0)
    usual_s = median(answer.latency_s for answer in answers if answer.sent_s < began_s)
    late = [answer for answer in answers if _RAMP_UP_S / 2 <= answer.sent_s - began_s < _RAMP_UP_S]
    delayed = [answer for answer in late if has_failed(answer) or answer.latency_s > usual_s + _NOTICEABLE_S]
    return load.rate_per_s * len(delayed) / len(late) if late else load.rate_per_s


def _slow_down(attempt: Attempt) -> Hits:
    needs = needs_of(attempt.platform)
    hits = {}
    for target in attempt.targets:
        direct = [client for client in target.clients if target.workload.id in needs.get(client.id, ())]
        # A caller's own retries would count against the client, so it gets the load only if that has no path.
        routes = _real_routes(attempt.working_routes, direct) or _real_routes(attempt.working_routes, target.clients)
        began_s = attempt.recorder.clock.now_s()
        try:
            with attempt.alone():
                hits[target.workload.id] = _Trial(attempt, target.workload, direct, routes).run()
        except SimError as error:
            attempt.platform.cluster.raise_if_stopped()
            left_out = isinstance(error, _NothingToShowError | NoPacketQueueError)
            hits[target.workload.id] = Hit.refused(began_s, f"{error.what} {error.evidence}".strip(), left_out=left_out)
    return hits


DRILL = Drill(
    name="slow+load",
    option="slow+load",
    usual_turn_s=18,
    facts=DrillFacts("it answered late", replaces_pod=False, stops_all_pods=True),
    does="Delays a dependency's answers by 3 s for 10 s, while its clients get a steady load",
    suits=_has_serving_clients,
    select_targets=_select_targets,
    narrow=_with_requests,
    inject=_slow_down,
    tests_clients=True,
    writes_per_s=0.0,
    hits_supplied_servers=True,
    needs_own_nodes=True,
)
