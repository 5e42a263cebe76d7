"""Runs tracks in threads of their own, and tells their progress and findings from the main thread."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass, field

from sim.support.wording import Milestone
from sim.verify.cluster.recorder import Recorder
from sim.verify.drills.schedule import Schedule
from sim.verify.events.copies import FIRST_COPY
from sim.verify.events.event import TrackId
from sim.verify.report.time_spent import RunPhase, track_name
from sim.verify.stopwatch import Stopwatch

_PROGRESS_INTERVAL_S = 0.25
_MAX_JUDGING_SHARE = 0.03
"""Of one core. Judging reads the whole history, and the tracks are measuring meanwhile."""


def run_side_by_side(
    tracks: Sequence[Callable[[], None]], *, meanwhile: Callable[[], None], interrupt: Callable[[], None]
) -> None:
    """An error ends only its own track, and is raised at the end. After Ctrl-C, each track undoes its fault."""
    with ThreadPoolExecutor(len(tracks), thread_name_prefix="track") as pool:
        try:
            runs = [pool.submit(track) for track in tracks]
            while wait(runs, _PROGRESS_INTERVAL_S).not_done:
                meanwhile()
        except BaseException:
            interrupt()
            raise
    for run in runs:
        run.result()


@dataclass(slots=True)
class TrackProgress:
    """Collects the progress of all tracks, and shows it from the main thread.

    ``tell`` reports the findings so far. It gets the time at which each track's latest turn has ended.
    """

    schedule: Schedule
    say: Callable[[str], None]
    tell: Callable[[Mapping[TrackId, float]], None]
    _lines: dict[TrackId, tuple[Stopwatch, str]] = field(default_factory=dict)
    _turn_ended_s: dict[TrackId, float] = field(default_factory=dict)
    _reported_turns: int = 0
    _next_report_s: float = -math.inf

    def note_line(self, track: TrackId, stopwatch: Stopwatch, text: str) -> None:
        if isinstance(text, Milestone):
            self.say(text)
        else:
            self._lines[track] = stopwatch, text

    def note_settled(self, recorder: Recorder) -> None:
        """Notes that the recorder's track is between two turns."""
        self._turn_ended_s[recorder.track] = recorder.elapsed_s()

    def settled_until_s(self) -> dict[TrackId, float]:
        return {TrackId(FIRST_COPY, 0): math.inf} | self._turn_ended_s

    def show(self) -> None:
        self._show_line()
        self._tell_news()

    def _show_line(self) -> None:
        """Shows the progress of the first track which is neither done nor queued: one line cannot follow them all."""
        lines = dict(self._lines)
        for track in sorted(lines):
            stopwatch, text = lines[track]
            if stopwatch.phase not in {None, RunPhase.QUEUED}:
                done = f"[{len(self.schedule.done)}/{len(self.schedule.turns)} drills]"
                self.say(f"{done} {track_name(stopwatch.copy, stopwatch.group)}: {text}")
                return

    def _tell_news(self) -> None:
        turns = len(self.schedule.done)
        if turns == self._reported_turns or time.monotonic() < self._next_report_s:
            return
        cpu_before_s = time.thread_time()
        self.tell(self.settled_until_s())
        self._reported_turns = turns
        self._next_report_s = time.monotonic() + (time.thread_time() - cpu_before_s) / _MAX_JUDGING_SHARE
