"""One copy of the deployment as the drills need it, and the tracks that run on it."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from sim.cluster.shared.consent import Consent
from sim.history import Outcome, only
from sim.manifests.discover.model import Workload
from sim.result import Step
from sim.support.object_id import ObjectId
from sim.verify.checks.unconfirmed import Unconfirmed, unconfirmed_turns
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.pod_sources import config_maps_of
from sim.verify.context import Verification
from sim.verify.drills.groups import Members, group_name
from sim.verify.drills.ledgers import Ledgers
from sim.verify.drills.restart_limit import RestartLimit
from sim.verify.drills.restoration import Restoration
from sim.verify.drills.runner import DrillRunner, take_survey
from sim.verify.drills.schedule import Schedule
from sim.verify.drills.side_by_side import TrackProgress
from sim.verify.drills.survey import Survey
from sim.verify.drills.track import Track, Trust
from sim.verify.events import operations as ops
from sim.verify.events.copies import FIRST_COPY
from sim.verify.events.event import TrackId
from sim.verify.observers.attempts import DrillAttempts
from sim.verify.observers.clients import needs_of, observing
from sim.verify.observers.http.http_requests import Routes
from sim.verify.observers.journeys.observer import Journeys
from sim.verify.observers.journeys.path import JourneyPath
from sim.verify.observers.lasting_connections import LastingConnections
from sim.verify.report.time_spent import RunPhase
from sim.verify.steps.interim import judged_so_far


def still_running(platform: Deployed) -> list[Workload]:
    """The workloads that can be drilled.

    One that has started is waited for: a probe that timed out a moment ago must not cost it all its drills.
    """
    started = [workload for workload in _started(platform) if not workload.runs_to_completion]
    lost = platform.wait_for(started, platform.view.is_complete, "before the drills", goal="to be ready again")
    running = {workload.id for workload in (*started, *platform.running())} - lost.keys()
    return [workload for workload in platform.workloads if workload.id in running]


def _started(platform: Deployed) -> list[Workload]:
    starts = only(platform.recorder.observations(ops.STARTS), ops.START)
    ready = {start.target for start in starts if start.outcome is Outcome.OK}
    return [workload for workload in platform.workloads if str(workload.id) in ready]


def survey_for_drills(
    platform: Deployed, consent: Consent | None, running: Sequence[Workload], paths: Sequence[JourneyPath]
) -> Survey:
    survey = take_survey(platform, consent, running)
    programs = {program.id for program in platform.programs()}
    return replace(
        survey,
        needs=needs_of(platform),
        config_maps=config_maps_of(platform.cluster.api, platform.workloads) if consent else (),
        own_nodes=platform.cluster.capabilities.controls_nodes,
        operators={
            operator.id for server in survey.servers for operator in platform.operators.get(server.workload.id, ())
        },
        job_processors={processor for path in paths for processor in path.job_processors & programs},
        journey_stores={store for path in paths for store in path.stores_without_client & programs},
        on_journeys={workload for path in paths for workload in path.workloads},
    )


def with_connections(survey: Survey, platform: Deployed) -> Survey:
    """Adds the programs with lasting connections. Raises SimError."""
    peers: dict[ObjectId, set[str]] = {}
    for connection in LastingConnections(platform).after_start():
        peers.setdefault(connection.program, set()).add(connection.peer)
    return replace(survey, lasting_peers=peers)


@dataclass(frozen=True, slots=True, kw_only=True)
class DrillSite:
    """All copies share the first four fields. ``groups`` are by their numbers, and a single one has the number 0."""

    context: Verification
    schedule: Schedule
    groups: Mapping[int, Members]
    restarts: RestartLimit
    platform: Deployed
    running: Sequence[Workload]
    survey: Survey
    journeys: Journeys
    ledgers: Ledgers
    routes: Routes
    trust: Trust = field(default_factory=Trust)

    def tracks(self, progress: TrackProgress) -> list[Callable[[], None]]:
        """Returns the work of each group's thread."""
        return [partial(self._run_in_thread, number, progress) for number in self.groups]

    def _run_in_thread(self, number: int, progress: TrackProgress) -> None:
        members = self.groups[number]
        group = self.platform.drill_group(number, group_name(members) if number else "", members)
        if self.schedule.has_copies:
            group.stopwatch = group.stopwatch.for_copy(group.recorder.copy)
        group.say = partial(progress.note_line, group.recorder.track, group.stopwatch)
        progress.note_settled(group.recorder)
        try:
            self.run_track(group, partial(progress.note_settled, group.recorder))
        finally:
            group.stopwatch.stop()

    def run_track(self, group: Deployed, after_turn: Callable[[], None]) -> None:
        track = group.recorder.track
        if track.copy != FIRST_COPY and not any(turn.may_run_in(track) for turn in self.schedule.waiting()):
            return
        group.stopwatch.begin(RunPhase.CHECKING, "the servers' clients")
        routes = self.routes.leading_to(group.workloads)
        journeys = self.journeys.hand_over_to(group)
        with observing(group, self.survey.needs, routes, journeys) as clients:
            clients.reconnecting.stuck = self.schedule.do_not_reconnect
            running = [workload for workload in self.running if workload.id in group.provided]
            runner = DrillRunner(
                platform=group,
                survey=self.survey,
                ledgers=self.ledgers,
                clients=clients,
                journeys=journeys,
                learned=self.schedule.learned,
                restarts=self.restarts,
                running=running,
                restoration=self._restoration_of(group, running),
                options=self.context.options,
            )
            own_tracks = dict.fromkeys((TrackId(FIRST_COPY, 0), track), math.inf)
            Track(
                runner=runner,
                schedule=self.schedule,
                attempts=DrillAttempts(group, partial(judged_so_far, Step.SURVIVES, self.context, own_tracks)),
                unconfirmed=partial(self._unconfirmed, track.drill_group),
                after_turn=after_turn,
                is_needed_afterwards=Step.FAST in self.context.steps,
                trust=self.trust,
            ).work()

    def _restoration_of(self, group: Deployed, running: Sequence[Workload]) -> Restoration | None:
        completed = (job for job in _started(group) if job.runs_to_completion)
        started = {workload.id: group.provided[workload.id] for workload in (*running, *completed)}
        restoration = Restoration(self.context, replace(group, provided=started))
        return restoration if restoration.is_possible else None

    def _unconfirmed(self, drill_group: int) -> Iterable[Unconfirmed]:
        evidence = self.context.state.evidence
        return unconfirmed_turns(evidence(), drill_group) if evidence else ()
