"""How far the consumers of a service's queue are behind, for queues that empty at a known pace."""

from __future__ import annotations

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any, cast
from unittest.mock import Mock

import pytest
from sim.scenarios.throughput.backlog import QueueWatch

from sim.checks.operations import UNCONSUMED
from sim.clock import SteppedClock
from sim.history import Outcome


def _watch(waiting_at: Callable[[float], float]) -> QueueWatch:
    clock = SteppedClock()
    broker = SimpleNamespace(waiting=lambda _queue: max(0, round(waiting_at(clock.now_s()))))
    context = SimpleNamespace(clock=clock, servers=SimpleNamespace(broker=lambda: broker), record=Mock())
    return QueueWatch(cast("Any", context), ["jobs"])


@pytest.mark.parametrize(
    ("waiting_at", "behind_s"),
    [
        (lambda _: 0, 0.0),
        (lambda now_s: 50 - 100 * now_s, 0.5),
        (lambda now_s: 600 - 100 * now_s, 6.0),
        (lambda now_s: 50 if now_s < 3 else 0, 0.0),
    ],
    ids=["empty", "a short backlog", "a long one", "a worker that sleeps between polls"],
)
def test_the_delay_is_the_work_that_was_left(waiting_at: Callable[[float], float], behind_s: float) -> None:
    assert _watch(waiting_at).await_empty() == pytest.approx(behind_s, abs=0.1)


def test_a_queue_that_nobody_consumes_is_left_out_after_the_warm_up() -> None:
    watch = _watch(lambda _: 7)
    watch.await_empty()
    assert watch.await_empty() == 0.0
    watch.context.record.assert_called_once_with(UNCONSUMED, "jobs", Outcome.OK)


def test_a_consumer_that_stops_under_the_load_is_behind() -> None:
    waiting = [0]
    watch = _watch(lambda _: waiting[0])
    watch.await_empty()
    waiting[0] = 7
    assert watch.await_empty() > 4
    watch.context.record.assert_not_called()
