"""Follows the pods, their controllers and the events, and keeps a sighting of each symptom."""

from __future__ import annotations

import math
import threading
from collections import defaultdict, deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace

from sim.clock import Clock
from sim.cluster.inspection.pod_status import container_statuses, is_ending, is_ready, restarts_of
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.probing.own_pods import is_own
from sim.cluster.resources import EVENTS, JOBS, PODS, Object, name_of, namespace_of, uid_of
from sim.verify.cluster.not_ready import NotReadyCause, cause_of, failed_probe
from sim.verify.cluster.symptoms.owners import lineage_of
from sim.verify.cluster.symptoms.sightings import (
    Lineage,
    Sighting,
    container_in,
    container_spec,
    duration_of_run_s,
    ended_runs,
    runs_to_completion,
)
from sim.verify.cluster.view import CONTROLLERS, WorkloadView, owner_of
from sim.verify.events.pods import STOPPED_BY_KUBELET
from sim.verify.events.symptoms import OOM_KILLED, SymptomKind

START_DURATION_S = 15.0
"""A container without a probe counts as started after this long. A pod may wait as long for a node or a Secret."""
_POLL_S = 0.5
_HOPELESS_ATTEMPTS = 3
"""A Job that has failed this often is not given the minutes that its backoffLimit allows."""
_SIGKILL = 137
_KILL_DELAY_S = 30.0
"""From a liveness probe's first failure to the kill, with the default period and threshold."""

_OF_PROBES = frozenset({SymptomKind.PROBE_FAILURE, SymptomKind.PROBE_KILL, SymptomKind.UNREADY})

_Run = tuple[str, str | None]
"""A container's name, and the id of one of its runs."""


@dataclass(slots=True)
class _Tracked:
    """A pod or a controller, as it was last seen. ``trouble``: the symptom that it has now."""

    live: Object
    lineage: Lineage
    is_old: bool
    was_ready: bool = False
    trouble: Sighting | None = None
    began_s: dict[_Run, float] = field(default_factory=dict)
    ready_runs: set[_Run] = field(default_factory=set)
    ended_runs: set[_Run] = field(default_factory=set)
    liveness_failed_s: dict[str, float] = field(default_factory=dict)
    being_killed: set[str] = field(default_factory=set)


