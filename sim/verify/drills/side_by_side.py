"""Runs lanes in threads of their own, and tells their progress and findings from the main thread."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass, field

from sim.verify.cluster.recorder import Recorder
from sim.verify.drills.schedule import Schedule
from sim.verify.events.event import FIRST_COPY, LaneId
from sim.verify.report.time_spent import Phase, lane_name
from sim.verify.stopwatch import Stopwatch

_PROGRESS_INTERVAL_S = 0.25
_MAX_JUDGING_SHARE = 0.03
"""Of one core. Judging reads the whole history, and the lanes are measuring meanwhile."""


def run_side_by_side(
    lanes: Sequence[Callable[[], None]], *, meanwhile: Callable[[], None], interrupt: Callable[[], None]
) -> None:
    """An error ends only its own lane, and is raised at the end. After Ctrl-C, each lane undoes its fault."""
    with ThreadPoolExecutor(len(lanes), thread_name_prefix="lane") as pool:
        try:
            runs = [pool.submit(lane) for lane in lanes]
            while wait(runs, _PROGRESS_INTERVAL_S).not_done:
                meanwhile()
        except BaseException:
            interrupt()
            raise
    for run in runs:
        run.result()


@dataclass(slots=True)
class LaneProgress:
    """Collects the progress of all lanes, and shows it from the main thread.

    ``tell`` reports the findings so far. It gets the time at which each lane's latest turn has ended.
    """

    schedule: Schedule
    say: Callable[[str], None]
    tell: Callable[[Mapping[LaneId, float]], None]
    _lines: dict[LaneId, tuple[Stopwatch, str]] = field(default_factory=dict)
    _turn_ended_s: dict[LaneId, float] = field(default_factory=dict)
    _told_turns: int = 0
    _next_telling_s: float = -math.inf

    def note_line(self, lane: LaneId, stopwatch: Stopwatch, text: str) -> None:
        self._lines[lane] = stopwatch, text

    def note_settled(self, recorder: Recorder) -> None:
        """Notes that the recorder's lane is between two turns."""
        self._turn_ended_s[recorder.lane] = recorder.elapsed_s()

    def settled_until_s(self) -> dict[LaneId, float]:
        return {LaneId(FIRST_COPY, 0): math.inf} | self._turn_ended_s

    def show(self) -> None:
        self._show_line()
        self._tell_news()

    def _show_line(self) -> None:
        """Shows the progress of the first lane which is neither done nor queued: one line cannot follow them all."""
        lines = dict(self._lines)
        for lane in sorted(lines):
            stopwatch, text = lines[lane]
            if stopwatch.phase not in {None, Phase.QUEUED}:
                done = f"[{len(self.schedule.done)}/{len(self.schedule.turns)} drills]"
                self.say(f"{done} {lane_name(stopwatch.copy, stopwatch.group)}: {text}")
                return

    def _tell_news(self) -> None:
        turns = len(self.schedule.done)
        if turns == self._told_turns or time.monotonic() < self._next_telling_s:
            return
        cpu_before_s = time.thread_time()
        self.tell(self.settled_until_s())
        self._told_turns = turns
        self._next_telling_s = time.monotonic() + (time.thread_time() - cpu_before_s) / _MAX_JUDGING_SHARE
