"""Takes the turns of one drill group on one copy. The first copy ends alone, and confirms what was left open."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial

from sim.errors import SimError
from sim.manifests.discover.model import Workload
from sim.support.contention import MOST_ATTEMPTS
from sim.support.object_id import ObjectId
from sim.support.wording import Milestone, some
from sim.verify.checks.contention import shortage_behind
from sim.verify.checks.unconfirmed import Unconfirmed
from sim.verify.cluster.recorder import Recorder
from sim.verify.drills.drill import DrillTarget
from sim.verify.drills.runner import DrillRunner, UnsteadyError
from sim.verify.drills.schedule import Losses, Schedule, ScheduledTurn
from sim.verify.events.copies import FIRST_COPY
from sim.verify.events.drills import DroppedOut, Healing
from sim.verify.events.event import track_of
from sim.verify.observers.attempts import DrillAttempts
from sim.verify.report.time_spent import RunPhase

_NAMED_TARGETS = 3
_POLL_S = 0.1
_BEFORE_NEXT = "before the next drill"


@dataclass(slots=True)
class Trust:
    """Up to which time of its history a copy shows what the workloads do, and not what has gone wrong with it."""

    require_intact: Callable[[], None] = lambda: None
    until_s: float = math.inf

    def end_at(self, at_s: float) -> None:
        self.until_s = min(self.until_s, at_s)


@dataclass(slots=True, kw_only=True)
class Track:
    """Takes the turns of one drill group on one copy. ``unconfirmed`` judges the group's turns on all copies."""

    runner: DrillRunner
    schedule: Schedule
    attempts: DrillAttempts
    unconfirmed: Callable[[], Iterable[Unconfirmed]]
    after_turn: Callable[[], None]
    is_needed_afterwards: bool = False
    """Whether a later step uses the first copy."""
    trust: Trust = field(default_factory=Trust)
    _late: list[Workload] = field(default_factory=list)
    """Those that have not recovered, perhaps only because of the other copies."""

    @property
    def _recorder(self) -> Recorder:
        return self.runner.platform.recorder

    def work(self) -> None:
        """Returns when no turn is left for it. After an error, its turn is on the schedule again."""
        if self._recorder.copy != FIRST_COPY:
            self._help()
            self.runner.settle_writes()
            return
        if self.schedule.has_copies:
            try:
                self._lead()
            finally:  # the other groups would wait for copies that this one's turns seem to call for
                self.schedule.may_get_copies = False
            self.runner.settle_writes()
            self.runner.running += self._late
            self._confirm()
        self._work_alone()

    def _help(self) -> None:
        """A copy that stays damaged leaves the other turns to those that are whole."""
        runner, workloads = self.runner, len(self.runner.running)
        while math.isinf(self.trust.until_s) and self._has_turns():
            self._repair()
            is_whole = len(runner.running) == workloads and not runner.clients.why_unsteady()
            if not (is_whole or runner.restoration) or (turn := self._take()) is None:
                return
            self._run_beside_others(turn)

    def _lead(self) -> None:
        """Takes turns until the further copies are gone. The wait needs no deadline: each of theirs has one."""
        platform, schedule = self.runner.platform, self.schedule
        while schedule.further_copies or (schedule.may_get_copies and not self._late):
            if not self._late and self._has_turns():
                self._repair()
            if not self._late and (turn := self._take()):
                self._run_beside_others(turn)
            else:
                self.runner.settle_writes()
                platform.stopwatch.begin(RunPhase.QUEUED, "the other copies")
                self._recorder.clock.sleep_s(_POLL_S)

    def _take(self) -> ScheduledTurn | None:
        """While writes may still arrive, a fault that destroys nothing fills the time."""
        return self.schedule.take(self._recorder.track, has_a_gap=self.runner.journeys.has_pending_writes)

    def _has_turns(self) -> bool:
        return any(turn.may_run_in(self._recorder.track) for turn in self.schedule.waiting())

    def _repair(self, why: str = "") -> None:
        """Restores a damaged copy. If that fails, a further one is given up, and the first goes on as it is."""
        if not (why := why or self.runner.damage()):
            return
        began_s = self._recorder.elapsed_s()
        try:
            self.runner.restore(why)
        except SimError as error:
            if self._recorder.copy != FIRST_COPY:
                self.trust.end_at(began_s)
                raise
            platform = self.runner.platform
            platform.cluster.raise_if_stopped()
            platform.note(f"the workloads were installed anew in vain, since {why}: {error.what}")
            self.runner.running = list(filter(platform.view.is_complete, self.runner.running))
        else:
            self.runner.platform.note(f"the workloads were installed anew, since {why}")

    def _drill(self, turn: ScheduledTurn, targets: Sequence[DrillTarget], part: str) -> None:
        """Without a steady state, it restores the copy and begins again."""
        began_s = self._recorder.clock.now_s()
        try:
            self.runner.drill(turn.drill, targets, part)
        except UnsteadyError as error:
            self.attempts.record_broken_off(turn.drill.name, turn.number, part, began_s)
            self._repair(error.what)
            self.runner.drill(turn.drill, self.runner.running_targets(targets), part)

    def _announce(self, turn: ScheduledTurn, targets: Sequence[DrillTarget]) -> None:
        names = some([target.workload.name for target in targets], _NAMED_TARGETS)
        count = f"{self.schedule.number_of(turn)} of {len(self.schedule.turns)}"
        self.runner.platform.say(Milestone(f"drill {count}, {turn.drill.name}: {names}"))

    def _run_beside_others(self, turn: ScheduledTurn) -> None:
        """Makes one attempt: a second would meet the same contention."""
        running_before = list(self.runner.running)
        began_s = self._recorder.elapsed_s()
        try:
            with self.attempts.recorded(turn.drill.name, turn.number, 1) as part:
                targets = self._wanted_targets(turn)
                if targets:
                    self._announce(turn, targets)
                self._drill_and_settle(turn, targets, part)
        except BaseException:
            self.trust.end_at(began_s)
            self.schedule.give_back(turn)
            raise
        down = [workload for workload in running_before if workload not in self.runner.running]
        losses = Losses()
        if down and self._may_only_be_late(began_s):
            self._late = down
            self.trust.end_at(began_s)
        else:
            losses.dropped_out = self._dropped_out(turn, down)
        if turn.drill.facts.replaces_pod:
            losses.lost_with_its_pod.update(self.runner.lost_with_its_pod())
        self.schedule.losses[turn] = losses
        if targets or down:
            self._finish(turn)
        else:
            self.schedule.skip(turn)

    def _dropped_out(self, turn: ScheduledTurn, down: Iterable[Workload]) -> set[ObjectId]:
        """Those that no later turn waits for again. One that has only suffered with them is drilled once restored."""
        hit = {target.workload.id for target in turn.targets}
        return {workload.id for workload in down if workload.id in hit or not self.runner.restoration}

    def _drill_and_settle(self, turn: ScheduledTurn, targets: Sequence[DrillTarget], part: str) -> None:
        self._drill(turn, targets, part)
        self.runner.wait_until_ready(_BEFORE_NEXT)
        self.trust.require_intact()

    def _may_only_be_late(self, began_s: float) -> bool:
        track = self._recorder.track
        of_turn = [seen for seen in self._recorder.history if seen.t_s >= began_s and track_of(seen) == track]
        causes = [healing.cause for healing in Healing.all_in(of_turn) if healing.cause]
        causes += [dropout.cause for dropout in DroppedOut.all_in(of_turn)]
        return any(map(shortage_behind, causes))

    def _confirm(self) -> None:
        """Repeats one turn at a time, since that may decide the same result for the others."""
        platform = self.runner.platform
        turns = {turn.number: turn for turn in self.schedule.done if turn.drill_group == self._recorder.drill_group}
        while True:
            platform.stopwatch.begin(RunPhase.CHECKING, "the drills' results")
            doubt = _next_to_repeat([doubt for doubt in self.unconfirmed() if doubt.attempt.turn in turns])
            if doubt is None:
                return
            turn = turns[doubt.attempt.turn]
            self.runner.wait_until_ready(_BEFORE_NEXT)
            self._repair()
            if len(self.runner.running_targets(turn.targets)) < len(turn.targets):
                del turns[turn.number]
                continue
            targets = self.runner.running_targets(self.runner.worth_drilling(turn.drill, turn.targets))
            number = doubt.attempt.number + 1
            platform.note(
                f"{turn.drill.name} was repeated alone (attempt {number}), to decide {doubt.result.rule.name}"
            )
            self.runner.forget_failures_of(doubt.result.subject)
            with self.attempts.recorded(turn.drill.name, turn.number, number) as part:
                self._drill_and_settle(turn, targets, part)
            self.runner.settle_writes()
            self.after_turn()

    def _work_alone(self) -> None:
        """The history numbers the turns as they were planned. The progress counts those that run, so it has no gaps."""
        schedule = self.schedule
        while turn := self._take():
            targets = self._wanted_targets(turn, repairs=True)
            if not targets:
                schedule.skip(turn)
                continue
            self._announce(turn, targets)
            drill = partial(self._drill_alone, turn, targets)
            is_as_before = partial(self._has_targets, turn, len(targets))
            self.attempts.run_until_decided(turn.drill.name, turn.number, drill, is_as_before)
            self._finish(turn)
        self.runner.wait_until_ready("after the drills")
        self.runner.settle_writes()
        if self.is_needed_afterwards:
            self._repair()

    def _drill_alone(self, turn: ScheduledTurn, targets: Sequence[DrillTarget], part: str) -> None:
        self._drill(turn, targets, part)
        down = [target.workload for target in targets if target.workload not in self.runner.running]
        self.schedule.losses[turn] = Losses(dropped_out=self._dropped_out(turn, down))

    def _wanted_targets(self, turn: ScheduledTurn, *, repairs: bool = False) -> list[DrillTarget]:
        self.runner.wait_until_ready(_BEFORE_NEXT)
        losses = self.schedule.losses_before(turn)
        targets = [target for target in turn.targets if target.workload.id not in losses.dropped_out]
        targets = self.runner.worth_drilling(turn.drill, targets)
        if repairs and targets:
            self._repair()
        return self.runner.still_wanted(turn.drill, targets, lost_elsewhere=losses.lost_with_its_pod)

    def _has_targets(self, turn: ScheduledTurn, count: int) -> bool:
        return len(self._wanted_targets(turn, repairs=True)) == count

    def _finish(self, turn: ScheduledTurn) -> None:
        self.schedule.done.append(turn)
        self.after_turn()


def _next_to_repeat(doubts: Sequence[Unconfirmed]) -> Unconfirmed | None:
    """A result that stays open on one copy alone would stay open after its other turns, too."""
    given_up = {doubt.result.key for doubt in doubts if not _is_worth_repeating(doubt)}
    return next((doubt for doubt in doubts if doubt.result.key not in given_up), None)


def _is_worth_repeating(doubt: Unconfirmed) -> bool:
    """Whether to run that turn again.

    After an attempt alone, only contention from outside the run is a reason for another.
    """
    return doubt.attempt.number == 1 or (bool(doubt.result.shortage) and doubt.attempt.number < MOST_ATTEMPTS)
