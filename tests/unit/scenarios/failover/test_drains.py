"""Draining a queue at the end of a drill: how long to wait for confirmed messages that are still missing."""

from __future__ import annotations

import threading

from sim.scenarios.failover.broker.draining import drain_to_the_end

from sim.checks.operations import CONSUME, PUBLISH, READY
from sim.history import Outcome, only
from tests.unit.samples.contexts import platform_context

_DELAY_S = 8.0


def test_drain_waits_for_a_confirmed_message_that_returns_late() -> None:
    """A consumer that was cut off may still hold it, so the queue is empty on every node for some seconds."""
    context, _ = platform_context()
    broker = context.servers.broker()
    broker.declare_queue("late")
    context.record(PUBLISH, "late", Outcome.OK, id="m-1", intended_s=0.0)

    def publish_late() -> None:
        context.clock.sleep_s(_DELAY_S)
        assert broker.publisher(1).publish("", "late", b"m-1").outcome is Outcome.OK

    thread = threading.Thread(target=publish_late)
    thread.start()
    drain_to_the_end(context, broker, "late", deadline_s=5 * _DELAY_S)
    thread.join()
    assert [o.detail["id"] for o in only(context.history, CONSUME)] == ["m-1"]


def test_drain_stops_at_its_deadline_and_records_queue_lengths_if_a_message_is_lost() -> None:
    context, _ = platform_context()
    broker = context.servers.broker()
    broker.declare_queue("short")
    context.record(PUBLISH, "short", Outcome.OK, id="m-1", intended_s=0.0)
    began_s = context.clock.now_s()
    drain_to_the_end(context, broker, "short", deadline_s=_DELAY_S)
    assert context.clock.now_s() - began_s >= _DELAY_S
    assert not only(context.history, CONSUME)
    assert [o.detail["messages"] for o in only(context.history, READY)] == [0, 0, 0]
