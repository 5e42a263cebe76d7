"""The further copies of step 5: each starts on a cluster of its own, takes turns, and is removed."""

from __future__ import annotations

import math
import threading
from collections.abc import Collection, Iterable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field, replace
from typing import cast

from sim.cluster.own_cluster import OwnCluster
from sim.errors import RigError, SimError
from sim.result import Result, Step
from sim.support.wording import listed
from sim.verify.cluster.deployed import Deployed
from sim.verify.context import Hooks, RunState, SideWork, Verification
from sim.verify.deployment.deploy import deployed
from sim.verify.deployment.image_supply import images_under_way
from sim.verify.deployment.operators.preparation import operators_under_way
from sim.verify.drills.copy_count import CoreWatch, copies_that_fit, copies_with_work
from sim.verify.drills.ledgers import keeping_ledgers
from sim.verify.drills.schedule import Schedule, ScheduledTurn, longest_group_s
from sim.verify.drills.side_by_side import TrackProgress, run_side_by_side
from sim.verify.drills.track import Trust
from sim.verify.events import operations as ops
from sim.verify.events.copies import FIRST_COPY
from sim.verify.events.event import TrackId
from sim.verify.events.start import Start
from sim.verify.observers.http.http_requests import first_answers, usable_routes
from sim.verify.observers.journeys.observer import Journeys
from sim.verify.observers.last_look import record_symptoms_until, take_last_look
from sim.verify.report.time_spent import RunPhase
from sim.verify.scope import Scope
from sim.verify.steps.account import given_up_in
from sim.verify.steps.drill_site import DrillSite, still_running, survey_for_drills
from sim.verify.steps.interim import judged_so_far
from sim.verify.steps.results import results_of

_POLL_S = 0.1
_SIDE_WORK = -1
"""Its number among the further copies."""


def count_copies(context: Verification, turns: Sequence[ScheduledTurn]) -> int:
    """Returns how many copies may share the drills, the first among them."""
    with_work = len(turns) if context.options.jobs else _copies_with_work(context.once(deployed), turns)
    return max(1, min(with_work, most_clusters(context) - context.state.clusters_beside)) if with_work > 1 else 1


def most_clusters(context: Verification) -> int:
    """Returns how many the user has asked for, or else fit into the machine's memory, disk and limits."""
    options, cluster = context.options, context.once(deployed).cluster
    if not isinstance(cluster, OwnCluster) or options.reuse:
        return 1
    if options.jobs or options.complete:
        return options.jobs or 1
    try:
        return copies_that_fit(cluster.footprint())
    except RigError:  # what cannot be measured may fill the machine
        return 1


def _copies_with_work(platform: Deployed, turns: Iterable[ScheduledTurn]) -> int:
    return copies_with_work(longest_group_s(turns), start_s=platform.started_s - platform.recorder.origin_s)


@contextmanager
def further_copies(context: Verification, most: int, progress: TrackProgress) -> Iterator[Copies]:
    """With ``--jobs`` all but the first start at once, in the background. None is left after the block."""
    copies = Copies(context, progress, most)
    progress.schedule.has_copies = most > 1
    progress.schedule.may_get_copies = most > 1 and not context.options.jobs
    try:
        copies.start(most - 1 if context.options.jobs else 0)
        yield copies
    finally:
        copies.cancel_all()
        if copies.schedule.further_copies:
            context.say("removing the other copies")
        copies.await_removal()


