"""Waits until the programs work again after a drill. One that does not is restarted, which shows whose fault it is."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace

from sim.cluster.inspection.pod_status import is_ready, is_running, run_of
from sim.cluster.resources import PODS, Object, name_of, namespace_of, uid_of
from sim.errors import Refused
from sim.history import Outcome
from sim.manifests.discover.connections.dependencies import reachable
from sim.manifests.discover.model import Workload
from sim.manifests.discover.probes import tolerated_s
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.cluster.shared_nodes import NodeUse
from sim.verify.events.clients import Stuck, WorksAgain
from sim.verify.events.common import HttpOutcome
from sim.verify.observers.duties import AbsentPod
from sim.verify.observers.http.answer_streaks import AnswerStreaks
from sim.verify.observers.http.request_paths import ServicePath
from sim.verify.observers.workers import Workers

RECONNECT_TIMEOUT_S = 60.0
"""Longer than the usual back-off of a client library, and than a circuit breaker stays open."""
_LIVENESS_RESTART_MARGIN_S = 15.0
_MAX_RECONNECT_TIMEOUT_S = 180.0
_STUCK_PROGRAM_TIMEOUT_S = 4.0
"""For a program that is known not to reconnect."""
_STUCK_WORKER_TIMEOUT_S = 10.0
"""A worker shows itself only when it next asks for work."""
_POLL_S = 1.0


@dataclass(frozen=True, slots=True)
class _FailingPod:
    """A pod that does not work. ``answer`` is None for one that is only not Ready, or ``absent`` from a server."""

    workload: Workload
    pod: Object
    answer: HttpOutcome | None
    absent: AbsentPod | None = None
    may_have_recovered: bool = False
    """It has answered well since that ``answer``, but not yet often enough."""


_FailingByProgram = dict[ObjectId, list[_FailingPod]]


@dataclass(slots=True)
class _Wait:
    """For one program after one drill. ``waited_s`` leaves out contention, and the waits for other programs."""

    began_s: float
    waited_s: float = 0.0
    was_renewed: bool = False

    def renew_once(self) -> None:
        """For a pod that has restarted. One that keeps restarting must not prolong the wait for ever."""
        if not self.was_renewed:
            self.waited_s, self.was_renewed = 0.0, True


@dataclass(slots=True)
class Reconnecting:
    """Waits for the programs after each drill. ``stuck``: those that have failed to reconnect before."""

    platform: Deployed
    needs: Mapping[ObjectId, Collection[ObjectId]]
    workers: Workers | None = None
    stuck: set[ObjectId] = field(default_factory=set)
    still_failing: Collection[ObjectId] = ()
    """Those that not even a restart has helped after the latest drill."""
    _were_ready: Collection[tuple[str, int]] = ()
    _streaks: AnswerStreaks = field(init=False)

    def note_ready_pods(self) -> None:
        """Notes the Ready pods. Only these count as failing for not being Ready: one that starts later may be slow."""
        self._were_ready = {
            run_of(pod) for program in self.platform.programs() for pod in self.platform.view.ready_pods(program)
        }

    def await_programs(
        self,
        recorder: Recorder,
        workloads: Sequence[Workload],
        routes: Sequence[ServicePath],
        down: Collection[ObjectId],
        failed_requests: Counter[ServicePath],
    ) -> None:
        """Waits for each failing program, restarts those that stay so, and records those that work.

        ``routes`` worked before the drill, whose clients go on counting their ``failed_requests``. What needs a
        workload that is still ``down`` has every right to fail.
        """
        self._streaks = AnswerStreaks(self.platform, failed_requests)
        graph = {str(program_id): list(map(str, needed)) for program_id, needed in self.needs.items()}
        programs = [
            workload
            for workload in workloads
            if workload.id in self.needs and _all_needs(workload.id, graph).isdisjoint(map(str, down))
        ]
        failing = self._failing_pods(programs, routes)
        awaited: set[ObjectId] = set()
        waits: dict[ObjectId, _Wait] = {}
        while first := _next_to_await(failing, awaited, graph):
            stuck = self._await_recovery(first, routes, waits)
            self._restart_and_record(recorder, stuck, routes, waits)
            failing = self._failing_pods(programs, routes)
            # One that only seemed to have recovered gets the rest of its time.
            relapsed = (first.keys() & failing.keys()) - stuck.keys()
            for program_id in relapsed - _in_the_same_run(_flattened(failing), first).keys():
                waits[program_id].renew_once()
            awaited.update(first.keys() - relapsed)
        self.still_failing = failing.keys() & awaited
        for program in programs:
            works = program.id not in failing and self.platform.view.is_complete(program)
            if works and any(route.leads_to(program) for route in routes):
                recorder.record(WorksAgain(target=str(program.id), outcome=Outcome.OK))

    def _failing_pods(self, programs: Sequence[Workload], routes: Sequence[ServicePath]) -> _FailingByProgram:
        """The running pods that have stopped being Ready, that fail a request, or that a server misses."""
        running = [
            (program, pod) for program in programs for pod in self.platform.view.pods(program) if is_running(pod)
        ]
        pods = [(program, pod) for program, pod in running if is_ready(pod) or run_of(pod) in self._were_ready]
        absent = self.workers.find_absent(programs) if self.workers else {}
        by_uid = {
            uid_of(pod): _FailingPod(program, pod, None, absent.get(uid_of(pod)))
            for program, pod in pods
            if not is_ready(pod) or uid_of(pod) in absent
        }
        for program, pod, streak in self._streaks.poll(pods, routes):
            if not streak.answers or uid_of(pod) not in by_uid:
                by_uid[uid_of(pod)] = _FailingPod(program, pod, streak.failure, may_have_recovered=streak.answers > 0)
        return _by_program(by_uid.values())

    def _await_recovery(
        self, failing: _FailingByProgram, routes: Sequence[ServicePath], waits: dict[ObjectId, _Wait]
    ) -> _FailingByProgram:
        """Waits for the failing pods, and returns those that do not recover. It continues the programs' ``waits``.

        They go on failing, in one run of their containers, for as long as they may.
        """
        clock = self.platform.recorder.clock
        stuck: _FailingByProgram = {}
        before_s = clock.now_s()
        for program_id in failing:
            waits.setdefault(program_id, _Wait(began_s=before_s))
        if failing:
            self.platform.say(f"waiting until {next(iter(failing)).name} works again")
        while True:
            for program_id, failures in failing.items():
                is_overdue = waits[program_id].waited_s >= self._allowed_s(failures[0])
                if is_overdue and not all(failure.may_have_recovered for failure in failures):
                    stuck[program_id] = failures
            failing = {program_id: failures for program_id, failures in failing.items() if program_id not in stuck}
            if not failing:
                return stuck
            clock.sleep_s(_POLL_S)
            programs = [failures[0].workload for failures in failing.values()]
            failures_now = _flattened(self._failing_pods(programs, routes))
            passed_s = (clock.now_s() - before_s) / self._patience(failures_now)
            before_s = clock.now_s()
            for program_id in failing:
                waits[program_id].waited_s += passed_s
            failing = _in_the_same_run(failures_now, failing)

    def _patience(self, failures: Sequence[_FailingPod]) -> float:
        """The factor by which contention stretches the wait. A program that sends an error is not short of CPU."""
        if all(failure.answer and failure.answer.status for failure in failures):
            return 1.0
        return self.platform.patience()

    def _allowed_s(self, failure: _FailingPod) -> float:
        workload, absent = failure.workload, failure.absent
        if workload.id in self.stuck:
            return _STUCK_WORKER_TIMEOUT_S if absent else _STUCK_PROGRAM_TIMEOUT_S
        return reconnect_timeout_s(workload, absent.notices_s if absent else 0.0)

    def _restart_and_record(
        self,
        recorder: Recorder,
        stuck: _FailingByProgram,
        routes: Sequence[ServicePath],
        waits: Mapping[ObjectId, _Wait],
    ) -> None:
        """Restarts the stuck pods, and records for each program whether that has helped.

        Nothing is restarted in the user's cluster, where sim touches only the pods that its plan names.
        """
        now_s = recorder.clock.now_s()
        events = {
            program_id: self._describe(failures, now_s - waits[program_id].began_s)
            for program_id, failures in stuck.items()
        }
        restartable = [failures for failures in stuck.values() if may_restart(self.platform, failures[0].workload)]
        restarted = {failures[0].workload.id for failures in restartable}
        healed = self._restart(restartable, routes)
        for program_id, event in events.items():
            outcome = outcome_of(program_id in healed) if program_id in restarted else event.outcome
            recorder.record(replace(event, outcome=outcome))
            self.stuck.add(program_id)

    def _restart(self, stuck: Sequence[Sequence[_FailingPod]], routes: Sequence[ServicePath]) -> set[ObjectId]:
        """Deletes the stuck pods, and returns the programs that work with their new ones."""
        programs = [failures[0].workload for failures in stuck]
        ready = replace_pods(self.platform, programs, [failure.pod for failures in stuck for failure in failures])
        still_stuck = self._await_recovery(self._failing_pods(ready, routes), routes, waits={})
        return {program.id for program in ready} - still_stuck.keys()

    def _describe(self, failing: Sequence[_FailingPod], after_s: float) -> Stuck:
        """One program's failing pods, before a restart takes their logs away."""
        first = failing[0]
        workload = first.workload
        return Stuck(
            target=str(workload.id),
            outcome=Outcome.INDETERMINATE,
            after_s=round(after_s, 1),
            absence=first.absent.absence if first.absent else None,
            pods=len(failing),
            wanted=self.platform.view.wanted(workload),
            ready=all(is_ready(failure.pod) for failure in failing),
            pod=name_of(first.pod),
            answer=first.answer,
            log=self.platform.log(workload, name_of(first.pod), workload.containers[0].name),
        )


