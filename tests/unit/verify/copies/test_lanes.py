"""What a copy leaves open, breaks off or cannot go on with is done by the first copy, alone."""

from __future__ import annotations

import math
from contextlib import nullcontext
from dataclasses import replace
from unittest.mock import MagicMock, Mock

import pytest

from sim.cluster.resources import PODS
from sim.errors import RigError
from sim.result import Step
from sim.verify.checks.judge import VerifyEvidence, judge_step
from sim.verify.checks.unconfirmed import unconfirmed_turns
from sim.verify.drills.drill import DrillTarget
from sim.verify.drills.faults import drain, hang, rollout
from sim.verify.drills.runner import DrillRunner, UnsteadyError
from sim.verify.drills.schedule import Schedule, ScheduledTurn
from sim.verify.drills.survey import Survey
from sim.verify.drills.track import Track
from sim.verify.events import operations as ops
from sim.verify.events.event import TrackId
from sim.verify.observers.attempts import DrillAttempts
from sim.verify.options import LiveOptions
from tests.unit.samples.verifications.verify_cluster_sample import Sample, pod_of
from tests.unit.verify.checks.survives.clients_helpers import SHOP, WEB, pod, request, turn

WELL = ()
TIMES_OUT = (request(12, "timeout", latency_s=5),)
IS_CUT = (request(9.8, "cut"),)
QUIET = 0.0
BUSY = 0.5


class _Runner(DrillRunner):
    """Each attempt writes the next history of ``script``, and then calls ``then``."""

    script = ()
    then = None
    unsteady = ()

    def drill(self, _drill, _targets, part):
        requests, lost_share = self.script.pop(0)
        recorder = self.platform.recorder
        began_s = recorder.clock.now_s()
        *during, end = turn(pod("ending", 10, pre_stop=True), *requests)
        times = {"began_s": began_s, "fault_s": began_s + 5, "contention": [[began_s, began_s + 30, lost_share]]}
        for line in (*during, replace(end, detail={**end.detail, **times})):
            detail = {**line.detail, "copy": recorder.copy}
            recorder.history.append(replace(line, scenario=part, t_s=line.t_s + began_s, detail=detail))
        recorder.clock.sleep_s(31)
        if self.unsteady:
            raise UnsteadyError(self.unsteady.pop())
        if self.then:
            self.then()


class _TwoCopies:
    """They have the same times, as if they ran at once."""

    def __init__(self, *, second, first=(), turns=1):
        self.schedule = Schedule(has_copies=True)
        self.clusters = {copy: Sample(shared=False) for copy in (1, 2)}
        self.first = self._track(1, first)
        self.second = self._track(2, second)
        targets = [DrillTarget(self.first.runner.running[0], ())]
        self.schedule.add(ScheduledTurn(rollout.DRILL, targets, 0, number + 1) for number in range(turns))

    def _track(self, copy, script):
        platform = self.clusters[copy].run(WEB)
        platform.recorder = replace(platform.recorder, copy=copy)
        runner = _Runner(
            platform=platform,
            survey=Survey(platform.view, platform.inventory, (), (), None),
            ledgers=Mock(),
            journeys=Mock(working=(), has_pending_writes=False),
            clients=MagicMock(why_unsteady=Mock(return_value="")),
            running=platform.workloads,
            restarts=Mock(),
            options=LiveOptions(),
        )
        runner.script = list(script)
        return Track(
            runner=runner,
            schedule=self.schedule,
            attempts=DrillAttempts(platform, list),
            unconfirmed=lambda: unconfirmed_turns(self._evidence(), 0),
            after_turn=lambda: None,
        )

    def _evidence(self):
        history = [*self.first.runner.platform.recorder.history, *self.second.runner.platform.recorder.history]
        return VerifyEvidence.from_history(history, SHOP, None)

    def statuses(self, rule="requests-dropped"):
        results = judge_step(Step.SURVIVES, [Step.SURVIVES], self._evidence(), finished=False)
        return [result.status for result in results if result.rule.name == rule]


