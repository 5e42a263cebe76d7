"""Whether a readiness probe takes a program out of its Services while a dependency is down, although it still works."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from http import HTTPStatus

from sim.cluster.inspection.pod_status import container_statuses, is_ending
from sim.cluster.probing.http_clients import RequestOutcome
from sim.cluster.resources import Object, uid_of
from sim.history import Outcome
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import ServicePort, Workload
from sim.manifests.discover.probes import READINESS, may_ask_others, probe_number, tolerated_s
from sim.servers.discovered.container import Container
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.clients import CutOffPath, ReadinessTried
from sim.verify.observers.http.http_requests import answer_fields, ask_pods, ask_services, outcome_of_answer
from sim.verify.observers.http.request_paths import ServicePath

_MARGIN_S = 3.0
_ROUTING_TIMEOUT_S = 5.0
_POLL_S = 0.5
_ABOUT_ITSELF = re.compile(
    r"(?:^|/)_*(?:health[\w-]*|ready[z]?|readiness|live[z]?|liveness|ping|status|metrics|version)(?:/|$)", re.IGNORECASE
)


def is_real(route: ServicePath) -> bool:
    """Whether users may request it: it is not for probes or monitoring."""
    return not (route.probe or "metrics" in route.port.name or _ABOUT_ITSELF.search(route.path))


@dataclass(frozen=True, slots=True)
class ReadinessWatch:
    """Questions the programs during an outage that began at ``from_s``, and may last ``max_duration_s``.

    ``check`` is called while it waits.
    """

    platform: Deployed
    recorder: Recorder
    routes: Sequence[ServicePath]
    from_s: float
    max_duration_s: float
    check: Callable[[], None]

    def follow(self, programs: Collection[Workload]) -> list[Workload]:
        """Records what becomes of each program, and returns those whose probe has taken a working path down.

        It waits only for one whose probe fails while a real path works.
        """
        cut_off = []
        for program in programs:
            if self._probed(program) and self._real_routes(program) and self._pods(program):
                self.recorder.record(tried := self._try(program))
                if tried.cut_off:
                    cut_off.append(program)
        return cut_off

    def _try(self, program: Workload) -> ReadinessTried:
        harmless = ReadinessTried(target=str(program.id), outcome=Outcome.OK)
        suspects = [container for container in self._probed(program) if not self._probe_succeeds(program, container)]
        if suspects and not self._working_routes(program):
            return replace(harmless, needs_it=True)
        failing = [container for container in suspects if self._probe_fails(program, container)]
        if not failing:
            return harmless
        container = min(failing, key=lambda container: tolerated_s(container, READINESS))
        undecided = ReadinessTried(
            target=str(program.id),
            outcome=Outcome.INDETERMINATE,
            container=container.name,
            acts_after_s=tolerated_s(container, READINESS),
        )
        if not self._await(lambda: not self.platform.view.ready_pods(program), undecided.acts_after_s):
            return undecided
        working = self._working_routes(program)
        if not working:
            return replace(harmless, needs_it=True)
        cut_off = self._await_failures_of_services(working)
        return replace(
            undecided,
            outcome=Outcome.FAILED if cut_off else Outcome.INDETERMINATE,
            cut_off=tuple(
                CutOffPath(is_named=route.is_named, **answer_fields(route, answer)) for route, answer in cut_off
            ),
            probe_status=min((answer.status for answer in self._ask_probe(program, container)), default=0),
            pods=len(self._pods(program)),
        )

    def _probed(self, program: Workload) -> list[Container]:
        """Its real containers whose readiness probe could depend on another workload."""
        provided = self.platform.provided.get(program.id, {})
        return [
            container
            for container in program.containers
            if provided.get(container.name) and may_ask_others(container, READINESS)
        ]

    def _pods(self, program: Workload) -> list[tuple[Workload, Object]]:
        pods = self.platform.view.pods(program)
        return [(program, pod) for pod in pods if pod["status"].get("podIP") and not is_ending(pod)]

    def _real_routes(self, program: Workload) -> list[ServicePath]:
        return [route for route in self.routes if route.leads_to(program) and is_real(route)]

    def _working_routes(self, program: Workload) -> list[ServicePath]:
        """The real routes that each of its pods answers itself. A redirect may lead to a path that fails."""
        answers = ask_pods(self.platform, self._pods(program), self._real_routes(program))
        failing = {route for _, _, route, answer in answers if not is_a_success(answer)}
        return list(dict.fromkeys(route for _, _, route, _ in answers if route not in failing))

    def _probe_succeeds(self, program: Workload, container: Container) -> bool:
        """Whether a pod answers the probe's request in time when sim sends it."""
        timeout_s = probe_number(container, READINESS, "timeoutSeconds")
        answers = self._ask_probe(program, container)
        return any(outcome_of_answer(answer) is Outcome.OK and answer.latency_s <= timeout_s for answer in answers)

    def _probe_fails(self, program: Workload, container: Container) -> bool:
        """For a probe that has not succeeded. One that sim cannot send is given the time to run once."""

        def has_failed() -> bool:
            is_unready = not all(_is_ready(pod, container) for _, pod in self._pods(program))
            return is_unready or self._has_failure_event(program, container)

        once_s = sum(probe_number(container, READINESS, key) for key in ("periodSeconds", "timeoutSeconds"))
        return bool(self._probe_routes(program, container)) or self._await(has_failed, once_s)

    def _probe_routes(self, program: Workload, container: Container) -> list[ServicePath]:
        return [route for route in self.routes if route.leads_to(program) and _is_probe(route, program, container)]

    def _ask_probe(self, program: Workload, container: Container) -> list[RequestOutcome]:
        routes = self._probe_routes(program, container)[:1]
        return [answer for *_, answer in ask_pods(self.platform, self._pods(program), routes)]

    def _has_failure_event(self, program: Workload, container: Container) -> bool:
        began_epoch_s = time.time() - (self.recorder.clock.now_s() - self.from_s)
        uids = {uid_of(pod) for _, pod in self._pods(program)}
        return any(
            event["involvedObject"].get("uid") in uids
            and event["involvedObject"].get("fieldPath", "").endswith(f"{{{container.name}}}")
            and event.get("message", "").startswith("Readiness probe")
            and datetime.fromisoformat(event["lastTimestamp"]).timestamp() >= int(began_epoch_s)
            for event in self.platform.view.warnings(program.namespace)
            if event.get("lastTimestamp")
        )

    def _await(self, condition: Callable[[], bool], within_s: float) -> bool:
        """Whether the condition holds ``within_s`` of the outage's beginning. It does not wait if that is too long."""

        def holds() -> bool:
            self.check()
            return condition()

        ends_s = self.from_s + within_s + _MARGIN_S if within_s + _MARGIN_S <= self.max_duration_s else self.from_s
        return poll(holds, self.recorder.clock, deadline_s=ends_s - self.recorder.clock.now_s(), poll_s=_POLL_S)

    def _await_failures_of_services(self, routes: Sequence[ServicePath]) -> list[tuple[ServicePath, RequestOutcome]]:
        """The routes that get no answer through their Service, once kube-proxy has followed the pods."""

        def unanswered() -> list[tuple[ServicePath, RequestOutcome]]:
            answers = ask_services(self.platform, routes)
            return [(route, answer) for route, answer in answers if answer.failure and not answer.status]

        return poll(unanswered, self.recorder.clock, deadline_s=_ROUTING_TIMEOUT_S, poll_s=_POLL_S)


def is_a_success(answer: RequestOutcome) -> bool:
    return not answer.failure and HTTPStatus.OK <= answer.status < HTTPStatus.MULTIPLE_CHOICES


def _is_ready(pod: Object, container: Container) -> bool:
    return bool(container_statuses(pod).get(container.name, {}).get("ready"))


def _is_probe(route: ServicePath, program: Workload, container: Container) -> bool:
    """Whether the route is the request of that container's readiness probe."""
    http_get = at(container.spec, READINESS, "httpGet")
    port = at(http_get, "port")
    if not route.probe or not isinstance(port, int | str) or at(http_get, "host"):
        return False
    is_same_port = ServicePort(0, port).target_in(program) == route.port.target_in(program)
    return is_same_port and route.target.removeprefix("/") == str(at(http_get, "path") or "").removeprefix("/")