def reconnect_timeout_s(program: Workload, heartbeats_s: float = 0.0) -> float:
    """How long a program gets to reconnect. Its own liveness probe may be what heals it, or missed heartbeats."""
    probes = (tolerated_s(container, "livenessProbe") + _LIVENESS_RESTART_MARGIN_S for container in program.containers)
    return min(max(RECONNECT_TIMEOUT_S, heartbeats_s, *probes), _MAX_RECONNECT_TIMEOUT_S)


def replace_pods(platform: Deployed, programs: Sequence[Workload], pods: Sequence[Object]) -> list[Workload]:
    """Deletes these pods of the programs, and returns the programs that are Ready with their new ones."""
    view, old_uids = platform.view, set(map(uid_of, pods))

    def is_replaced(workload: Workload) -> bool:
        return view.is_complete(workload) and old_uids.isdisjoint(map(uid_of, view.pods(workload)))

    # During another group's drain, they would leave the node at which their own drain aims.
    with platform.nodes.used(NodeUse.UNCHANGED if pods else NodeUse.ANY, platform.recorder.clock):
        for pod in pods:
            with suppress(Refused):  # it has just been replaced
                options = {"gracePeriodSeconds": 1, "preconditions": {"uid": uid_of(pod)}}
                platform.cluster.api.delete(PODS, namespace_of(pod), name_of(pod), options)
        unready = platform.wait_for(programs, is_replaced, "restarting")
    return [program for program in programs if program.id not in unready]


