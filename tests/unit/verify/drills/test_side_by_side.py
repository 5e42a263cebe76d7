"""Tracks run at the same time, share one progress line, and all hear of Ctrl-C."""

from __future__ import annotations

import threading

import pytest

from sim.clock import InterruptibleClock
from sim.errors import RigError
from sim.support.waiting import poll
from sim.verify.drills.faults import kill
from sim.verify.drills.schedule import Schedule, ScheduledTurn
from sim.verify.drills.side_by_side import TrackProgress, run_side_by_side
from sim.verify.events.event import TrackId
from sim.verify.report.time_spent import RunPhase
from sim.verify.stopwatch import Stopwatch

_DEADLINE_S = 60.0


@pytest.mark.parametrize(("phase_of_first", "shown"), [(RunPhase.QUEUED, "copy 2"), (RunPhase.CHECKING, "copy 1")])
def test_the_progress_line_follows_the_first_track_that_is_not_queued(phase_of_first, shown):
    lines = []
    progress = TrackProgress(Schedule(turns=[ScheduledTurn(kill.DRILL, (), 1, 1)]), lines.append, lambda _until_s: None)
    for copy, phase in ((2, RunPhase.FAULT), (1, phase_of_first)):
        stopwatch = Stopwatch().for_copy(copy).for_group("shop")
        stopwatch.begin(phase, "drain")
        progress.note_line(TrackId(copy, 1), stopwatch, "draining")

    progress.show()

    assert lines == [f"[0/1 drills] {shown}, shop: draining"]


def test_an_error_is_raised_once_the_other_tracks_have_finished():
    both = threading.Barrier(2, timeout=_DEADLINE_S)
    has_ticked = threading.Event()
    finished = []

    def failing():
        both.wait()
        raise RigError("The relay has failed.")

    def working():
        both.wait()
        finished.append(has_ticked.wait(_DEADLINE_S))

    with pytest.raises(RigError, match="relay"):
        run_side_by_side([failing, working], meanwhile=has_ticked.set, interrupt=pytest.fail)
    assert finished == [True]


def test_after_ctrl_c_each_track_stops_waiting_and_undoes_its_fault():
    clock = InterruptibleClock()
    steps = []

    def track():
        try:
            poll(lambda: False, clock, deadline_s=_DEADLINE_S)
            steps.append("waited to the end")
        finally:
            clock.sleep_s(0.01)
            steps.append("undone")

    def press_ctrl_c():
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        run_side_by_side([track, track], meanwhile=press_ctrl_c, interrupt=clock.interrupt_other_threads)
    assert steps == ["undone", "undone"]
