"""Declaring exchanges and queues, the depth of a queue, and dead letters."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from collections.abc import Set as AbstractSet
from datetime import UTC, datetime
from types import SimpleNamespace
from typing import Any, cast

import pytest

from sim.services.contract.queues import service_queues
from sim.services.framework.broker.amqp import Channel, ChannelClosed, Properties
from sim.services.framework.broker.confirms import ConfirmedPublisher
from sim.services.framework.broker.link import Link
from sim.services.framework.broker.messaging import BrokerMessaging, _original_properties, exchanges, read_dead_letter
from sim.services.framework.settings import read_settings
from sim.services.framework.telemetry.logs import Logs
from tests.unit.services.framework.environment import COMPLETE

BROKER = read_settings(COMPLETE).broker
DEPLOYMENTS = {key: f"{key}-service" for key in ("orders", "products", "payments", "newsletters")}


class _Channel:
    """Records its calls in order. Declaring a queue that is in ``conflicting`` fails with ``code``."""

    def __init__(self, done: list[tuple[str, Any]], conflicting: AbstractSet[str], code: int) -> None:
        self.done = done
        self._conflicting = conflicting
        self._code = code

    def __getattr__(self, name: str) -> Any:
        async def operation(*arguments: Any) -> None:
            if name == "queue_declare" and arguments[0] in self._conflicting:
                raise ChannelClosed(self._code, "PRECONDITION_FAILED - inequivalent arg")
            self.done.append((name, arguments))

        return operation

    def close(self) -> None:
        pass


class _Letters:
    """A channel that returns dead letters, each given as its tag and the number of messages behind it."""

    def __init__(self, letters: Sequence[tuple[str, int]]) -> None:
        self.done: list[tuple[str, Any]] = []
        self._letters = list(letters)

    async def get(self, _queue: str) -> Any:
        if not self._letters:
            return None
        tag, remaining = self._letters.pop(0)
        return SimpleNamespace(delivery_tag=tag, message_count=remaining), DEAD, b"body"

    def ack(self, *arguments: Any) -> None:
        self.done.append(("ack", arguments))

    def close(self) -> None:
        pass


def _messaging(channel: Callable[[], Any]) -> BrokerMessaging:
    async def opened() -> Any:
        return channel()

    async def published(*_arguments: Any) -> None:
        pass

    logs = cast("Logs", SimpleNamespace(log=lambda *_a, **_k: None))
    publisher = cast("ConfirmedPublisher", SimpleNamespace(publish=published))
    return BrokerMessaging(cast("Link", SimpleNamespace(channel=opened)), BROKER, DEPLOYMENTS, publisher, logs)


def _declared(conflicting: AbstractSet[str] = frozenset(), code: int = 406) -> list[tuple[str, Any]]:
    done: list[tuple[str, Any]] = []

    async def declare() -> None:
        await _messaging(lambda: _Channel(done, conflicting, code))._declare()

    asyncio.run(declare())
    return done


def _requeued(letters: Sequence[tuple[str, int]]) -> tuple[int, list[tuple[str, Any]]]:
    channel = _Letters(letters)

    async def requeue() -> int:
        return await _messaging(lambda: channel)._requeue("orders-service", None)

    return asyncio.run(requeue()), channel.done


async def _depth(counts: tuple[int, int], remaining: int | None) -> tuple[tuple[int, int], list[str]]:
    """The depth of a queue that reports ``counts`` when declared.

    ``remaining``: the messages behind the one that ``basic.get`` returns; None if it returns none.
    """
    done: list[str] = []

    class Driver:
        is_open = True

        def __getattr__(self, name: str) -> Any:
            return lambda *_arguments, **_named: done.append(name)

        def add_callback(self, empty: Callable[[Any], None], *_arguments: Any, **_named: Any) -> None:
            self.empty = empty

        def queue_declare(self, _queue: str, *, callback: Callable[[Any], None], passive: bool) -> None:
            assert passive
            callback(SimpleNamespace(method=SimpleNamespace(message_count=counts[0], consumer_count=counts[1])))

        def basic_get(self, _queue: str, got: Callable[..., None]) -> None:
            if remaining is None:
                self.empty(None)
            else:
                got(None, SimpleNamespace(delivery_tag=1, message_count=remaining), None, b"")

    channel = Channel(Driver())
    done.clear()
    return await channel.depth("orders-service"), done


def test_unroutable_dead_letters_go_to_an_alternate_exchange() -> None:
    """That exchange must exist before the one that refers to it."""
    names = [name for name, _, _ in exchanges(BROKER)]
    kinds = {name: (kind, dict(arguments)) for name, kind, arguments in exchanges(BROKER)}
    unclaimed = "ecommerce.dead-letter.unclaimed"
    assert kinds["ecommerce.dead-letter"] == ("direct", {"alternate-exchange": unclaimed})
    assert kinds[unclaimed] == ("fanout", {})
    assert names.index(unclaimed) < names.index("ecommerce.dead-letter")


def test_request_queues_are_declared_last_and_bound_by_name() -> None:
    """A service that can receive requests may publish events, so their queues must exist by then."""
    queues = [arguments[0] for name, arguments in _declared() if name == "queue_declare"]
    dead = [name for name in queues if name.endswith(".dead-letter")]
    events = [name for name in queues if name.endswith(".events")]
    requests = [name for name in queues if name in DEPLOYMENTS.values()]
    assert queues == ["ecommerce.dead-letter.queue", *dead, *events, *requests]
    assert len(requests) == len(dead) == 4
    assert {spec.name for spec in service_queues(DEPLOYMENTS)} == {*events, *requests}
    bound = [arguments for name, arguments in _declared() if name == "queue_bind"]
    assert ("orders-service", "ecommerce.direct", "orders-service", {}) in bound
    assert ("orders-service.dead-letter", "ecommerce.dead-letter", "orders-service", {}) in bound


def test_queues_are_quorum_queues_and_request_queues_have_a_delivery_limit() -> None:
    """A broker policy decides about the limit of dead-letter queues."""
    arguments = {args[0]: args[1] for name, args in _declared() if name == "queue_declare"}
    assert {given["x-queue-type"] for given in arguments.values()} == {"quorum"}
    assert arguments["orders-service"]["x-delivery-limit"] == 5
    assert arguments["orders-service"]["x-dead-letter-routing-key"] == "orders-service"
    assert arguments["orders-service.dead-letter"] == {"x-queue-type": "quorum", "x-message-ttl": 7 * 86_400_000}


def test_queue_that_exists_with_other_arguments_is_kept_and_bound() -> None:
    """Error 406 means that an earlier release declared it. Other errors are raised."""
    done = _declared(conflicting={"orders-service.dead-letter"})
    bound = [arguments[0] for name, arguments in done if name == "queue_bind"]
    assert {"orders-service.dead-letter", "orders-service", "payments-service"} <= set(bound)
    with pytest.raises(ChannelClosed):
        _declared(conflicting={"orders-service"}, code=403)


def test_requeueing_stops_after_the_messages_that_were_there_at_first() -> None:
    """It relies on ``basic.get``, because a reported depth of 0 may only mean that the queue has no leader."""
    letters = [("a", 1), ("b", 0), ("back again", 0)]
    moved, channel = _requeued(letters)
    assert (moved, [arguments[0] for name, arguments in channel if name == "ack"]) == (2, ["a", "b"])
    assert _requeued([])[0] == 0


def test_reported_depth_of_zero_is_checked_with_basic_get() -> None:
    """It may only mean that the queue has no leader at the moment."""
    assert asyncio.run(_depth((0, 0), None)) == ((0, 0), [])
    assert asyncio.run(_depth((0, 0), 4)) == ((5, 0), ["basic_nack"])
    assert asyncio.run(_depth((0, 1), 4)) == ((0, 1), [])


DEATH = {"count": 1, "reason": "rejected", "queue": "orders-service", "time": datetime(2026, 1, 2, tzinfo=UTC)}
DEAD = Properties(
    message_id="m",
    type="request",
    headers={"x-death": [DEATH], "x-first-death-reason": "rejected", "x-delivery-count": 4, "path": "/x"},
)


def test_dead_letter_has_its_queue_reason_and_time_from_the_x_death_header() -> None:
    letter = read_dead_letter(DEAD, b"body")
    assert (letter.queue, letter.reason, letter.deaths, letter.kind) == ("orders-service", "rejected", 1, "request")
    assert letter.first_death_at_s == datetime(2026, 1, 2, tzinfo=UTC).timestamp()
    assert letter.headers == {"path": "/x"}
    assert read_dead_letter(Properties(), b"").reason == ""


def test_requeued_message_loses_the_headers_of_its_death() -> None:
    """So its deliveries are counted from the start."""
    again = _original_properties(DEAD)
    assert (again.headers, again.message_id, again.type, again.delivery_mode) == ({"path": "/x"}, "m", "request", 2)
