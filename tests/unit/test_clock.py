"""SteppedClock: simulated time that jumps to the next wake-up when all threads sleep."""

from __future__ import annotations

import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from sim.clock import SteppedClock


def test_threads_sleep_through_a_simulated_hour_and_wake_in_time_order() -> None:
    clock, seen = SteppedClock(), []

    def sleep_for_an_hour(step_s: float) -> None:
        for _ in range(round(3600 / step_s)):
            clock.sleep_s(step_s)
            seen.append((clock.now_s(), step_s))

    threads = [threading.Thread(target=sleep_for_an_hour, args=(step_s,)) for step_s in (360.0, 450.0)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert [t for t, _ in seen] == sorted(t for t, _ in seen)
    assert clock.now_s() == 3600
    assert len(seen) == 18


def test_sleepers_wake_on_time_while_the_main_thread_blocks_outside_the_clock() -> None:
    """The main thread never counts as sleeping, so one of the sleepers must advance the clock."""
    rng = random.Random(7)  # noqa: S311 - no secret
    clock, woken = SteppedClock(), []
    durations_s = [[rng.choice((0.1, 0.5, 3.0)) for _ in range(25)] for _ in range(8)]

    def sleep(own: list[float]) -> None:
        for duration_s in own:
            clock.sleep_s(duration_s)
        woken.append((clock.now_s(), sum(own)))

    threads = [threading.Thread(target=sleep, args=(own,)) for own in durations_s]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(20)
    assert len(woken) == len(durations_s)
    assert all(now_s == pytest.approx(own_s) for now_s, own_s in woken)


def test_simulated_time_does_not_advance_during_computation() -> None:
    clock = SteppedClock()
    clock.sleep_s(0.0)
    sum(range(100_000))
    assert clock.now_s() == 0.0


def test_simulated_time_does_not_advance_for_threads_that_work_between_two_looks(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Threads that hand work to each other can each be blocked at the moment when the clock looks at them."""
    clock, worked_at_s = SteppedClock(), []

    def work() -> None:
        worked_at_s.append(clock.now_s())
        for _ in range(10):
            time.sleep(0.001)

    with ThreadPoolExecutor(1) as pool:

        def look_too_late() -> bool:
            if len(worked_at_s) < 6:
                pool.submit(work).result()
            return False

        pool.submit(work).result()
        monkeypatch.setattr("sim.clock._another_thread_runs", look_too_late)
        clock.sleep_s(1.0)
    assert worked_at_s == [0.0] * 6
    assert clock.now_s() == 1.0


def test_thread_that_ran_before_the_clock_was_made_is_not_waited_for(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise a thread that an earlier test left behind slows every later one."""
    monkeypatch.setattr(SteppedClock, "_watch", lambda *_: pytest.fail("the clock waited for the idle thread"))
    with ThreadPoolExecutor(1) as pool:
        pool.submit(int).result()
        clock = SteppedClock()
        clock.sleep_s(1.0)
    assert clock.now_s() == 1.0
