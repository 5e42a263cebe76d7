"""Runs the journeys around each turn of a drill, and records what became of their writes."""

from __future__ import annotations

import threading
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TypeVar

from sim.cluster.probing.http_sender import HttpSender
from sim.cluster.shared.consent import Consent
from sim.errors import BadInput, SimError
from sim.history import Outcome
from sim.load.journeys.browser import Browser
from sim.load.journeys.confidential import secrets_of
from sim.load.journeys.counters import ReadFailedError, StoreCounter
from sim.load.journeys.session import JourneySession
from sim.load.journeys.trial import Baseline, NotAcknowledgedError, NotArrivedError, try_journey
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.support.redaction import GATE
from sim.support.settings.journeys import Journey
from sim.support.waiting import poll
from sim.support.wording import counted, listed
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.events.journey_names import journey_target
from sim.verify.events.journeys import Idleness, JourneyCounted, JourneyTried
from sim.verify.observers.http.dead_ends import dead_end_of
from sim.verify.observers.journeys.backlog import BacklogBuilder
from sim.verify.observers.journeys.diagnosis import Diagnosis
from sim.verify.observers.journeys.path import JourneyPath, path_of, paths_of
from sim.verify.observers.journeys.reach import Reach, Refusal, refusal_of
from sim.verify.observers.journeys.resuming import Resumption
from sim.verify.observers.journeys.secret_values import values_from_secrets
from sim.verify.observers.journeys.settling import LossWait, Settler
from sim.verify.observers.journeys.site import ClusterSite
from sim.verify.observers.journeys.sole_store import sole_store_of
from sim.verify.observers.journeys.surroundings import read_surroundings
from sim.verify.observers.journeys.unanswered import UnansweredWrites
from sim.verify.observers.journeys.writer import Writer
from sim.verify.observers.turn_observer import Disturbance, TurnObserver
from sim.verify.report.time_spent import RunPhase

_BASELINE_TIMEOUT_S = 15.0
_WATCHED_WRITES = 5
_PROMPT_ARRIVAL_S = 1.0
"""Writes that take longer are jobs, also if sim knows of no worker."""
_FOR_A_STAND_IN = "Run its real image: --pull, --build, or --image NAME=REFERENCE."
_T = TypeVar("_T")
_R = TypeVar("_R")


@dataclass(slots=True)
class WorkingJourney:
    """A journey that has passed its trial. ``acknowledged_before``: how many of its writes were when the turn began."""

    site: ClusterSite
    settler: Settler
    resumption: Resumption
    unanswered: UnansweredWrites
    acknowledged_before: int = 0
    idleness: Idleness | None = None
    backlog_count_failure: str = ""
    has_stopped: bool = False
    """Its latest writes were not acknowledged, or did not arrive."""

    @property
    def path(self) -> JourneyPath:
        return self.site.path

    @property
    def writer(self) -> Writer:
        return self.settler.writer

    @property
    def is_pending(self) -> bool:
        """Whether some of its writes still have time to arrive."""
        return self.settler.is_pending or self.unanswered.is_pending

    def may_be_stored_in(self, workload: Workload) -> bool:
        has_a_store = any(store.workload == str(workload.id) for store in self.settler.baseline.stores)
        only_passes_them = workload.id in self.path.entries | self.path.workers and bool(self.settler.baseline.stores)
        return has_a_store or (workload.id in self.path.workloads and not only_passes_them)

    def loss_wait_after(self, turn: Disturbance) -> LossWait:
        """Nobody calls a worker, and only sim calls an entry, so no other program retries what died with them."""
        if turn.recorder.part in ops.OF_OLD_CLUSTER:
            return LossWait.AT_ONCE
        facts, hit = turn.facts, self.path.workloads.intersection(workload.id for workload in turn.targets)
        uncalled = self.path.workers | self.path.entries if facts.aims_at_a_write else self.path.workers
        have_died = facts.kills_process or facts.replaces_pod or facts.aims_at_a_write
        return LossWait.LATER if have_died and hit and hit <= uncalled else LossWait.UNTIL_ONE_IS_LOST

    def is_flowing(self) -> bool:
        """Whether one of the next writes in the background arrives in time."""
        baseline, first = self.settler.baseline, len(self.writer.acknowledged)

        def has_one_arrived() -> bool:
            ids = self.writer.acknowledged[first:][:_WATCHED_WRITES]
            with suppress(SimError):
                return bool(ids) and baseline.missing_among(ids) != ids
            return False

        deadline_s = _BASELINE_TIMEOUT_S + 2 * baseline.latency_s
        return poll(has_one_arrived, self.site.clock, deadline_s=deadline_s, poll_s=1.0)

    def is_reached_by(self, turn: Disturbance) -> bool:
        """By its namespaces, since a host that is set in an image leaves a workload off the path."""
        return any(workload.namespace in self.path.namespaces for workload in turn.targets)