@pytest.mark.parametrize(
    ("beside_others", "alone", "status"),
    [
        pytest.param(WELL, [], "PASS", id="nothing fails"),
        pytest.param(IS_CUT, [], "FAIL", id="it rests on no time"),
        pytest.param(TIMES_OUT, [(WELL, QUIET)], "PASS", id="the other copy caused it"),
        pytest.param(TIMES_OUT, [(TIMES_OUT, QUIET)], "FAIL", id="it is confirmed"),
        pytest.param(TIMES_OUT, [(TIMES_OUT, BUSY)] * 2, "UNKNOWN", id="the machine stays busy"),
    ],
)
def test_what_rests_on_a_time_is_measured_again_alone(beside_others, alone, status):
    copies = _TwoCopies(second=[(beside_others, BUSY)], first=alone)

    copies.second.work()
    copies.first.work()

    assert copies.statuses() == [status]
    assert not copies.first.runner.script
    assert len(copies.clusters[1].notes) == len(alone)


def test_a_result_that_stays_open_does_not_have_every_turn_repeated():
    copies = _TwoCopies(second=[(TIMES_OUT, BUSY)] * 3, first=[(TIMES_OUT, BUSY)] * 6, turns=3)

    copies.second.work()
    copies.first.work()

    assert len(copies.clusters[1].notes) == 2


def test_the_repetition_waits_until_the_other_copies_are_gone():
    copies = _TwoCopies(second=[], first=[(TIMES_OUT, BUSY), (WELL, QUIET)])
    copies.schedule.further_copies.add(2)
    clock = copies.clusters[1].time
    clock.then = lambda: clock.now_s() > 100 and copies.schedule.further_copies.clear()

    copies.first.work()

    ends = [seen.detail["began_s"] for seen in copies.first.runner.platform.recorder.history if seen.op == ops.TURN]
    assert ends == pytest.approx([1, 100], abs=0.2)


def test_a_copy_whose_node_has_died_gives_its_turn_back_and_blames_nobody():
    copies = _TwoCopies(second=[(IS_CUT, QUIET)], first=[(WELL, QUIET)])
    copies.second.trust.require_intact = Mock(side_effect=RigError("node-1 has stopped."))

    with pytest.raises(RigError):
        copies.second.work()
    copies.first.work()

    assert copies.statuses() == ["PASS"]
    assert copies.second.trust.until_s == 1


def test_no_copy_drills_a_workload_again_that_has_stayed_down_on_one():
    copies = _TwoCopies(second=[(WELL, QUIET)], turns=3)
    copies.second.runner.then = lambda: copies.clusters[2].put(PODS, pod_of(WEB, 0, conditions=[]))

    copies.second.work()
    assert len(copies.schedule.waiting()) == 2
    copies.first.work()

    assert copies.statuses("does-not-recover").count("FAIL") == 1
    assert len(copies.schedule.turns) == 1
    assert math.isinf(copies.second.trust.until_s)


def test_a_track_takes_the_next_turn_of_its_group_and_leaves_a_drain_to_the_first_copy():
    (web,) = Sample().run(WEB).workloads
    draining = ScheduledTurn(drain.DRILL, [DrillTarget(web, (), node="node-1")], 1, 1)
    rollouts = [ScheduledTurn(rollout.DRILL, [DrillTarget(web, ())], group, 2) for group in (2, 1)]
    schedule = Schedule(turns=[draining, *rollouts])

    taken = [schedule.take(TrackId(copy, 1)) for copy in (2, 2, 1, 1)]

    assert taken == [rollouts[1], None, draining, None]


