"""Asks pods after a drill until they have answered well often enough in a row.

A pool may hold good connections beside dead ones, so one answer proves little on a route that has failed.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from sim.cluster.inspection.pod_status import run_of
from sim.cluster.resources import Object
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.verify.cluster.deployed import Deployed
from sim.verify.events.common import HttpOutcome
from sim.verify.observers.http.http_requests import answer_fields, ask_pods, outcome_of_answer
from sim.verify.observers.http.request_paths import ServicePath

_ANSWERS_IN_A_ROW = 20
_BURST_S = 3.0
"""A slow program gives fewer answers."""
_MAX_BURSTS = 3
"""For one pod. A rate limit may answer every burst with 503, so later answers come one at a time, with each poll."""

_Pods = Sequence[tuple[Workload, Object]]


@dataclass(slots=True)
class Streak:
    """The good ``answers`` of one run of a pod since its latest ``failure``."""

    answers: int = 0
    failure: HttpOutcome | None = None
    bursts: int = 0

    @property
    def is_complete(self) -> bool:
        return self.answers >= _ANSWERS_IN_A_ROW


class AnswerStreaks:
    """The pods' streaks after one drill, whose clients go on counting their ``failed_requests``."""

    def __init__(self, platform: Deployed, failed_requests: Counter[ServicePath]) -> None:
        self._platform = platform
        self._failed_requests = failed_requests
        self._failed_at_last_poll = failed_requests.copy()
        self._have_failed = set(self._failed_at_last_poll)
        self._streaks: defaultdict[tuple[str, int], Streak] = defaultdict(Streak)

    def poll(self, pods: _Pods, routes: Sequence[ServicePath]) -> list[tuple[Workload, Object, Streak]]:
        """Asks the pods, and returns those that have failed and have no complete streak since. Raises RigError."""
        self._ask_once(pods, routes)
        self._count_clients_failures(pods, routes)
        in_doubt = [route for route in routes if route in self._have_failed]
        promising = []
        for workload, pod in pods:
            streak = self._of(pod)
            may_burst = streak.answers > 0 and not streak.is_complete and streak.bursts < _MAX_BURSTS
            if may_burst and any(route.leads_to(workload) for route in in_doubt):
                promising.append((workload, pod))
        if promising:
            self._burst(promising, in_doubt)
        unrecovered = []
        for workload, pod in pods:
            streak = self._of(pod)
            if streak.failure and not streak.is_complete:
                unrecovered.append((workload, pod, streak))
        return unrecovered

    def _count_clients_failures(self, pods: _Pods, routes: Sequence[ServicePath]) -> None:
        """Ends the slow streaks on routes that still fail the drill's clients.

        Steady polls between steady clients may always get the same connection of a pool, and never the dead one.
        """
        failed_by_now = self._failed_requests.copy()
        still_failing = [route for route in routes if failed_by_now[route] > self._failed_at_last_poll[route]]
        self._failed_at_last_poll = failed_by_now
        for workload, pod in pods:
            streak = self._of(pod)
            is_slow = streak.bursts >= _MAX_BURSTS and not streak.is_complete
            if is_slow and any(route.leads_to(workload) for route in still_failing):
                streak.answers = 0

    def _burst(self, pods: _Pods, routes: Sequence[ServicePath]) -> None:
        """Asks for a whole streak at once. A failure does not end it, so it uses up connections that each fail once."""
        clock = self._platform.recorder.clock
        until_s = clock.now_s() + _BURST_S
        rounds = 1  # the answer that has led to the burst
        while rounds < _ANSWERS_IN_A_ROW and clock.now_s() < until_s:
            self._ask_once(pods, routes)
            rounds += 1
        for _, pod in pods:
            streak = self._of(pod)
            streak.bursts += 1
            if streak.answers >= rounds:
                streak.answers = _ANSWERS_IN_A_ROW

    def _ask_once(self, pods: _Pods, routes: Sequence[ServicePath]) -> None:
        failures: dict[tuple[str, int], HttpOutcome] = {}
        for _, pod, route, answer in ask_pods(self._platform, pods, routes):
            if outcome_of_answer(answer) is Outcome.FAILED:
                failures.setdefault(run_of(pod), HttpOutcome(**answer_fields(route, answer)))
                self._have_failed.add(route)
        for _, pod in pods:
            streak = self._of(pod)
            if failure := failures.get(run_of(pod)):
                streak.answers, streak.failure = 0, failure
            else:
                streak.answers += 1

    def _of(self, pod: Object) -> Streak:
        return self._streaks[run_of(pod)]
