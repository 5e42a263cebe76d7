"""A drill on a stack that belongs to the user cleans up after itself, and removes nothing that was there."""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace

from sim.scenarios.failover.restoring import with_restore

from sim.scenario import ScenarioContext
from sim.scenarios import SCENARIOS
from sim.servers.protocol import Servers
from sim.verdict import Status
from tests.fake.drill_rehearsal import run
from tests.memory.platform import FakePlatform

_DRILL = SCENARIOS["failover/broker-leader"]
_USERS, _DRILLS = "orders-service.dead-letter", "auth-service.dead-letter"


def _publish(servers: Servers, queue: str) -> None:
    servers.broker().declare_queue(queue)
    with closing(servers.broker().publisher(1)) as publisher:
        publisher.publish("", queue, b"an order")


def _with_a_dead_letter(platform: FakePlatform) -> None:
    _publish(platform.servers, _USERS)


def test_a_dead_letter_from_before_the_drill_stays_and_fails_nothing() -> None:
    drill = run(_DRILL, _with_a_dead_letter)
    assert (drill.platform.servers.broker().depths()[_USERS], drill.result.verdict) == (1, Status.PASS)


def test_a_dead_letter_of_the_drill_is_removed() -> None:
    def leave_one(context: ScenarioContext) -> None:
        _publish(context.servers, _DRILLS)

    drill = run(with_restore(replace(_DRILL, run=leave_one)), _with_a_dead_letter)
    depths = drill.platform.servers.broker().depths()
    assert (depths[_USERS], depths[_DRILLS]) == (1, 0)
