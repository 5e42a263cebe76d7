"""Runs scenarios on one stack at the same time, as far as their lanes and their faults allow.

Most scenarios wait for a server, a time-out or a scrape for most of their time, so threads are enough.
"""

from __future__ import annotations

import queue
import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from itertools import groupby

from sim.clock import Clock
from sim.documented.backends.stack_under_test import StackUnderTest
from sim.documented.topology.plan.order import with_dependencies
from sim.scenario import Scenario
from sim.topology.plan.model import Plan, ServerKind

Step = tuple[Scenario, ...]
"""Scenarios that go to one stack together. There is no reset between them."""

AT_ONCE = 6
_RUNNABLE_PER_CORE = 2
_SIGNALS_POLL_S = 0.2


def steps_of(scenarios: Sequence[Scenario]) -> tuple[Step, ...]:
    """Neighbours that have lanes of one family form one step; any other scenario is a step by itself."""
    steps: list[Step] = []
    for family, neighbours in groupby(scenarios, key=_lane_family):
        together = tuple(neighbours)
        steps += [together] if family is not None and len({s.lane for s in together}) > 1 else [(s,) for s in together]
    return tuple(steps)


def _lane_family(scenario: Scenario) -> str | None:
    """What stands before the slash in its lane, if anything; None if it runs beside no other."""
    return scenario.lane.rpartition("/")[0] if scenario.lane and not scenario.exclusive else None


def used_kinds(scenario: Scenario, plan: Plan) -> frozenset[ServerKind]:
    """The kinds that it needs, and those on which their servers depend."""
    own = [server.name for server in plan.servers if server.kind in (*scenario.needs, *scenario.optional_kinds)]
    used = with_dependencies(own, {server.name: (*server.after, server.pod) for server in plan.servers})
    return frozenset(server.kind for server in plan.servers if server.name in used)


@dataclass(slots=True)
class Lanes:
    """Which scenario of a step may begin. Each lane keeps its order, and none disrupts an earlier scenario."""

    waiting: list[Scenario]
    plan: Plan
    running: list[Scenario] = field(default_factory=list)
    _uses: dict[str, frozenset[ServerKind]] = field(default_factory=dict)

    def begin_next(self) -> Scenario | None:
        """Lanes for which a disrupting scenario waits come first; the others can run beside that."""
        disrupting = [scenario for scenario in self.waiting if scenario.disrupts]
        urgent = {other.lane for other in self.waiting if any(self._disrupts(one, other) for one in disrupting)}
        for number, scenario in sorted(enumerate(self.waiting), key=lambda pair: pair[1].lane not in urgent):
            earlier = self.waiting[:number]
            if any(other.lane == scenario.lane for other in (*self.running, *earlier)):
                continue
            if any(self._disrupts(scenario, other) for other in (*self.running, *earlier)):
                continue
            if not any(self._disrupts(other, scenario) for other in self.running):
                self.running.append(self.waiting.pop(number))
                return scenario
        return None

    def _disrupts(self, scenario: Scenario, other: Scenario) -> bool:
        if not scenario.disrupts or (scenario.keeps_to_one_service and other.keeps_to_one_service):
            return False
        if other.name not in self._uses:
            self._uses[other.name] = used_kinds(other, self.plan)
        return not self._uses[other.name].isdisjoint(scenario.disrupts)


def _has_room(stack: StackUnderTest, running: int) -> bool:
    """Not while threads queue for the cores: one more lane would then save no time, and bring time-outs closer."""
    if not running:
        return True
    host = stack.control.host()
    return running < AT_ONCE and (host is None or host.running - 1 <= _RUNNABLE_PER_CORE * host.cpus)


def run_together(
    step: Step,
    stack: StackUnderTest,
    clock: Clock,
    announce: Callable[[Scenario], None],
    run: Callable[[Scenario, Clock], bool],
    *,
    on_end: Callable[[Scenario], None],
) -> bool:
    """Run a step. ``run`` returns False when sim failed on the way, and so does this if any scenario's did.

    ``announce`` and ``on_end`` are called in this thread, before and after each scenario.

    An interrupt reaches each running scenario when it next waits, and is raised again once all have healed their
    faults. A second one is raised at once.
    """
    lanes, stop = Lanes(list(step), stack.plan), threading.Event()
    ended: queue.SimpleQueue[tuple[Scenario, bool | BaseException]] = queue.SimpleQueue()
    threads: list[threading.Thread] = []
    entering = threading.Lock()

    def work(scenario: Scenario) -> None:
        # It enters itself, because an interrupt can come between any two lines of the main thread.
        with entering:
            if stop.is_set():
                return
            threads.append(threading.current_thread())
        try:
            ended.put((scenario, run(scenario, _Interruptible(clock, stop, threading.get_ident()))))
        except BaseException as error:  # noqa: BLE001 - raised again in the main thread
            ended.put((scenario, error))

    def hand_out() -> bool:
        whole = True
        while lanes.waiting or lanes.running:
            while _has_room(stack, len(lanes.running)) and (scenario := lanes.begin_next()):
                announce(scenario)
                threading.Thread(target=work, args=(scenario,), name=scenario.name, daemon=True).start()
            try:
                # A signal that arrives just before this thread blocks does not wake it.
                scenario, outcome = ended.get(timeout=_SIGNALS_POLL_S)
            except queue.Empty:
                continue
            if isinstance(outcome, BaseException):
                raise outcome
            lanes.running.remove(scenario)
            on_end(scenario)
            whole = whole and outcome
        return whole

    try:
        # Not inline: Python 3.11 skips the finally of a try that begins with a loop, for a signal at its jump back.
        return hand_out()
    finally:
        with entering:
            stop.set()
        for thread in threads:
            thread.join()


@dataclass(slots=True)
class _Interruptible:
    """Signals reach the main thread only. This clock interrupts a scenario's own thread, once, so that it can heal."""

    clock: Clock
    stop: threading.Event
    thread: int | None

    def now_s(self) -> float:
        return self.clock.now_s()

    def sleep_s(self, seconds: float) -> None:
        ends_s = self.clock.now_s() + seconds
        while threading.get_ident() == self.thread:
            if self.stop.is_set():
                self.thread = None
                raise KeyboardInterrupt
            if seconds <= _SIGNALS_POLL_S:
                break
            self.clock.sleep_s(_SIGNALS_POLL_S)
            seconds = ends_s - self.clock.now_s()
        self.clock.sleep_s(seconds)