def test_a_further_copy_takes_a_turn_that_waits_while_another_restarts_pods():
    drills = (rollout, rollout, rollout, hang, hang)
    schedule = Schedule(turns=[ScheduledTurn(drill.DRILL, [], 0, number) for number, drill in enumerate(drills, 1)])

    taken = [schedule.take(TrackId(copy, 0)) for copy in (2, 1, 3)]
    schedule.done += taken

    assert [turn.number for turn in (*taken, schedule.take(TrackId(2, 0)))] == [1, 2, 4, 3]


def test_a_workload_that_has_stayed_down_keeps_the_turns_that_are_planned_before_that():
    copies = _TwoCopies(second=[(WELL, QUIET)], first=[(IS_CUT, QUIET)], turns=3)
    copies.second.runner.then = lambda: copies.clusters[2].put(PODS, pod_of(WEB, 0, conditions=[]))
    earliest = copies.schedule.take(TrackId(3, 0))

    copies.second.work()
    copies.schedule.give_back(earliest)
    copies.first.work()

    assert [turn.number for turn in copies.schedule.done] == [2, 1]


def _restorable(copies, track, copy, failure=None):
    """Returns the restoration, which brings the pod back and fixes what the observers have seen."""

    def reinstall():
        if failure:
            raise failure
        copies.clusters[copy].put(PODS, pod_of(WEB, 0))
        track.runner.clients.why_unsteady.return_value = ""

    track.runner.ledgers = MagicMock()
    track.runner.clients.restoring = nullcontext
    track.runner.restoration = Mock(platform=track.runner.platform, reinstall=Mock(side_effect=reinstall))
    return track.runner.restoration


@pytest.mark.parametrize("has_copies", [True, False])
@pytest.mark.parametrize(("damage", "restorations"), [("journey order had stopped", 2), ("", 0)])
def test_a_damaged_copy_is_restored_before_its_next_drill_and_not_after_its_last(has_copies, damage, restorations):
    script = [(WELL, QUIET)] * 3
    copies = _TwoCopies(second=script, first=script, turns=3)
    copies.schedule.has_copies = has_copies
    track, copy = (copies.second, 2) if has_copies else (copies.first, 1)
    restoration = _restorable(copies, track, copy)
    track.runner.then = lambda: setattr(track.runner.clients.why_unsteady, "return_value", damage)

    track.work()

    assert (restoration.reinstall.call_count, len(copies.schedule.done)) == (restorations, 3)


def test_the_load_gets_a_whole_copy():
    copies = _TwoCopies(second=[], first=[(WELL, QUIET)])
    copies.first.is_needed_afterwards = True
    restoration = _restorable(copies, copies.first, 1)
    copies.first.runner.then = lambda: copies.clusters[1].put(PODS, pod_of(WEB, 0, conditions=[]))

    copies.first.work()

    restoration.reinstall.assert_called_once()
    assert copies.statuses("does-not-recover").count("FAIL") == 1


@pytest.mark.parametrize("copy", [1, 2])
def test_an_attempt_without_a_steady_state_counts_for_nothing_and_is_repeated(copy):
    script = [(IS_CUT, QUIET), (WELL, QUIET)]
    copies = _TwoCopies(second=script, first=script)
    track = copies.first if copy == 1 else copies.second
    restoration = _restorable(copies, track, copy)
    restoration.reinstall.side_effect = lambda: track.runner.platform.recorder.clock.sleep_s(20)
    track.runner.unsteady = ["web did not answer steadily before the fault"]

    track.work()

    restoration.reinstall.assert_called_once()
    assert copies.statuses() == ["PASS"]


def test_a_further_copy_that_cannot_be_restored_leaves_its_turns_to_the_first():
    copies = _TwoCopies(second=[(WELL, QUIET)], first=[(WELL, QUIET)], turns=2)
    _restorable(copies, copies.second, 2, failure=RigError("web did not start again."))
    copies.second.runner.then = lambda: setattr(copies.second.runner.clients.why_unsteady, "return_value", "it stopped")

    with pytest.raises(RigError):
        copies.second.work()
    copies.first.work()

    assert len(copies.schedule.done) == 2
