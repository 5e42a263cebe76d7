"""DirectLoad: operations sent to one server from threads, on an open-loop schedule."""

from __future__ import annotations

import random
import threading

import pytest

from sim.clock import SystemClock
from sim.errors import RigError, Unreachable
from sim.load.direct import DirectLoad
from sim.load.open_loop import Segment
from sim.load.timed_actions import TimedAction


class _ClockMovedBySleep:
    """A clock that advances only when someone sleeps."""

    def __init__(self) -> None:
        self._now_s = 0.0

    def now_s(self) -> float:
        return self._now_s

    def sleep_s(self, seconds: float) -> None:
        self._now_s += max(0.0, seconds)


def _rng() -> random.Random:
    return random.Random(1)  # noqa: S311 - repeatable, not secret


def test_operations_run_once_each_and_latency_counts_from_their_scheduled_time() -> None:
    """Operations delayed by a stalled worker have a high latency, but the generator itself is not late."""
    done: list[int] = []
    stalled = threading.Event()

    def worker(number: int) -> str:
        done.append(number)
        if not stalled.is_set():
            stalled.set()
            SystemClock().sleep_s(0.3)
        return "op"

    report = DirectLoad([worker], SystemClock(), _rng()).play(Segment("s", 50.0, 1.0))
    assert sorted(done) == list(range(50))
    assert (report.due, report.unsent, report.good) == (50, 0, 50)
    assert report.latencies.max_s >= 0.3
    assert sum(latency_s > 0.05 for latency_s in report.latencies.ordered_s()) >= 8
    assert report.late.quantile_s(0.5) < 0.1
    assert [kind.name for kind in report.kinds] == ["op"]


def test_failed_operations_are_counted_with_the_servers_reason() -> None:
    def worker(number: int) -> str:
        if number % 2:
            raise Unreachable("nobody there")
        return "op"

    report = DirectLoad([worker] * 3, SystemClock(), _rng()).play(Segment("s", 40.0, 0.5))
    assert (report.good, report.error_count) == (10, 10)
    assert all("nobody there" in reason for reason in report.errors)


def test_unexpected_exception_in_a_worker_raises_rig_error() -> None:
    def worker(_number: int) -> str:
        raise ZeroDivisionError

    with pytest.raises(RigError, match="ZeroDivisionError"):
        DirectLoad([worker], SystemClock(), _rng()).play(Segment("s", 10.0, 0.2))


def test_latency_of_a_message_ends_at_its_arrival_and_a_lost_one_is_an_error() -> None:
    clock, arrived = _ClockMovedBySleep(), dict[int, float]()

    def worker(number: int) -> str:
        if number != 3:
            arrived[number] = clock.now_s() + 1.0
        return "message"

    report = DirectLoad([worker], clock, _rng(), arrived_s=arrived, modelled=True).play(Segment("s", 10.0, 1.0))
    assert (report.good, report.error_count) == (9, 1)
    assert report.latencies.quantile_s(0.01) >= 1.0
    assert "never arrived" in next(iter(report.errors))


def test_timed_actions_run_in_order_between_the_operations() -> None:
    """With an in-memory model, one thread does both."""
    clock, events = _ClockMovedBySleep(), list[str]()

    def worker(number: int) -> str:
        events.append(f"op {number}")
        return "op"

    actions = (TimedAction(0.95, lambda: events.append("last")), TimedAction(0.45, lambda: events.append("first")))
    DirectLoad([worker], clock, _rng(), modelled=True).play(Segment("s", 10.0, 1.0), actions)
    assert events.index("op 3") < events.index("first") < events.index("op 5")
    assert "last" in events
    assert events.index("first") < events.index("last")


@pytest.mark.parametrize(("takes_s", "is_behind"), [(0.1, False), (1.0, True)])
def test_what_a_slow_server_never_gets_to_is_its_error_and_not_the_generators(takes_s: float, is_behind: bool) -> None:
    """The healthy one just keeps up: a thread that is early waits in real time."""
    clock = _ClockMovedBySleep()

    def worker(_number: int) -> str:
        clock.sleep_s(takes_s)
        return "op"

    report = DirectLoad([worker], clock, _rng()).play(Segment("s", 10.0, 5.0))
    assert (report.unsent, report.good + sum(report.errors.values())) == (0, 50)
    assert report.good == (pytest.approx(17, abs=1) if is_behind else 50)
    assert all("still waiting for a connection" in reason for reason in report.errors)
