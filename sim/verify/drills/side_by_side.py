"""Drills each group in a thread of its own, and tells their progress and findings from the main thread."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor, wait
from dataclasses import dataclass, field
from functools import partial

from sim.verify.cluster.deployed import Deployed
from sim.verify.drills.groups import Members, group_name
from sim.verify.report.time_spent import Phase
from sim.verify.stopwatch import Stopwatch

_PROGRESS_INTERVAL_S = 0.25
_MAX_JUDGING_SHARE = 0.03
"""Of one core. Judging reads the whole history, and the other groups are measuring meanwhile."""

DrillGroup = Callable[[Deployed, Callable[[], None]], None]
"""Runs all turns of one group, and calls its second argument after each."""


@dataclass(slots=True)
class SideBySide:
    """``tell`` reports the findings so far. It gets the time at which each group's latest turn has ended."""

    platform: Deployed
    drill: DrillGroup
    tell: Callable[[Mapping[int, float]], None]
    _progress: dict[int, str] = field(default_factory=dict)
    _stopwatches: dict[int, Stopwatch] = field(default_factory=dict)
    _turn_ended_s: dict[int, float] = field(default_factory=dict)
    _told: Mapping[int, float] = field(default_factory=dict)
    _next_telling_s: float = 0.0

    def run(self, groups: Sequence[Members]) -> None:
        """An error ends only its own group, and is raised at the end. After Ctrl-C, each group undoes its fault."""
        self.platform.stopwatch.stop()
        with ThreadPoolExecutor(len(groups), thread_name_prefix="drill group") as pool:
            try:
                runs = {number: pool.submit(self._run_one, number, members) for number, members in enumerate(groups, 1)}
                while wait(runs.values(), _PROGRESS_INTERVAL_S).not_done:
                    self._show_progress(runs)
                    self._tell_news()
            except BaseException:
                self.platform.interrupt_threads()
                raise
        for run in runs.values():
            run.result()

    def _run_one(self, number: int, members: Members) -> None:
        name = group_name(members)
        group = self.platform.drill_group(number, name, members)
        self._stopwatches[number] = group.stopwatch
        group.say = lambda text: self._progress.update({number: f"{name}: {text}"})
        try:
            self.drill(group, partial(self._note_end_of_turn, number))
        finally:
            group.stopwatch.stop()

    def _note_end_of_turn(self, number: int) -> None:
        recorder = self.platform.recorder
        self._turn_ended_s[number] = recorder.clock.now_s() - recorder.origin_s

    def _show_progress(self, runs: Mapping[int, Future[None]]) -> None:
        """That of the first group which is neither done nor queued: one line cannot follow them all."""
        running = [number for number, run in runs.items() if not run.done()]
        begun = [number for number in running if number in self._progress]
        if active := [number for number in begun if self._stopwatches[number].phase is not Phase.QUEUED]:
            text = self._progress[active[0]]
            self.platform.say(f"[{len(runs) - len(running)}/{len(runs)} groups done] {text}")

    def _tell_news(self) -> None:
        ended_s = dict(self._turn_ended_s)
        if ended_s == self._told or time.monotonic() < self._next_telling_s:
            return
        cpu_before_s = time.thread_time()
        self.tell(ended_s)
        self._told = ended_s
        self._next_telling_s = time.monotonic() + (time.thread_time() - cpu_before_s) / _MAX_JUDGING_SHARE
