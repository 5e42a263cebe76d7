"""Draining a queue at the end of a drill: how long to wait for confirmed messages that are still missing."""

from __future__ import annotations

import threading

from scenarios.failover.draining import drain_to_the_end
from sim.checks.operations import CONSUME, PUBLISH, READY
from sim.history import Outcome, only
from tests.unit.staging import platform_stage

_DELAY_S = 8.0


def test_drain_waits_for_a_confirmed_message_that_returns_late() -> None:
    """A consumer that was cut off may still hold it, so the queue is empty on every node for some seconds."""
    stage, _ = platform_stage()
    broker = stage.servers.broker()
    broker.declare_queue("late")
    stage.record(PUBLISH, "late", Outcome.OK, id="m-1", intended_s=0.0)

    def publish_late() -> None:
        stage.clock.sleep_s(_DELAY_S)
        assert broker.publisher(1).publish("", "late", b"m-1").outcome is Outcome.OK

    thread = threading.Thread(target=publish_late)
    thread.start()
    drain_to_the_end(stage, broker, "late", deadline_s=5 * _DELAY_S)
    thread.join()
    assert [o.detail["id"] for o in only(stage.history, CONSUME)] == ["m-1"]


def test_drain_stops_at_its_deadline_and_records_queue_lengths_if_a_message_is_lost() -> None:
    stage, _ = platform_stage()
    broker = stage.servers.broker()
    broker.declare_queue("short")
    stage.record(PUBLISH, "short", Outcome.OK, id="m-1", intended_s=0.0)
    began_s = stage.clock.now_s()
    drain_to_the_end(stage, broker, "short", deadline_s=_DELAY_S)
    assert stage.clock.now_s() - began_s >= _DELAY_S
    assert not only(stage.history, CONSUME)
    assert [o.detail["messages"] for o in only(stage.history, READY)] == [0, 0, 0]