def may_restart(platform: Deployed, program: Workload) -> bool:
    return platform.cluster.capabilities.may_change_workloads and bool(platform.view.controller(program))


def _by_program(failures: Iterable[_FailingPod]) -> _FailingByProgram:
    grouped: _FailingByProgram = {}
    for failure in failures:
        grouped.setdefault(failure.workload.id, []).append(failure)
    return grouped


def _flattened(failing: _FailingByProgram) -> list[_FailingPod]:
    return [failure for failures in failing.values() for failure in failures]


def _in_the_same_run(failures: Iterable[_FailingPod], earlier: _FailingByProgram) -> _FailingByProgram:
    """The failures of pods that failed ``earlier``, and whose containers have not restarted since."""
    runs = {run_of(failure.pod) for failure in _flattened(earlier)}
    return _by_program(failure for failure in failures if run_of(failure.pod) in runs)


def _all_needs(program_id: ObjectId, graph: Mapping[str, list[str]]) -> set[str]:
    """The other workloads that a program needs, directly or not."""
    return reachable(str(program_id), graph) - {str(program_id)}


def _next_to_await(
    failing: _FailingByProgram, awaited: Collection[ObjectId], graph: Mapping[str, list[str]]
) -> _FailingByProgram:
    """Of the programs not yet awaited: those that need no failing one, or else those in a cycle of dependencies.

    The others may only pass these programs' errors on.
    """
    waiting = [program_id for program_id in failing if program_id not in awaited]
    first = [program_id for program_id in waiting if _all_needs(program_id, graph).isdisjoint(map(str, failing))]
    if not first:
        first = [program_id for program_id in waiting if str(program_id) in reachable(str(program_id), graph)]
    return {program_id: failing[program_id] for program_id in first}