@dataclass(slots=True)
class Copies:
    """They begin to drill once ``first_site`` is set, and only if they can do all that it can."""

    context: Verification
    progress: TrackProgress
    most: int
    first_site: Future[DrillSite] = field(default_factory=Future)
    _copies: list[_Copy] = field(default_factory=list)
    _threads: list[threading.Thread] = field(default_factory=list)
    _side_work: SideWork | None = None
    _cores: CoreWatch = field(default_factory=CoreWatch)

    @property
    def schedule(self) -> Schedule:
        return self.progress.schedule

    def start(self, count: int) -> None:
        for _ in range(count):
            state = _state_of_copy(self.context.state, FIRST_COPY + len(self._copies) + 1)
            copy = _Copy(self.context, state, self.progress, self.first_site)
            self._copies.append(copy)
            self.schedule.further_copies.add(state.copy)
            # After a second Ctrl-C sim does not wait for it, and the cluster's watchdog removes what is left.
            thread = threading.Thread(target=copy.live, name=f"copy {state.copy}", daemon=True)
            thread.start()
            self._threads.append(thread)

    def start_side_work(self) -> None:
        """It counts as a copy: what it may have disturbed is measured again once it is gone."""
        context, schedule = self.context, self.schedule
        if most_clusters(context) <= 1 or (work := context.hooks.beside_drills()) is None:
            return

        def run() -> None:
            try:
                work.run()
            finally:
                schedule.further_copies.discard(_SIDE_WORK)

        self._side_work = work
        schedule.has_copies = True
        schedule.further_copies.add(_SIDE_WORK)
        self._threads.append(threading.Thread(target=run, name="beside the drills", daemon=True))
        self._threads[-1].start()

    def await_side_work(self) -> None:
        if _SIDE_WORK in self.schedule.further_copies:
            self.context.say("waiting for the old version's cluster")
            self._cancel_copies()
            self.await_removal()

    def add_where_there_is_room(self) -> None:
        """Is called again and again while the drills run. A copy that was given up is not replaced."""
        schedule, platform = self.schedule, self.context.once(deployed)
        if not schedule.may_get_copies:
            return
        wanted = min(self.most, _copies_with_work(platform, schedule.waiting())) - len(self._copies) - 1
        living = [copy for copy in self._copies if copy.state.copy in schedule.further_copies]
        if wanted <= 0 or (load := platform.cluster.host()) is None:
            schedule.may_get_copies = False
        elif _SIDE_WORK not in schedule.further_copies and all(copy.has_begun_drills for copy in living):
            self.start(min(wanted, self._cores.room(load, platform.recorder.clock.now_s(), len(living) + 1)))
        else:
            self._cores.begin_anew()

    def await_removal(self) -> None:
        for thread in self._threads:
            thread.join()

    def cancel_latecomers(self) -> None:
        """Gives up those that are still starting when no turn is left."""
        if not self.schedule.waiting():
            for copy in self._copies:
                if not copy.has_begun_drills:
                    copy.cancel()

    def cancel_all(self) -> None:
        self._cancel_copies()
        if self._side_work and _SIDE_WORK in self.schedule.further_copies:
            self._side_work.cancel()

    def _cancel_copies(self) -> None:
        self.schedule.may_get_copies = False
        for copy in self._copies:
            copy.cancel()


def _state_of_copy(first: RunState, number: int) -> RunState:
    """It shares the first one's images and what sim has supplied. Its notes would only repeat that one's."""
    return RunState(
        copy=number,
        yields_cpu=True,
        histories=first.histories,
        origin_s=first.origin_s,
        deployed_inventories=first.deployed_inventories,
        supplies=first.supplies,
        stopwatch=first.stopwatch.for_copy(number),
        opened={opener: first.opened[opener] for opener in (images_under_way, operators_under_way)},
    )


