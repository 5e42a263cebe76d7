"""Publishing with confirms at a fixed rate: messages, skipped slots and crashes in the history."""

from __future__ import annotations

import itertools
from typing import Any

from sim.checks.operations import LOAD
from sim.clock import SteppedClock
from sim.documented.load.publishing import PublishSpec, pipelining
from sim.history import Outcome, only
from sim.scenario import ScenarioContext
from sim.servers.protocols.messaging_protocol import OperationResult
from tests.unit.samples.contexts import make_context

_PUBLISH_SPEC = PublishSpec("publish", "q", "m", rate_per_s=20.0, timeout_s=5.0)


class _Publisher:
    """Confirms at once, but at one message stalls for ``stall_s`` or raises an exception."""

    def __init__(
        self, context: ScenarioContext, *, stall_at: int = -1, stall_s: float = 0.0, raises_at: int = -1
    ) -> None:
        self.bodies: list[bytes] = []
        self.closed = False
        self._context = context
        self._stall_at, self._stall_s, self._raises_at = stall_at, stall_s, raises_at
        self._confirmed: list[OperationResult] = []

    @property
    def in_flight(self) -> int:
        return len(self._confirmed)

    def send(self, exchange: str, routing_key: str, body: bytes, **options: Any) -> None:
        assert (exchange, routing_key, options["timeout_s"], options["persistent"]) == ("", "q", 5.0, False)
        if len(self.bodies) == self._raises_at:
            raise ZeroDivisionError("broken")
        if len(self.bodies) == self._stall_at:
            self._context.clock.sleep_s(self._stall_s)
        self.bodies.append(body)
        self._confirmed.append(OperationResult(options["id"], Outcome.OK))

    def settled(self, wait_s: float) -> list[OperationResult]:
        if not self._confirmed:
            self._context.clock.sleep_s(wait_s)
        confirmed, self._confirmed = self._confirmed, []
        return confirmed

    def finish(self, _wait_s: float) -> list[OperationResult]:
        self.closed = True
        return self.settled(0.0)


def _publish_for(seconds: float, **behaviour: Any) -> tuple[ScenarioContext, _Publisher]:
    context = make_context(clock=SteppedClock())
    publisher = _Publisher(context, **behaviour)
    with pipelining(context, publisher, _PUBLISH_SPEC) as load:
        ends_s = load.began_s + seconds
        while context.clock.now_s() < ends_s and not load.failure:
            context.clock.sleep_s(0.1)
    return context, publisher


def test_publisher_records_every_message_and_keeps_the_rate() -> None:
    context, publisher = _publish_for(5.0)
    published = only(context.history, "publish")
    assert [o.detail["id"].encode() for o in published] == publisher.bodies
    assert len(set(publisher.bodies)) == len(publisher.bodies)
    assert 40 <= len(published) <= 110
    due = [o.detail["intended_s"] for o in published]
    assert all(abs(b - a - 0.05) < 1e-5 for a, b in itertools.pairwise(due) if b - a < 0.9)
    (end,) = only(context.history, LOAD)
    assert (end.outcome, end.detail["attempted"]) == (Outcome.OK, len(published))
    assert publisher.closed


def test_messages_due_during_a_stall_are_skipped_and_counted() -> None:
    """They are not sent in a burst afterwards."""
    context, _ = _publish_for(6.0, stall_at=10, stall_s=3.0)
    (end,) = only(context.history, LOAD)
    assert 40 <= end.detail["skipped"] <= 100


def test_crashed_publisher_is_recorded_as_failed_and_noticed_at_once() -> None:
    context, publisher = _publish_for(60.0, raises_at=5)
    (end,) = only(context.history, LOAD)
    assert end.outcome is Outcome.FAILED
    assert "broken" in end.detail["message"]
    assert publisher.closed
    assert context.clock.now_s() - context.origin_s < 30