class SymptomWatch:
    """``read_log`` returns the telling lines for a sighting, if they may be read."""

    def __init__(self, view: WorkloadView, clock: Clock, read_log: Callable[[Sighting], str]) -> None:
        self.sightings: list[Sighting] = []
        self.pods: list[Lineage] = []
        self.succeeded: set[Lineage] = set()
        self._view = view
        self._clock = clock
        self._read_log = read_log
        self._tracked: dict[str, _Tracked] = {}
        self._warnings: dict[str, list[Object]] = defaultdict(list)
        self._changed_s: dict[str, float] = {}
        self._deleted_pods: deque[Object] = deque()
        self._new_events: deque[tuple[float, Object]] = deque()
        self._is_first_look = True
        self._failure: Exception | None = None
        self._lock = threading.Lock()

    def start(self) -> None:
        """Takes the first look. What has ended before it is no symptom of this run."""
        self._view.follow(self._note_pod, self._note_event)
        for event in self._view.objects(EVENTS):
            self._keep_warning(event)
        self.look()
        self._is_first_look = False

    @contextmanager
    def in_background(self) -> Iterator[SymptomWatch]:
        stop = threading.Event()

        def keep_looking() -> None:
            try:
                while not stop.wait(_POLL_S):
                    self.look()
            except Exception as error:  # noqa: BLE001 - the last look raises it: a blind watch must not pass
                self._failure = error

        self.start()
        threading.Thread(target=keep_looking, name="symptoms", daemon=True).start()
        try:
            yield self
        finally:
            stop.set()

    @contextmanager
    def while_frozen(self) -> Iterator[None]:
        """The pods are frozen in this block, so their probes prove nothing. One that stays unready still counts."""
        began_s = self._clock.now_s()
        try:
            yield
        finally:
            self.look()
            with self._lock:
                self.sightings[:] = [
                    each for each in self.sightings if each.began_s < began_s or each.kind not in _OF_PROBES
                ]

    def look(self) -> None:
        """Brings the sightings up to date."""
        if self._failure:
            raise self._failure
        with self._lock:
            while self._new_events:
                self._look_at_event(*self._new_events.popleft())
            while self._deleted_pods:
                self._look_at_pod(self._deleted_pods.popleft())
            present = set()
            for pod in self._view.objects(PODS):
                present.add(uid_of(pod))
                self._look_at_pod(pod)
            for kind, resource in CONTROLLERS.items():
                for controller in self._view.objects(resource):
                    present.add(uid_of(controller))
                    self._look_at_controller(kind, controller)
            for uid in self._tracked.keys() - present:
                self._end_trouble(self._tracked[uid], has_succeeded=False)

    def troubles(self) -> list[Sighting]:
        """Lists the symptoms that are not over. They are not among the ``sightings`` yet."""
        with self._lock:
            return [tracked.trouble for tracked in self._tracked.values() if tracked.trouble]

    def uptime_s(self, crash: Sighting) -> float:
        """Returns for how long that container has now been running in all pods of its controller."""
        uptimes_s = []
        now_s = self._clock.now_s()
        for pod in self._view.pods_in(crash.lineage.namespace):
            tracked = self._tracked.get(uid_of(pod))
            status = container_statuses(pod).get(crash.cause.container)
            if tracked and status and owner_of(pod) == owner_of(crash.pod) and not is_ending(pod):
                began_s = tracked.began_s.get((status["name"], status.get("containerID")), now_s)
                uptimes_s.append(now_s - began_s if "running" in status["state"] else 0.0)
        return min(uptimes_s, default=math.inf)

    def _note_pod(self, change: str, pod: Object) -> None:
        self._changed_s[uid_of(pod)] = self._clock.now_s()
        if change == "DELETED":
            self._deleted_pods.append(pod)

    def _note_event(self, change: str, event: Object) -> None:
        if change != "DELETED":
            self._new_events.append((self._clock.now_s(), event))

    def _keep_warning(self, event: Object) -> None:
        if event.get("type") == "Warning" and event.get("reason") and event.get("message"):
            self._warnings[event["involvedObject"].get("uid", "")].insert(0, event)

    def _track(self, kind: str, live: Object) -> _Tracked:
        if uid_of(live) not in self._tracked:
            lineage = lineage_of(self._view, namespace_of(live), kind, name_of(live))
            self._tracked[uid_of(live)] = _Tracked(live, lineage, is_old=self._is_first_look)
            if kind == PODS.kind:
                self.pods.append(lineage)
        tracked = self._tracked[uid_of(live)]
        tracked.live = live
        return tracked

    def _sighting(
        self, kind: SymptomKind, tracked: _Tracked, cause: NotReadyCause, at_s: float | None = None
    ) -> Sighting:
        if at_s is None:  # reading a log may have delayed this look
            at_s = self._changed_s.get(uid_of(tracked.live), self._clock.now_s())
        return Sighting(
            kind=kind,
            lineage=tracked.lineage,
            pod=tracked.live if tracked.lineage.links[0][0] == PODS.kind else {},
            cause=cause,
            began_s=at_s,
            ended_s=at_s,
            was_ready=tracked.was_ready,
            is_old=tracked.is_old,
        )

    def _look_at_event(self, at_s: float, event: Object) -> None:
        self._keep_warning(event)
        involved = event["involvedObject"]
        tracked = self._tracked.get(involved.get("uid", ""))
        message = event.get("message", "")
        cause = NotReadyCause(event.get("reason", ""), message, seen_at_s=math.inf, quoted=(message,))
        if tracked and message.startswith("Liveness"):
            tracked.liveness_failed_s[container_in(event)] = at_s
        is_warning = event.get("type") == "Warning"
        if involved.get("kind") != PODS.kind:
            if is_warning:
                lineage = lineage_of(
                    self._view, namespace_of(event), involved.get("kind", ""), involved.get("name", "")
                )
                self.sightings.append(
                    Sighting(kind=SymptomKind.WARNING, lineage=lineage, pod={}, cause=cause, began_s=at_s, ended_s=at_s)
                )
        elif tracked is None or is_ending(tracked.live) or cause.reason == "BackOff":  # that only follows an exit
            return
        elif cause.reason == "Killing" and " probe" in message:
            tracked.being_killed.add(container_in(event))
            self._note_probe_kill(tracked, container_in(event), message, at_s)
        elif is_warning and is_ready(tracked.live) and cause.reason == "Unhealthy":
            cause = failed_probe(involved["name"], container_in(event), message)
            self.sightings.append(self._sighting(SymptomKind.PROBE_FAILURE, tracked, cause, at_s))
        elif is_warning and is_ready(tracked.live):  # otherwise it is the cause of the pod's trouble
            self.sightings.append(self._sighting(SymptomKind.WARNING, tracked, cause, at_s))

    def _fatal_probe_failure(self, tracked: _Tracked, container: str) -> str:
        """Returns the message of the container's latest failed liveness or startup probe; empty without one."""
        for event in self._warnings[uid_of(tracked.live)]:
            if container_in(event) == container and event["message"].startswith(("Liveness", "Startup")):
                return str(event["message"])
        return ""

    def _note_probe_kill(self, tracked: _Tracked, container: str, message: str, at_s: float) -> None:
        cause = failed_probe(name_of(tracked.live), container, self._fatal_probe_failure(tracked, container) or message)
        kill = self._sighting(SymptomKind.PROBE_KILL, tracked, cause, at_s)
        kill.log = self._read_log(kill)
        self.sightings.append(kill)

    def _look_at_pod(self, pod: Object) -> None:
        if is_own(pod):
            return
        tracked = self._track(PODS.kind, pod)
        if pod["status"].get("phase") == "Succeeded" and runs_to_completion(pod):
            self.succeeded.add(tracked.lineage)
            self._end_trouble(tracked, has_succeeded=True)
        elif is_ending(pod):  # how it stops is the drills' question
            self._end_trouble(tracked, has_succeeded=False)
        elif runs_to_completion(pod):
            self._look_at_task(tracked)
        else:
            self._look_at_containers(tracked)
            tracked.was_ready |= is_ready(pod)
            if is_ready(pod):
                self._end_trouble(tracked, has_succeeded=True)
            elif pod["status"].get("phase") == "Failed":
                self._note_trouble(SymptomKind.FAILED, tracked, self._cause(pod))
            else:
                self._note_trouble(
                    SymptomKind.UNREADY if tracked.was_ready else SymptomKind.NOT_STARTED, tracked, self._cause(pod)
                )

    def _cause(self, pod: Object) -> NotReadyCause:
        if reason := pod["status"].get("reason"):  # such as Evicted
            return NotReadyCause(reason, pod["status"].get("message", ""), seen_at_s=math.inf)
        return cause_of({}, [pod], self._warnings[uid_of(pod)])

    def _look_at_task(self, tracked: _Tracked) -> None:
        """Notes that a pod which should complete has not started, or has failed and not been retried with success."""
        pod = tracked.live
        phase = pod["status"].get("phase")
        owner_kind, owner_name = owner_of(pod)
        job = self._view.find(JOBS, namespace_of(pod), owner_name) if owner_kind == JOBS.kind else None
        restarts = restarts_of(pod)
        if job and has_condition(job, "Complete"):
            self._end_trouble(tracked, has_succeeded=True)
        elif phase == "Failed" or (restarts and not is_ready(pod)):
            attempts = max(restarts, job["status"].get("failed", 0) if job else 0)
            has_given_up = has_condition(job, "Failed") if job else phase == "Failed"
            seen_at_s = math.inf if has_given_up or attempts >= _HOPELESS_ATTEMPTS else 0.0
            self._note_trouble(SymptomKind.FAILED, tracked, replace(self._cause(pod), seen_at_s=seen_at_s))
        elif phase == "Pending":
            self._note_trouble(SymptomKind.NOT_STARTED, tracked, self._cause(pod))
        elif not restarts:
            self._end_trouble(tracked, has_succeeded=True)

    def _look_at_controller(self, kind: str, controller: Object) -> None:
        """Notes that a Job has failed, or that a controller cannot create its pods."""
        if is_own(controller):
            return
        tracked = self._track(kind, controller)
        status = controller.get("status", {})
        has_pods = any(map(status.get, ("active", "succeeded", "failed", "replicas", "currentNumberScheduled")))
        cause = cause_of(controller, (), () if has_pods else self._warnings[uid_of(controller)])
        if not cause.seen_at_s:
            self._end_trouble(tracked, has_succeeded=True)
        else:
            self._note_trouble(
                SymptomKind.FAILED if has_condition(controller, "Failed") else SymptomKind.NOT_STARTED, tracked, cause
            )

    def _look_at_containers(self, tracked: _Tracked) -> None:
        for name, status in container_statuses(tracked.live).items():
            if "running" in status["state"]:
                tracked.began_s.setdefault((name, status.get("containerID")), self._clock.now_s())
            if status["ready"]:
                tracked.ready_runs.add((name, status.get("containerID")))
        for name, ended, is_previous in ended_runs(tracked.live):
            run = name, ended.get("containerID")
            if run not in tracked.ended_runs and not self._is_first_look:
                self._note_exit(tracked, run, ended, is_previous=is_previous)
            tracked.ended_runs.add(run)

    def _note_exit(self, tracked: _Tracked, run: _Run, ended: Object, *, is_previous: bool) -> None:
        name, _ = run
        code = ended["exitCode"]
        reason = ended.get("reason", "")
        if name in tracked.being_killed:
            tracked.being_killed.remove(name)
            return
        cause = NotReadyCause(reason, "", math.inf, pod=name_of(tracked.live), container=name, previous=is_previous)
        sighting = self._sighting(SymptomKind.EXIT, tracked, cause)
        sighting.exit_code = code
        sighting.ran_s = duration_of_run_s(ended)
        if {"readinessProbe", "startupProbe"} & container_spec(tracked.live, name).keys():
            sighting.has_started = run in tracked.ready_runs
        else:
            sighting.has_started = sighting.ran_s >= START_DURATION_S
        failure = self._fatal_probe_failure(tracked, name)
        grace_s = tracked.live["spec"].get("terminationGracePeriodSeconds", 0)
        since_failure_s = sighting.began_s - tracked.liveness_failed_s.get(name, -math.inf)
        if since_failure_s <= _KILL_DELAY_S + grace_s and code in STOPPED_BY_KUBELET and reason != OOM_KILLED:
            # The kubelet drops events when there are many, also the one that announces its kill.
            sighting.kind = SymptomKind.PROBE_KILL
            sighting.cause = replace(failed_probe(cause.pod, name, failure), previous=is_previous)
            if code == _SIGKILL:
                sighting.began_s -= grace_s
        sighting.log = self._read_log(sighting)
        self.sightings.append(sighting)

    def _note_trouble(self, kind: SymptomKind, tracked: _Tracked, cause: NotReadyCause) -> None:
        if tracked.trouble and tracked.trouble.kind is not kind:
            self._end_trouble(tracked, has_succeeded=True)
        if tracked.trouble is None:
            tracked.trouble = self._sighting(kind, tracked, cause)
            if kind is not SymptomKind.NOT_STARTED and not self._is_first_look:
                tracked.trouble.log = self._read_log(tracked.trouble)
        tracked.trouble.cause = cause
        tracked.trouble.ended_s = self._clock.now_s()

    def _end_trouble(self, tracked: _Tracked, *, has_succeeded: bool) -> None:
        """Keeps the sighting, unless it was only a start or an attempt."""
        trouble = tracked.trouble
        tracked.trouble = None
        if trouble is None or (has_succeeded and trouble.kind is not SymptomKind.UNREADY):
            return
        was_stuck = trouble.cause.seen_at_s and trouble.ended_s - trouble.began_s >= START_DURATION_S
        if trouble.kind is not SymptomKind.NOT_STARTED or was_stuck:
            self.sightings.append(trouble)
