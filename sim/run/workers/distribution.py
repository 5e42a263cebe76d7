"""Distributes scenarios: each worker takes the next one when it has finished its last."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass, field
from enum import Enum
from itertools import groupby
from typing import Generic, Protocol, TypeVar

from sim.scenario import Scenario

_SIGNALS_POLL_S = 0.2
_SHORT_S = 3.0
"""About what a scenario takes that states no duration."""


class StackCondition(Enum):
    """The state after a scenario: worker usable, servers missing, worker dead, or run interrupted."""

    WHOLE = "whole"
    BROKEN = "broken"
    GONE = "gone"
    INTERRUPTED = "interrupted"


class Runner(Protocol):
    """A worker, reduced to what the distribution needs. A ``small`` one runs self-contained scenarios only."""

    @property
    def small(self) -> bool: ...
    def run(self, scenario: Scenario, origin_s: float) -> StackCondition: ...


P = TypeVar("P", bound=Runner)


def in_order(scenarios: Sequence[Scenario]) -> tuple[Scenario, ...]:
    """The order of a sequential run, group by group; within a group the longest first, so that none ends late."""
    return tuple(
        scenario
        for _, members in groupby(scenarios, key=lambda scenario: scenario.group)
        for scenario in sorted(members, key=lambda scenario: -expected_s(scenario))
    )


def expected_s(scenario: Scenario) -> float:
    return max(_SHORT_S, scenario.expected_duration_s, 60.0 * scenario.parameters.get("minutes", 0.0))


@dataclass(slots=True)
class Distribution(Generic[P]):
    """Distributes scenarios to runners. ``announce`` is called before each scenario, ``retire`` when a runner stops.

    A runner with a broken platform would fail the remaining scenarios quickly and prove nothing, so it gets no more
    while another runner can take its place. The last runner continues, as in a sequential run.
    """

    origin_s: float
    announce: Callable[[Scenario, P], None]
    retire: Callable[[P, StackCondition], None]
    stopped: Callable[[], bool]
    _left: deque[Scenario] = field(default_factory=deque)
    _active: list[P] = field(default_factory=list)
    _lock: threading.Lock = field(default_factory=threading.Lock)
    _all_started: threading.Event = field(default_factory=threading.Event)

    def out(
        self, scenarios: Sequence[Scenario], runners: Sequence[P], start: Callable[[P], None] = lambda _: None
    ) -> tuple[tuple[P, ...], tuple[Scenario, ...]]:
        """Runs all scenarios, or until no runner is left. Returns active runners and the remaining scenarios.

        ``start`` is called for each runner in turn. A stack that starts takes all cores, so until the last has started
        each runner gets one scenario at most, and only one that tolerates load.
        """
        self._left = deque(scenarios)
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

    def _run_until_done(self, runner: P, early: Scenario | None) -> bool:
        """Runs until no scenario is left. Returns False when the runner was retired."""
        condition = StackCondition.WHOLE if early is None else runner.run(early, self.origin_s)
        self._all_started.wait()
        while condition is not StackCondition.INTERRUPTED:
            if self._retires(runner, condition):
                self.retire(runner, condition)
                return False
            if (scenario := self._next(runner)) is None:
                break
            condition = runner.run(scenario, self.origin_s)
        return True

    def _next(self, runner: P, *, under_load: bool = False) -> Scenario | None:
        with self._lock:
            scenario = next((s for s in self._offered(runner) if s.tolerates_load or not under_load), None)
            if scenario is None or self.stopped():
                return None
            self._left.remove(scenario)
            self.announce(scenario, runner)
            return scenario

    def _offered(self, runner: P) -> Sequence[Scenario]:
        """What the runner can take. Beside small runners, a whole one begins with what they cannot."""
        if runner.small:
            return [scenario for scenario in self._left if scenario.self_contained]
        if any(other.small for other in self._active):
            return sorted(self._left, key=lambda scenario: scenario.self_contained)
        return self._left

    def _retires(self, runner: P, condition: StackCondition) -> bool:
        with self._lock:
            others = [other for other in self._active if other is not runner]
            replaceable = any(runner.small or not other.small for other in others)
            if condition is StackCondition.GONE or (condition is StackCondition.BROKEN and replaceable):
                self._active = others
                return True
            return False
