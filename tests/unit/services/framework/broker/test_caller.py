"""Requests over RabbitMQ end with a reply, with ``Unavailable`` (surely not handled) or with ``Unsure``."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any, cast

import pytest

from sim.services.framework.broker.amqp import ChannelClosed, Properties
from sim.services.framework.broker.caller import Caller, RawReply, TimedOut, Unavailable, Unsure
from sim.services.framework.broker.link import Link


class FakeLink:
    """A link and its channel in one, which records published messages."""

    def __init__(self) -> None:
        self.is_up, self.is_open, self.state, self.reason = True, True, "up", ""
        self.sent: list[Any] = []
        self.returned: Any = None
        self.on_message: Any = None

    def keep_channel(self, _name: str, set_up: Any, lost: Any) -> None:
        self.set_up, self.lost = set_up, lost

    def on_returned(self, returned: Any) -> None:
        self.returned = returned

    async def consume(self, _queue: str, on_message: Any, *, auto_ack: bool) -> str:
        assert auto_ack
        self.on_message = on_message
        return "tag"

    def publish(self, exchange: str, key: str, body: bytes, properties: Any, *, mandatory: bool) -> None:
        if not self.is_open:
            raise ChannelClosed(0, "gone")
        self.sent.append((exchange, key, body, properties, mandatory))

    def reply(self, number: int, headers: dict[str, Any] | None) -> None:
        properties = Properties(correlation_id=self.sent[number][3].correlation_id, headers=headers)
        self.on_message(None, None, properties, b"{}")


def _ask(caller: Caller, timeout_s: float = 60.0) -> Awaitable[RawReply]:
    return asyncio.ensure_future(
        caller.ask(
            "orders-service",
            "GET",
            "/x",
            query="",
            body=b"",
            identity_json=None,
            message_id="m",
            traceparent="t",
            timeout_s=timeout_s,
            tracestate="a=1",
        )
    )


def _run_steps(steps: Callable[[FakeLink, Caller], Awaitable[None]]) -> Caller:
    async def run() -> Caller:
        link = FakeLink()
        caller = Caller(cast("Link", link), "ecommerce.direct", "api-gateway")
        await link.set_up(link)
        await steps(link, caller)
        return caller

    return asyncio.run(run())


def test_replies_in_any_order_reach_their_own_requests() -> None:
    async def steps(link: FakeLink, caller: Caller) -> None:
        first, second = _ask(caller), _ask(caller)
        await asyncio.sleep(0)
        assert caller.in_flight["orders-service"] == 2
        link.reply(1, {"status": 201})
        link.reply(0, {"status": 200, "retry-after": 3})
        assert [(await first).status, (await second).status] == [200, 201]
        assert (await first).retry_after_s == 3
        exchange, key, _, properties, mandatory = link.sent[0]
        assert (exchange, key, mandatory, properties.app_id) == (
            "ecommerce.direct",
            "orders-service",
            True,
            "api-gateway",
        )
        assert properties.headers["deadline"] > 10**12
        assert (properties.headers["traceparent"], properties.headers["tracestate"]) == ("t", "a=1")

    assert _run_steps(steps).in_flight["orders-service"] == 0


def test_reply_after_the_timeout_is_counted_and_dropped() -> None:
    async def steps(link: FakeLink, caller: Caller) -> None:
        with pytest.raises(TimedOut):
            await _ask(caller, timeout_s=0.01)
        link.reply(0, {"status": 200})
        assert caller.late == 1

    assert _run_steps(steps).in_flight["orders-service"] == 0


def test_request_returned_as_unroutable_is_unavailable_at_once() -> None:
    async def steps(link: FakeLink, caller: Caller) -> None:
        request = _ask(caller)
        await asyncio.sleep(0)
        link.returned(link.sent[0][3], b"")
        with pytest.raises(Unavailable):
            await request

    _run_steps(steps)


def test_lost_channel_makes_open_requests_unsure_and_new_ones_unavailable() -> None:
    """The open requests may have been handled."""

    async def steps(link: FakeLink, caller: Caller) -> None:
        request = _ask(caller)
        await asyncio.sleep(0)
        link.lost("gone")
        with pytest.raises(Unsure):
            await request
        with pytest.raises(Unavailable):
            await _ask(caller)
        await link.set_up(link)
        link.is_open = False
        with pytest.raises(Unavailable):
            await _ask(caller)

    assert _run_steps(steps).in_flight["orders-service"] == 0


def test_nothing_is_sent_while_the_broker_blocks_the_connection() -> None:
    """It would deliver the request later, when nobody waits for the reply any more."""

    async def steps(link: FakeLink, caller: Caller) -> None:
        link.is_up = False
        with pytest.raises(Unavailable):
            await _ask(caller)
        assert link.sent == []

    _run_steps(steps)


@pytest.mark.parametrize("headers", [None, {}, {"status": "200"}, {"status": 42}])
def test_reply_without_a_valid_status_is_unsure(headers: dict[str, Any] | None) -> None:
    """The request was handled, but its result is unknown."""

    async def steps(link: FakeLink, caller: Caller) -> None:
        request = _ask(caller)
        await asyncio.sleep(0)
        link.reply(0, headers)
        with pytest.raises(Unsure):
            await request

    _run_steps(steps)
