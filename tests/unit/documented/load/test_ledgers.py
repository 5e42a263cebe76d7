"""Publishing and consuming on the in-memory broker: what the history records of messages and consumers."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from sim.checks.ledger import ledger
from sim.checks.operations import CONSUMER, LOAD
from sim.clock import SteppedClock
from sim.documented.load.consuming import ConsumerSpec, consuming
from sim.documented.load.publishing import PublishSpec, id_of, pipelining
from sim.documented.servers.planning.pods import build_plan
from sim.history import Outcome, only
from sim.scenario import ScenarioContext
from sim.servers.protocols.messaging_protocol import ConsumerMode
from tests.memory.images import fake_images
from tests.memory.platform import FakePlatform
from tests.unit.samples.contexts import make_context
from tests.unit.samples.histories.drill_histories import topology

_PUBLISH_SPEC = PublishSpec("publish", "sim.q", "m", rate_per_s=100.0, body_bytes=64)


@pytest.fixture
def context() -> ScenarioContext:
    """A scenario context on an in-memory platform, whose broker has one quorum queue, ``sim.q``."""
    clock = SteppedClock()
    plan = build_plan(topology(), "development", fake_images(topology()), "192.0.2.0/24")
    platform = FakePlatform(topology(), plan, clock, 1)
    platform.servers.broker().declare_queue("sim.q", {})
    return replace(make_context(clock=clock), plan=plan, servers=platform.servers, control=platform.control)


def _publish(context: ScenarioContext, seconds: float, spec: PublishSpec = _PUBLISH_SPEC) -> None:
    with pipelining(context, context.servers.broker().pipeline(1), spec) as load:
        context.clock.sleep_s(seconds)
        assert not load.failure


def test_publisher_records_every_message_once_and_the_number_of_attempts(context: ScenarioContext) -> None:
    _publish(context, 2.0)
    published = only(context.history, "publish")
    (end,) = only(context.history, LOAD)
    assert 195 <= len(published) == end.detail["attempted"] <= 205
    assert {o.outcome for o in published} == {Outcome.OK}
    assert len({o.detail["id"] for o in published}) == len(published)
    body = context.servers.broker().get("sim.q") or b""
    assert (len(body), id_of(body)) == (64, published[0].detail["id"])


def test_unroutable_message_is_recorded_as_failed(context: ScenarioContext) -> None:
    """The broker confirms it all the same, after returning it."""
    _publish(context, 0.2, PublishSpec("publish", "sim.nowhere", "m", rate_per_s=100.0))
    assert {(o.outcome, o.detail["message"]) for o in only(context.history, "publish")} == {
        (Outcome.FAILED, "returned: 312 NO_ROUTE")
    }


def test_messages_in_flight_when_all_nodes_die_are_indeterminate(context: ScenarioContext) -> None:
    """Messages sent later are FAILED, because no node can have received them."""
    nodes = context.servers.broker().nodes
    spec = PublishSpec("publish", "sim.q", "m", rate_per_s=100.0, timeout_s=0.5)
    with pipelining(context, context.servers.broker().pipeline(1), spec):
        for node in nodes[:2]:
            context.control.kill(node)
        context.clock.sleep_s(1.0)
        context.control.kill(nodes[2])
        context.clock.sleep_s(2.0)
    outcomes = [o.outcome for o in only(context.history, "publish")]
    assert Outcome.INDETERMINATE in outcomes
    assert outcomes[-1] is Outcome.FAILED


@pytest.mark.parametrize("modes", [("async",), ("polling",), ("async", "polling")])
def test_consumers_process_every_message_exactly_once_while_no_server_fails(
    context: ScenarioContext, modes: tuple[ConsumerMode, ...]
) -> None:
    with consuming(context, ConsumerSpec("consume", "sim.q", modes, 500.0)):
        _publish(context, 1.0)
        context.clock.sleep_s(1.0)
    totals = ledger(only(context.history, "publish"), only(context.history, "consume"))
    assert (totals.lost, totals.unexpected, totals.duplicated) == ((), (), ())
    ends = only(context.history, CONSUMER)
    assert [o.outcome for o in ends] == [Outcome.OK] * len(modes)
    assert sum(o.detail["processed"] for o in ends) == len(totals.consumed) == len(totals.acknowledged)


@pytest.mark.parametrize(("acknowledges_first", "loses"), [(False, False), (True, True)])
def test_killed_consumer_loses_messages_only_if_it_acknowledges_before_processing(
    context: ScenarioContext, acknowledges_first: bool, loses: bool
) -> None:
    consumer_spec = ConsumerSpec("consume", "sim.q", ("async",), 50.0, acknowledges_first=acknowledges_first)
    with consuming(context, consumer_spec) as consumers:
        _publish(context, 1.0)
        consumers.kill()
        context.clock.sleep_s(4.0)
    totals = ledger(only(context.history, "publish"), only(context.history, "consume"))
    assert bool(totals.lost) is loses


def test_crashed_consumer_is_recorded_as_failed_with_the_reason(
    context: ScenarioContext, monkeypatch: pytest.MonkeyPatch
) -> None:
    def broken(*_: Any) -> Any:
        raise ZeroDivisionError("broken")

    consumer = context.servers.broker().consumer("sim.q", "async", prefetch=1, seed=1)
    monkeypatch.setattr(type(consumer), "take", broken)
    with consuming(context, ConsumerSpec("consume", "sim.q", ("async",), 50.0)):
        context.clock.sleep_s(0.2)
    (end,) = only(context.history, CONSUMER)
    assert (end.outcome, end.detail["message"]) == (Outcome.FAILED, "ZeroDivisionError: broken")
