"""Publishing with confirms: each message is confirmed, surely not confirmed, or unsure."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any, cast

import pytest

from sim.services.framework.broker.amqp import Properties
from sim.services.framework.broker.confirms import ConfirmedPublisher, NotConfirmed
from sim.services.framework.broker.link import Link


class FakeLink:
    """A link and its channel in one. Tests act as the broker with ``send_confirm`` and ``returned``."""

    def __init__(self) -> None:
        self.is_up, self.state, self.reason = True, "up", ""
        self.sent: list[Any] = []
        self.settle: Any = None
        self.returned: Any = None
        self.is_closed = False

    def close(self) -> None:
        self.is_closed = True

    def keep_channel(self, _name: str, set_up: Any, lost: Any) -> None:
        self.set_up, self.lost = set_up, lost

    def on_returned(self, returned: Any) -> None:
        self.returned = returned

    async def confirm(self, settled: Any) -> None:
        self.settle = settled

    def send_confirm(self, tag: int, *, multiple: bool = False, acknowledged: bool = True) -> None:
        self.settle(tag, multiple, acknowledged)

    def publish(self, _exchange: str, _key: str, _body: bytes, properties: Any, *, mandatory: bool) -> None:
        assert mandatory
        self.sent.append(properties)


def _run_steps(steps: Callable[[FakeLink, list[asyncio.Task[None]]], Awaitable[None]]) -> list[str]:
    """Publish three messages, run the steps, and return how each message ended."""

    async def run() -> list[str]:
        link = FakeLink()
        publisher = ConfirmedPublisher(cast("Link", link))
        await link.set_up(link)
        tasks = [
            asyncio.ensure_future(publisher.publish("x", "k", b"", Properties(message_id=f"m-{n}"))) for n in range(3)
        ]
        await asyncio.sleep(0)
        await steps(link, tasks)
        results = await asyncio.gather(*tasks, return_exceptions=True)
        return [_outcome(result) for result in results]

    return asyncio.run(run())


def _outcome(result: object) -> str:
    if isinstance(result, NotConfirmed):
        return "unsure" if result.unsure else "no"
    return "yes" if result is None else repr(result)


def test_multiple_flag_confirms_all_messages_up_to_the_tag() -> None:
    async def steps(link: FakeLink, _tasks: Any) -> None:
        link.send_confirm(3, multiple=True)

    assert _run_steps(steps) == ["yes", "yes", "yes"]


def test_confirms_and_nacks_may_arrive_in_any_order() -> None:
    async def steps(link: FakeLink, _tasks: Any) -> None:
        link.send_confirm(2)
        link.send_confirm(1, acknowledged=False)
        assert not link.is_closed, "a message still waits for its confirm"
        link.send_confirm(3)
        assert link.is_closed, "the next attempt needs a new channel"

    assert _run_steps(steps) == ["no", "yes", "yes"]


def test_returned_message_is_not_confirmed() -> None:
    """The broker returns an unroutable message and acknowledges it all the same."""

    async def steps(link: FakeLink, _tasks: Any) -> None:
        link.returned(link.sent[1], b"")
        link.send_confirm(3, multiple=True)

    assert _run_steps(steps) == ["yes", "no", "yes"]


def test_unconfirmed_messages_of_a_lost_channel_are_unsure() -> None:
    """They may have arrived, so publishing them again may duplicate them."""

    async def steps(link: FakeLink, _tasks: Any) -> None:
        link.send_confirm(1)
        link.lost("gone")

    assert _run_steps(steps) == ["yes", "unsure", "unsure"]


def test_publishing_without_a_channel_is_surely_not_confirmed() -> None:
    """The message can be published again later, without a duplicate."""

    async def run() -> None:
        link = FakeLink()
        publisher = ConfirmedPublisher(cast("Link", link))
        with pytest.raises(NotConfirmed) as raised:
            await publisher.publish("x", "k", b"", Properties(message_id="m"))
        assert (raised.value.unsure, publisher.is_ready, link.sent) == (False, False, [])

    asyncio.run(run())
