"""On a stack of ``sim up --only``, a drill neither waits for nor blames a service that was never started."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing
from dataclasses import replace
from functools import partial

import pytest
from sim.scenarios.failover.restoring import with_restore

from sim.documented.run.partial_stack import fitted_to, part_of
from sim.scenario import ScenarioContext
from sim.scenarios import SCENARIOS
from sim.servers.protocol import Servers
from sim.verdict import Status
from tests.fake.drill_rehearsal import Drill, plan_of, run, topology
from tests.memory.platform import FakePlatform

_DRILL = SCENARIOS["failover/broker-unroutable"]
_PART = ("gateway", "auth", "products")
_CHECKOUT = (*_PART, "baskets", "addresses", "orders", "deliveries")


def _publish(servers: Servers, queue: str) -> None:
    servers.broker().declare_queue(queue)
    with closing(servers.broker().publisher(1)) as publisher:
        publisher.publish("", queue, b"an event")


def _stall(before: Callable[[Servers], None], platform: FakePlatform) -> None:
    """The services stay subscribed, and take no message."""
    platform.broker.consume = lambda: None
    before(platform.servers)


def _drill_that_fills(queue: str, before: Callable[[Servers], None] = lambda _: None) -> Drill:
    def run_and_fill(context: ScenarioContext) -> None:
        _DRILL.run(context)
        _publish(context.servers, queue)

    scenario = with_restore(replace(_DRILL, run=run_and_fill))
    return run(scenario, partial(_stall, before), only=_PART)


@pytest.mark.parametrize(
    ("queue", "verdict"),
    [
        ("websites-service", Status.PASS),
        ("newsletters-service.events", Status.PASS),
        ("products-service.events", Status.FAIL),
    ],
)
def test_only_a_queue_of_a_started_service_has_to_be_emptied(queue: str, verdict: Status) -> None:
    result = _drill_that_fills(queue).result
    assert result.verdict is verdict, result.reason
    assert (f"{queue} holds 1" in result.reason) == (verdict is Status.FAIL)


def test_a_queue_of_the_users_without_a_consumer_may_grow() -> None:
    drill = _drill_that_fills("my-audit", lambda servers: servers.broker().declare_queue("my-audit"))
    assert (drill.result.verdict, drill.platform.servers.broker().depths()["my-audit"]) == (Status.PASS, 1)


def test_only_the_messages_that_a_drill_adds_count() -> None:
    queue = "products-service.events"
    untouched = run(_DRILL, partial(_stall, lambda servers: _publish(servers, queue)), only=_PART)
    assert untouched.result.verdict is Status.PASS
    assert _drill_that_fills(queue, lambda servers: _publish(servers, queue)).result.verdict is Status.FAIL


def _await_every_service(platform: FakePlatform) -> None:
    """As the real orders service does, which knows the topology and not what was started."""
    platform.shop.data.has_service = lambda _key: True


@pytest.mark.parametrize("is_fitted", [True, False], ids=["sim run --stack", "sim run --only"])
def test_a_shop_drill_probes_the_started_services(is_fitted: bool) -> None:
    scenario = SCENARIOS["failover/shop-orders-service"]
    if is_fitted:
        scenario = fitted_to(scenario, topology(), plan_of(_CHECKOUT))
    drill = run(scenario, _await_every_service, only=_CHECKOUT)
    assert drill.result.verdict is Status.PASS, drill.result.reason
    assert {call.target for call in drill.of("call")} == set(_CHECKOUT) - {"gateway"}
    assert drill.of("orders")[0].t_s < 60, "it does not wait for the e-mails of newsletters-service"


def test_the_drain_needs_a_started_service_with_a_disruption_budget() -> None:
    def is_possible(only: tuple[str, ...]) -> bool:
        part = part_of(topology(), plan_of(only))
        return all(required.is_met(part) for required in SCENARIOS["failover/drain-budget"].requires)

    assert is_possible(("auth",))
    assert not is_possible(("websites",))
