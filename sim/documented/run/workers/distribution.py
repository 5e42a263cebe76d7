"""Distributes the steps of a batch: each worker takes the next one when it has finished its last."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass, field
from enum import Enum
from typing import Generic, Protocol, TypeVar

from sim.documented.run.lanes import Step
from sim.scenario import Scenario

_SIGNALS_POLL_S = 0.2


class StackCondition(Enum):
    """The state after a scenario: worker usable, servers missing, worker dead, or run interrupted."""

    WHOLE = "whole"
    BROKEN = "broken"
    GONE = "gone"
    INTERRUPTED = "interrupted"


class Runner(Protocol):
    """A worker, as the distribution sees it. With a ``group`` it takes its self-contained scenarios only."""

    @property
    def group(self) -> str: ...
    def run(self, step: Step, origin_s: float) -> StackCondition: ...


P = TypeVar("P", bound=Runner)


@dataclass(slots=True)
class Distribution(Generic[P]):
    """Distributes steps to runners. ``announce`` is called before each scenario, ``retire`` when a runner stops.

    A runner with a broken platform would fail the remaining scenarios quickly and prove nothing, so it gets no more
    while another runner can take its place. The last runner continues, as in a sequential run.
    """

    origin_s: float
    announce: Callable[[Scenario, P], None]
    retire: Callable[[P, StackCondition], None]
    stopped: Callable[[], bool]
    idle: Callable[[P], None] = lambda _: None
    """Called in a runner's thread when nothing is left for it."""
    _left: deque[Step] = field(default_factory=deque)
    _active: list[P] = field(default_factory=list)
    _lock: threading.Lock = field(default_factory=threading.Lock)
    _all_started: threading.Event = field(default_factory=threading.Event)

    def out(
        self, steps: Sequence[Step], runners: Sequence[P], start: Callable[[P], None] = lambda _: None
    ) -> tuple[tuple[P, ...], tuple[Step, ...]]:
        """Runs all steps, or until no runner is left. Returns active runners and the remaining steps.

        ``start`` is called for each runner in turn. A stack that starts takes all cores, so until the last has started
        each runner gets one step at most, and only one that tolerates load.
        """
        self._left = deque(steps)
        self._active = list(runners)
        running = []
        with ThreadPoolExecutor(max(1, len(runners)), thread_name_prefix="worker") as pool:
            try:
                for runner in runners:
                    start(runner)
                    early = None if runner is runners[-1] else self._next(runner, under_load=True)
                    running.append(pool.submit(self._run_until_done, runner, early))
            except BaseException:
                self._left.clear()
                raise
            finally:
                self._all_started.set()
            # A signal that arrives just before this thread blocks does not wake it: its handler would have to wait.
            while wait(running, _SIGNALS_POLL_S).not_done:
                pass
        return tuple(p for p, stays in zip(runners, running, strict=True) if stays.result()), tuple(self._left)

    def _run_until_done(self, runner: P, early: Step | None) -> bool:
        """Runs until no scenario is left. Returns False when the runner was retired."""
        condition = StackCondition.WHOLE if early is None else runner.run(early, self.origin_s)
        self._all_started.wait()
        while condition is not StackCondition.INTERRUPTED:
            if self._retires(runner, condition):
                self.retire(runner, condition)
                return False
            if (step := self._next(runner)) is None:
                self.idle(runner)
                break
            condition = runner.run(step, self.origin_s)
        return True

    def _next(self, runner: P, *, under_load: bool = False) -> Step | None:
        with self._lock:
            offered = (step for step in self._left if _takes(runner, step))
            step = next((s for s in offered if not under_load or all(one.tolerates_load for one in s)), None)
            if step is None or self.stopped():
                return None
            self._left.remove(step)
            for scenario in step:
                self.announce(scenario, runner)
            return step

    def _retires(self, runner: P, condition: StackCondition) -> bool:
        with self._lock:
            others = [other for other in self._active if other is not runner]
            replaceable = any(other.group in {"", runner.group} for other in others)
            if condition is StackCondition.GONE or (condition is StackCondition.BROKEN and replaceable):
                self._active = others
                return True
            return False


def _takes(runner: Runner, step: Step) -> bool:
    return not runner.group or all(scenario.self_contained and scenario.group == runner.group for scenario in step)
