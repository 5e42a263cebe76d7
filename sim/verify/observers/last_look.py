"""Ends the watch for symptoms: sim leaves the workloads alone until it knows which symptoms pass, and records all."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, replace

from sim.history import Outcome
from sim.result import Step
from sim.support.contention import Contention
from sim.support.log_excerpts import has_lost_a_connection
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.symptoms.owners import Owner, Owners
from sim.verify.cluster.symptoms.sightings import Sighting
from sim.verify.cluster.symptoms.watch import START_DURATION_S, SymptomWatch
from sim.verify.events.pods import STOPPED_BY_KUBELET
from sim.verify.events.symptoms import OOM_KILLED, QUIET_DURATION_S, LastLog, Symptom, SymptomKind, WatchEnded
from sim.verify.observers.http.http_requests import Requests, Routes, requesting

_MIN_UPTIME_S = 20.0
"""In a short run, the applications get this long to fail."""
_REQUESTS_DURATION_S = 2.0
_DEFINITE_TIMEOUT_S = 30.0
_INDEFINITE_TIMEOUT_S = 90.0
_MAX_UPTIME_S = 120.0
_MAX_DURATION_S = 150.0
_MARGIN_S = 5.0


@dataclass(slots=True)
class _LastLook:
    """``given_up``: the workloads whose symptoms a finding explains, so that nothing is gained by waiting."""

    platform: Deployed
    watch: SymptomWatch
    owners: Owners
    given_up: Collection[str]
    began_s: float

    @property
    def _now_s(self) -> float:
        return self.platform.recorder.clock.now_s()

    def is_over(self, requests: Requests, not_before_s: float) -> bool:
        self.platform.cluster.raise_if_stopped()
        self.watch.look()
        question = next(self._open_questions(requests), "")
        self.platform.say(f"watching {question or 'the workloads'}, without a fault")
        return not question and self._now_s >= not_before_s

    def _open_questions(self, requests: Requests) -> Iterator[str]:
        waited_s = self._now_s - self.began_s
        if self._now_s - requests.failed_s < QUIET_DURATION_S and waited_s < _DEFINITE_TIMEOUT_S:
            yield "whether requests keep failing"
        for trouble in filter(self._matters, self.watch.troubles()):
            # An application may create pods all the time, so a new one is awaited only if it is seen to be stuck.
            is_awaited = trouble.began_s <= self.began_s or (
                trouble.cause.seen_at_s and waited_s < _INDEFINITE_TIMEOUT_S
            )
            if is_awaited and not self.has_had_its_time(trouble):
                yield f"whether {trouble.lineage.links[0][1]} recovers"
        for crash in self.crashes_that_may_recur():
            if crash.began_s < self.began_s if crash.has_started else waited_s < _INDEFINITE_TIMEOUT_S:
                yield f"whether {crash.cause.pod} crashes again"
        for failure in self._failing_liveness_probes():
            yield f"the liveness probe of {failure.cause.pod}"

    def _matters(self, sighting: Sighting) -> bool:
        owner = self.owners.of(sighting.lineage)
        return owner is not None and owner.subject not in self.given_up

    def has_had_its_time(self, trouble: Sighting) -> bool:
        if trouble.kind is SymptomKind.FAILED and trouble.cause.seen_at_s:
            return True
        timeout_s = _DEFINITE_TIMEOUT_S if trouble.cause.seen_at_s else _INDEFINITE_TIMEOUT_S
        return self._now_s - trouble.began_s >= timeout_s

    def crashes_that_may_recur(self) -> list[Sighting]:
        """Lists each application's latest crash, unless it has since run for longer than it had before that.

        Drills fill most of a run, so a crash that would have come anyway usually falls into one of them.
        """
        servers = {Owner(str(server.workload.id)) for server in self.platform.real_servers()}
        latest: dict[tuple[Owner | None, str], Sighting] = {}
        for sighting in self.watch.sightings:
            is_crash = sighting.exit_code not in STOPPED_BY_KUBELET or sighting.cause.reason == OOM_KILLED
            if sighting.kind is SymptomKind.EXIT and is_crash and sighting.was_ready and self._matters(sighting):
                latest[self.owners.of(sighting.lineage), sighting.cause.container] = sighting
        crashes = [crash for (owner, _), crash in latest.items() if owner not in servers]
        return [crash for crash in crashes if self.watch.uptime_s(crash) < _uptime_to_outlive_s(crash)]

    def _failing_liveness_probes(self) -> Iterator[Sighting]:
        """Yields the failures that the kubelet may yet act on: until now, drills have kept replacing the pods."""
        of_liveness = [sighting for sighting in self.watch.sightings if sighting.probe == "livenessProbe"]
        kills = [kill for kill in of_liveness if kill.kind is SymptomKind.PROBE_KILL and kill.began_s > self.began_s]
        decided = {self.owners.of(kill.lineage) for kill in kills}
        for failure in of_liveness:
            is_recent = self._now_s - failure.ended_s < failure.probe_spec.get("periodSeconds", 10) + _MARGIN_S
            if is_recent and self._matters(failure) and self.owners.of(failure.lineage) not in decided:
                yield failure


def _uptime_to_outlive_s(crash: Sighting) -> float:
    longest_s = START_DURATION_S if has_lost_a_connection(crash.log) else _MAX_UPTIME_S
    return min(crash.ran_s, longest_s) + _MARGIN_S


def take_last_look(
    platform: Deployed,
    recorder: Recorder,
    routes: Routes,
    step: Step,
    *,
    given_up: Collection[str],
    min_duration_s: float = 0.0,
    is_brief: bool = False,
) -> None:
    """Waits under requests until each symptom has passed or has lasted, and records all. Raises SimError.

    ``is_brief``: it does not wait for symptoms that have not begun.
    """
    watch = platform.symptoms
    clock = recorder.clock
    look = _LastLook(platform, watch, platform.owners(), given_up, clock.now_s())
    programs = [program for program in platform.programs() if str(program.id) not in given_up]
    not_before_s = look.began_s + min_duration_s
    if programs and platform.cluster.capabilities.may_change_workloads:
        routes = routes.leading_to(programs)
        if not is_brief:
            not_before_s = max(not_before_s, look.began_s + _REQUESTS_DURATION_S, platform.started_s + _MIN_UPTIME_S)
    else:
        routes = Routes()
    try:
        with requesting(platform, recorder, routes, programs) as requests:
            poll(lambda: look.is_over(requests, not_before_s), clock, deadline_s=_MAX_DURATION_S, poll_s=0.5)
        failing = set(requests.answered) - set(requests.working())
        for program in programs:
            if any(route.leads_to(program) for route in failing):
                recorder.record(
                    LastLog(target=str(program.id), outcome=Outcome.OK, log=platform.log_with_error(program))
                )
        for crash in look.crashes_that_may_recur():
            crash.lasts = crash.began_s > look.began_s + _MARGIN_S and not crash.has_started
    finally:  # a crash is a finding also in a run that had to stop
        recorder.record(_record_symptoms(platform, recorder, _all_sightings(look), step))


def record_symptoms_until(platform: Deployed, recorder: Recorder, until_s: float) -> None:
    """Ends the account without a last look, at that time of the history."""
    at_s = recorder.origin_s + until_s
    sightings = [sighting for sighting in platform.symptoms.sightings if sighting.began_s <= at_s]
    end = _record_symptoms(platform, recorder, sightings, Step.SURVIVES)
    recorder.record(replace(end, outcome=Outcome.FAILED), at_s=at_s)


def _all_sightings(look: _LastLook) -> list[Sighting]:
    """Lists those that have passed, and those that are still there."""
    platform = look.platform
    sightings = list(look.watch.sightings)
    for trouble in look.watch.troubles():
        trouble.lasts = trouble.kind is not SymptomKind.FAILED and look.has_had_its_time(trouble)
        if trouble.lasts:
            trouble.log = platform.log_of_sighting(trouble)
        if trouble.lasts or trouble.kind is not SymptomKind.NOT_STARTED:
            sightings.append(trouble)
    return sightings


def _record_symptoms(platform: Deployed, recorder: Recorder, sightings: Iterable[Sighting], step: Step) -> WatchEnded:
    """Writes them only now, when all secrets and all that operators have created are known. Returns the last event."""
    owners = platform.owners()
    watch = platform.symptoms
    for sighting in sightings:
        if owner := owners.of(sighting.lineage):
            recorder.record(_as_symptom(platform, sighting, owner), at_s=sighting.began_s)
    succeeded = {owner.created for owner in map(owners.of, list(watch.succeeded)) if owner}
    periods = platform.meter.since(recorder.origin_s).periods
    lost = Contention(tuple(period.shifted(-recorder.origin_s) for period in periods if period.is_noticeable))
    return WatchEnded(
        target="",
        outcome=Outcome.OK,
        step=step.number,
        pods=sum(owners.of(pod) is not None for pod in list(watch.pods)),
        succeeded=tuple(sorted(succeeded - {""})),
        contention=tuple(map(tuple, lost.rows())),
    )


def _as_symptom(platform: Deployed, sighting: Sighting, owner: Owner) -> Symptom:
    cause = sighting.cause
    return Symptom(
        target=owner.subject,
        outcome=Outcome.FAILED,
        kind=sighting.kind,
        duration_s=round(sighting.ended_s - sighting.began_s, 1),
        lasts=sighting.lasts,
        name=sighting.lineage.links[0][1],
        container=cause.container,
        created=owner.created,
        reason=cause.reason,
        message=platform.quotable_message([sighting.pod] if sighting.pod else [], cause).strip(),
        log=sighting.log,
        is_definite=cause.seen_at_s > 0,
        doubt=owner.doubt,
        was_ready=sighting.was_ready,
        has_started=sighting.has_started,
        is_old=sighting.is_old,
        exit_code=sighting.exit_code,
        ran_s=sighting.ran_s,
        probe=sighting.probe,
        timeout_s=sighting.timeout_s,
    )