@dataclass(slots=True)
class _Copy:
    first: Verification
    state: RunState
    progress: TrackProgress
    first_site: Future[DrillSite]
    has_begun_drills: bool = False
    _is_cancelled: bool = False
    _trust: Trust = field(default_factory=Trust)

    def cancel(self) -> None:
        if not self._is_cancelled:
            self._is_cancelled = True
            self._trust.end_at(0.0)  # a track that has no thread yet takes no turn
            self.state.clock.interrupt_other_threads()

    def live(self) -> None:
        """Is its thread. An error becomes a note: the other copies take its turns."""
        state = self.state
        try:
            for error in results_of(Step.SURVIVES, self._context(), self._work):
                if not self._is_cancelled:
                    why = " ".join((error.message, *error.evidence))
                    self.first.note(f"copy {state.copy} was given up, and the others took its drills: {why}")
        finally:
            try:
                state.stopwatch.begin(RunPhase.CLEANUP, "the cluster")
                state.resources.close()
            except SimError as error:
                self.first.note(f"not everything was removed: {error.what} Try: sim sweep")
            finally:
                state.stopwatch.stop()
                self.progress.schedule.further_copies.discard(state.copy)

    def _context(self) -> Verification:
        """What has not started on the first copy is left out: step 3 has reported it."""
        platform = self.first.once(deployed)
        starts = Start.all_in(platform.recorder.observations(ops.STARTS))
        failed = {start.target for start in starts if not start.is_ok}
        started = frozenset(workload_id for workload_id in platform.provided if str(workload_id) not in failed)
        return replace(
            self.first,
            options=self.first.options.copy_for_another_side(),
            scope=Scope(needs_cluster=True, started=started),
            hooks=Hooks(on_progress=self._say),
            state=self.state,
        )

    def _say(self, text: str) -> None:
        self.progress.note_line(TrackId(self.state.copy, 0), self.state.stopwatch, text)
        if self._is_cancelled and not self.state.is_deployed:
            raise SystemExit  # a cluster's start does not wait on this copy's clock

    def _work(self, context: Verification) -> Iterable[Result]:
        platform = context.once(deployed)
        for start in Start.all_in(platform.recorder.observations(ops.STARTS)):
            if start.cause:
                raise RigError(
                    f"{start.target} did not start there ({start.cause.reason}).", evidence=start.cause.message
                )
        cluster = cast("OwnCluster", platform.cluster)
        cluster.stop_yielding_cpu()
        while not self.first_site.done() or self._is_cancelled:  # it is cancelled if the first copy fails
            self.state.clock.sleep_s(_POLL_S)
        with ExitStack() as resources:
            try:
                site = _site_like(self.first_site.result(), platform, resources)
            except RigError:  # a crash counts, also if only this copy has seen it
                cluster.require_intact()
                record_symptoms_until(platform, platform.recorder.of(ops.SYMPTOMS), platform.recorder.elapsed_s())
                raise
            self.has_begun_drills = True
            self._trust.require_intact = cluster.require_intact
            self._drill(replace(site, trust=self._trust))
        return ()

    def _drill(self, site: DrillSite) -> None:
        """Runs its tracks, and records its symptoms as far as it can be trusted."""
        platform = site.platform
        recorder = platform.recorder.of(ops.SYMPTOMS)
        try:
            platform.stopwatch.stop()
            run_side_by_side(site.tracks(self.progress), meanwhile=lambda: None, interrupt=self.cancel)
        except Exception:
            with suppress(SimError):
                record_symptoms_until(platform, recorder, min(site.trust.until_s, recorder.elapsed_s()))
            raise
        if math.isfinite(site.trust.until_s):
            record_symptoms_until(platform, recorder, site.trust.until_s)
            return
        platform.stopwatch.begin(RunPhase.CHECKING, "symptoms")
        results = list(judged_so_far(Step.SURVIVES, self.first, self.progress.settled_until_s()))
        take_last_look(platform, recorder, site.routes, Step.SURVIVES, given_up=given_up_in(platform, results))


def _site_like(first: DrillSite, platform: Deployed, resources: ExitStack) -> DrillSite:
    """Prepares the copy for the drills. Raises RigError if it would show less than the first."""
    platform.stopwatch.begin(RunPhase.CHECKING, "its journeys and servers")
    recorder = platform.recorder.of(ops.SURVIVES)
    running = still_running(platform)
    absent = {workload.id for workload in first.running} - {workload.id for workload in running}
    _require_none([workload_id.name for workload_id in absent], "did not run")

    journeys = Journeys(platform, resources, consent=None)
    _require_none([f"Journey {name}" for name in journeys.try_like(first.journeys, recorder)], "did not work")

    platform.seen_calls.update(first.platform.seen_calls)
    survey = survey_for_drills(platform, None, running, journeys.paths)
    written = [workload for workload in running if workload.id in first.ledgers.usable]
    servers = list(filter(None, map(survey.server_of, written)))
    ledgers = resources.enter_context(keeping_ledgers(platform, None, servers))
    ledgers.try_all(recorder, servers)
    _require_none([workload.name for workload in written if workload.id not in ledgers.usable], "took no test write")

    answering = usable_routes(platform, recorder, first_answers(platform, first.routes.all))
    _require_none([f"GET {route.path}" for route in first.routes.all if route not in answering.all], "failed")
    return replace(first, platform=platform, running=running, survey=survey, journeys=journeys, ledgers=ledgers)


def _require_none(names: Collection[str], what: str) -> None:
    if names:
        raise RigError(f"{listed(sorted(names))} {what} there.")