@dataclass(slots=True)
class Journeys(TurnObserver):
    """All journeys that work.

    ``consent`` is None where sim has deployed the workloads, and nothing that they send gets out.
    """

    platform: Deployed
    resources: ExitStack
    consent: Consent | None
    _running: list[WorkingJourney] = field(default_factory=list)
    _on_first_copy: Mapping[str, WorkingJourney] = field(default_factory=dict)
    _interrupted: threading.Event = field(default_factory=threading.Event)

    @property
    def paths(self) -> list[JourneyPath]:
        return [running.path for running in self._running]

    @property
    def working(self) -> Sequence[WorkingJourney]:
        return self._running

    @property
    def has_pending_writes(self) -> bool:
        return any(running.is_pending for running in self._running)

    def settle(self, recorder: Recorder, before: Sequence[Workload] | None = None) -> None:
        """Waits for the pending writes. ``before``: only for those that one of these workloads may store."""
        for running in self._running:
            if running.is_pending and (before is None or any(map(running.may_be_stored_in, before))):
                self.platform.say(f"waiting for the last writes of journey {running.path.journey.name}")
                with self.platform.stopwatch.during(RunPhase.RECOVERY, "missing writes"):
                    with suppress(SimError):  # without their record they stay undecided
                        running.settler.settle(recorder)
                    self.platform.cluster.raise_if_stopped()
                    running.unanswered.settle(recorder)

    def why_stopped(self, program: Workload) -> str:
        """Says which journey through that program gets no new write to its end; empty if all do."""
        for running in self._running:
            if program.id in running.path.workloads and not running.is_flowing():
                return f"no write of journey {running.path.journey.name} arrived"
        return ""

    def hand_over_to(self, group: Deployed) -> Journeys:
        """The journeys of one drill group, which from now on wait and report through it."""
        own = [running for running in self._running if not running.path.entries.isdisjoint(group.provided)]
        for running in own:
            running.site.move_to(group, running.path)
        return replace(self, platform=group, _running=own)

    def try_all(self, journeys: Sequence[Journey], recorder: Recorder) -> None:
        """Tries each journey, and records whether it is used."""
        for journey in journeys:
            GATE.learn(secrets_of(journey))
        if journeys:
            self.platform.say(f"trying {listed(f'journey {journey.name}' for journey in journeys)}")
        self._running = [running for running in self._in_parallel(partial(self._try, recorder), journeys) if running]

    def try_like(self, first: Journeys, recorder: Recorder) -> list[str]:
        """Tries the journeys that work on the first copy. Returns the names of those that do not work here."""
        self._on_first_copy = {running.path.journey.name: running for running in first._running}
        self.try_all([path.journey for path in first.paths], recorder)
        for running in self._running:
            running.settler.in_vain = self._on_first_copy[running.path.journey.name].settler.in_vain
        return sorted(self._on_first_copy.keys() - {path.journey.name for path in self.paths})

    def _try(self, recorder: Recorder, journey: Journey) -> WorkingJourney | None:
        platform = self.platform
        failed = JourneyTried(target=journey_target(journey.name), outcome=Outcome.FAILED, request=str(journey.write))
        try:
            path = path_of(journey, platform.inventory)
        except BadInput as error:
            recorder.record(self._without_path(failed, journey, error))
            return None
        failed = _with_path(failed, path)
        undecided = replace(failed, outcome=Outcome.INDETERMINATE)
        if left_out := self._why_left_out(path):
            evidence = "\n".join(left_out.evidence)
            recorder.record(replace(undecided, message=left_out.why, evidence=evidence, fix=left_out.fix))
            return None
        sender = self.resources.enter_context(closing(HttpSender(platform.relay)))
        site = ClusterSite(platform, path, sender, self._interrupted)
        writer = Writer(JourneySession(Browser(site, journey, secrets_of(journey))))
        diagnosis = Diagnosis(site, writer.session, began_s=site.clock.now_s())
        try:
            from_secrets = values_from_secrets(journey, platform.inventory)
            writer.session.browser.secrets.update(from_secrets.values())
            writer.session.from_secrets = from_secrets
            baseline = self._first_writes(writer, recorder, diagnosis)
        except SimError as error:
            platform.cluster.raise_if_stopped()
            failed = replace(failed, transcript=writer.session.transcript())
            if stand_ins := self._stand_ins_among(path.workloads):
                message = f"{error.what}, and a stand-in runs for {stand_ins}"
                recorder.record(replace(undecided, message=message, evidence=error.evidence, fix=_FOR_A_STAND_IN))
            else:
                places = error.places if isinstance(error, NotArrivedError) else ()
                recorder.record(
                    diagnosis.of_divided_files(failed, writer, places) or diagnosis.of_failure(failed, error)
                )
            return None
        failed = replace(failed, transcript=writer.session.transcript())
        if partly := (
            diagnosis.of_a_broken_pod(failed)
            or diagnosis.of_unfinished_jobs(failed, baseline)
            or diagnosis.of_divided_files(failed, writer, baseline.stores)
        ):
            recorder.record(partly)
            return None
        working = replace(failed, outcome=Outcome.OK, queues=tuple(baseline.queues), stores=tuple(baseline.stores))
        recorder.record(replace(working, sole_store=sole_store_of(site, writer.prefix)))
        writer.rate_per_s = baseline.rate_per_s
        settler = Settler(writer, baseline)
        settler.accept_first_writes()
        return WorkingJourney(site, settler, Resumption(site, writer), UnansweredWrites(writer, baseline))

    def _without_path(self, failed: JourneyTried, journey: Journey, error: BadInput) -> JourneyTried:
        """The user's cluster may have more than the manifests."""
        for request in journey.requests if self.platform.cluster.capabilities.deploys_workloads else ():
            if dead_end := dead_end_of(request.url, self.platform.inventory):
                return replace(failed, culprit=str(dead_end.subject), message=dead_end.why, fix=dead_end.fix)
        return replace(failed, message=error.what, evidence=error.evidence, fix="Correct that name in sim.toml.")

    def _first_writes(self, writer: Writer, recorder: Recorder, diagnosis: Diagnosis) -> Baseline:
        """Tries the journey as a visitor, and then with other headers. Raises SimError."""
        path = diagnosis.site.path
        write = partial(writer.write, recorder)
        attempt = partial(try_journey, writer, write, has_workers=bool(path.workers), caches=_caches(self.platform))
        if first := self._on_first_copy.get(path.journey.name):
            attempt = partial(attempt, expected=first.settler.baseline)
        try:
            return attempt()
        except NotAcknowledgedError as error:
            if not diagnosis.find_another_approach():
                raise
            approach = writer.session.browser.approach
            self.platform.note(f"journey {path.journey.name} was sent {approach}; at first, {error.what}")
        return attempt()

    def _why_left_out(self, path: JourneyPath) -> Refusal | None:
        """Why it is not even tried, and what would change that."""
        platform = self.platform
        if self.consent:
            reach = Reach(read_surroundings(platform.cluster.api, platform.inventory, self.consent))
            if refusal := refusal_of(reach.destinations(path), self.consent):
                return refusal
        if stand_ins := self._stand_ins_among(path.entries):
            return Refusal(f"a stand-in runs for {stand_ins}", _FOR_A_STAND_IN)
        if absent := path.entries - {workload.id for workload in platform.running()}:
            return Refusal(f"{listed(workload.name for workload in absent)} is not running")
        return None

    def _stand_ins_among(self, workload_ids: Collection[ObjectId]) -> str:
        workloads = (workload for workload in self.platform.workloads if workload.id in workload_ids)
        return listed(workload.name for workload in workloads if not self.platform.runs_own_program(workload))

    def _reached_by(self, turn: Disturbance) -> list[WorkingJourney]:
        return [running for running in self._running if running.is_reached_by(turn)]

    @contextmanager
    def during(self, turn: Disturbance) -> Iterator[None]:
        with ExitStack() as stack:
            for running in self._reached_by(turn):
                running.acknowledged_before = len(running.writer.acknowledged)
                stack.enter_context(running.writer.writing(turn.recorder))
                workers = (workload for workload in self.platform.workloads if workload.id in running.path.workers)
                pod_count = sum(worker.replicas for worker in workers)
                if pod_count or running.settler.baseline.latency_s > _PROMPT_ARRIVAL_S:
                    stack.enter_context(BacklogBuilder(running.writer, running.settler.baseline).limiting(pod_count))
            yield

    @contextmanager
    def paused(self) -> Iterator[None]:
        for running in self._running:
            running.writer.is_paused = True
        try:
            yield
        finally:
            for running in self._running:
                running.writer.is_paused = False

    def before_fault(self, turn: Disturbance) -> None:
        clock, reached = turn.recorder.clock, self._reached_by(turn)

        def have_written() -> bool:
            return all(len(running.writer.acknowledged) > running.acknowledged_before for running in reached)

        for running in reached:
            running.writer.renew_full_rate()
        poll(have_written, clock, deadline_s=_BASELINE_TIMEOUT_S)
        for running in reached:
            running.has_stopped = len(running.writer.acknowledged) == running.acknowledged_before
        self._in_parallel(partial(self._keep_workers_busy, turn), reached)

    def _keep_workers_busy(self, turn: Disturbance, running: WorkingJourney) -> None:
        running.idleness, running.backlog_count_failure = None, ""
        workers = [workload for workload in turn.targets if workload.id in running.path.workers]
        if not workers or turn.facts.aims_at_a_write:
            return
        pod_count = max(len(self.platform.view.ready_pods(worker)) for worker in workers)
        may_stop_writes = any(workload.id in running.path.workloads - running.path.workers for workload in turn.targets)
        builder = BacklogBuilder(running.writer, running.settler.baseline)
        has_backlog = builder.build(pod_count)
        if has_backlog and may_stop_writes:
            has_backlog = builder.deepen()
        if builder.count_failure:
            running.idleness, running.backlog_count_failure = Idleness.BACKLOG_NOT_COUNTED, builder.count_failure
        elif not has_backlog:
            running.idleness = Idleness.NO_BACKLOG
        elif turn.facts.kills_process and not self.platform.cluster.capabilities.controls_nodes:
            running.idleness = Idleness.KILLED_FROM_ITS_POD

    def after_fault(self, turn: Disturbance, down: Collection[ObjectId]) -> None:
        if reached := self._reached_by(turn):
            self.platform.say(f"{turn.recorder.part}: counting the journeys' writes")
            self._in_parallel(partial(self._count, turn, down), reached)

    def why_unsteady(self) -> str:
        for running in self._running:
            if running.has_stopped and not running.writer.session.is_rate_limited:
                return f"journey {running.path.journey.name} had stopped"
        return ""

    def after_restoration(self, recorder: Recorder) -> None:
        for running in self._running:
            self.platform.say(f"trying journey {running.path.journey.name} again")
            running.has_stopped = False
            running.unanswered.forget()
            running.settler.begin_anew(recorder)

    def move_to(self, new_version: Deployed) -> None:
        """After an upgrade or a rollback, the journeys use that version's Services, and follow its data."""
        self.platform = new_version
        for running in self._running:
            path = next(paths_of([running.path.journey], new_version.inventory), running.path)
            running.site.move_to(new_version, path)
            if isinstance(counter := running.settler.baseline.counter, StoreCounter):
                counter.follow_migration(running.settler.arrived)

    def _count(self, turn: Disturbance, down: Collection[ObjectId], running: WorkingJourney) -> None:
        settler = running.settler
        hit = sorted(str(workload.id) for workload in turn.targets)
        target = journey_target(running.path.journey.name)
        count = JourneyCounted(target=target, outcome=Outcome.INDETERMINATE, hit=tuple(hit), when=turn.facts.when)
        if unrecovered := running.path.workloads.intersection(down):
            settler.forget()
            message = f"{listed(workload.name for workload in unrecovered)} did not recover"
            turn.recorder.record(replace(count, message=message))
            return
        try:
            count = replace(count, refusal=running.resumption.why_refused(turn))
            running.has_stopped = bool(count.refusal)
            on_wait = partial(self._say_remaining, turn, running)
            settled = settler.count(turn.recorder, on_wait, loss_wait=running.loss_wait_after(turn))
            running.has_stopped = not settled.is_flowing or bool(count.refusal)
        except SimError as error:
            self.platform.cluster.raise_if_stopped()
            settler.forget()
            message = "; ".join(filter(None, (error.what, error.next_step)))
            read_fails = isinstance(error, ReadFailedError)
            turn.recorder.record(replace(count, outcome=Outcome.FAILED, message=message, read_fails=read_fails))
            return
        turn.recorder.record(
            replace(
                count,
                outcome=Outcome.OK,
                tallies=tuple(settled.tallies),
                unfinished=tuple(settled.unfinished),
                is_flowing=settled.is_flowing,
                waited_s=settled.waited_s,
                due_s=settled.due_s,
                idleness=running.idleness,
                message=running.backlog_count_failure,
            )
        )
        running.unanswered.look(turn.recorder)
        with suppress(SimError):
            settler.settle_if_due(turn.recorder)

    def _say_remaining(self, turn: Disturbance, running: WorkingJourney, remaining: int) -> None:
        writes = counted(remaining, "write")
        self.platform.say(f"{turn.recorder.part}: waiting for {writes} of journey {running.path.journey.name}")

    def _in_parallel(self, work: Callable[[_T], _R], items: Sequence[_T]) -> list[_R]:
        with ThreadPoolExecutor(max(1, len(items)), thread_name_prefix="journey") as pool:
            try:
                return list(pool.map(work, items))
            except BaseException:
                self._interrupted.set()
                raise


@contextmanager
def tried_journeys(
    platform: Deployed, recorder: Recorder, journeys: Sequence[Journey], consent: Consent | None
) -> Iterator[Journeys]:
    """Yields the observer of those journeys that work before any fault."""
    with ExitStack() as resources:
        observer = Journeys(platform, resources, consent)
        observer.try_all(journeys, recorder)
        yield observer


def _with_path(tried: JourneyTried, path: JourneyPath) -> JourneyTried:
    return replace(
        tried,
        entries=tuple(sorted(map(str, path.entries))),
        workers=tuple(sorted(map(str, path.workers))),
        path=tuple(sorted(map(str, path.workloads))),
        allows_repeats=path.journey.allows_repeats,
    )


def _caches(platform: Deployed) -> set[str]:
    return {str(server.workload.id) for server in platform.real_servers() if server.durability.is_cache}
