"""Declares the contract's exchanges, queues and bindings, and manages dead letters, for the messages-broker service."""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine, Mapping, Sequence
from datetime import datetime
from typing import Any, Final, TypeAlias, TypeVar

from sim.services.contract.problem import Problem, not_found, unavailable
from sim.services.contract.queues import dead_letter_queue, service_queues
from sim.services.framework.broker.amqp import Channel, ChannelClosed, Properties
from sim.services.framework.broker.confirms import ConfirmedPublisher, NotConfirmed
from sim.services.framework.broker.link import Link
from sim.services.framework.service import DeadLetter
from sim.services.framework.settings import BrokerSettings
from sim.services.framework.telemetry.logs import Logs

DEAD_LETTERS_KEPT_S: Final = 7 * 86_400
_NOT_FOUND: Final = 404
_PRECONDITION_FAILED: Final = 406
"""One with that name exists with other arguments."""
_TIMEOUT_S: Final = 20.0
_MOST: Final = 10_000
_Value = TypeVar("_Value")
Binding: TypeAlias = tuple[str, str, Mapping[str, Any]]
"""Exchange, routing key, arguments."""


def exchanges(broker: BrokerSettings) -> tuple[tuple[str, str, Mapping[str, Any]], ...]:
    """Name, type and arguments, in declaration order."""
    unclaimed = f"{broker.dead_letter}.unclaimed"
    return (
        (broker.direct, "direct", {}),
        (broker.topic, "topic", {}),
        (broker.fanout, "fanout", {}),
        (broker.headers, "headers", {}),
        (unclaimed, "fanout", {}),
        (broker.dead_letter, "direct", {"alternate-exchange": unclaimed}),
    )


class BrokerMessaging:
    """Implements Messaging (see ``service.py``). ``declared`` is True once the topology is in place."""

    def __init__(
        self,
        link: Link,
        broker: BrokerSettings,
        deployments: Mapping[str, str],
        publisher: ConfirmedPublisher,
        logs: Logs,
    ) -> None:
        self._link = link
        self._broker = broker
        self._deployments = deployments
        self._publisher = publisher
        self._logs = logs
        self._loop = asyncio.get_running_loop()
        self._taking_out = asyncio.Lock()
        # Declare event queues first: a service reachable by requests may emit events, and every subscriber's queue must
        # exist.
        self._queues = sorted(service_queues(deployments), key=lambda queue: queue.name == queue.owner)
        self._kept: set[str] = set()
        self.declared = asyncio.Event()

    async def set_up(self, _channel: Channel) -> None:
        """Callback for :meth:`Link.keep_channel`: declares the topology again after each reconnection."""
        await self._declare()

    def declare(self) -> None:
        self._wait(self._declare())

    def depths(self) -> Mapping[str, tuple[int, int]]:
        return self._wait(self._depths())

    def dead_letters(self, deployment: str, limit: int) -> Sequence[DeadLetter]:
        return self._wait(self._dead_letters(self._known(deployment), limit))

    def requeue(self, deployment: str, message_ids: Sequence[str] | None = None) -> int:
        return self._wait(self._requeue(self._known(deployment), message_ids))

    async def _declare(self) -> None:
        for name, kind, arguments in exchanges(self._broker):
            await self._ensure_exchange(name, kind, arguments)
        unclaimed, catch_all = f"{self._broker.dead_letter}.unclaimed", f"{self._broker.dead_letter}.queue"
        dead_letters = {"x-queue-type": "quorum", "x-message-ttl": DEAD_LETTERS_KEPT_S * 1000}
        await self._ensure_queue(catch_all, {"x-queue-type": "quorum"}, [(unclaimed, "", {})])
        for deployment in self._deployments.values():
            bound: Binding = (self._broker.dead_letter, deployment, {})
            await self._ensure_queue(dead_letter_queue(deployment), dead_letters, [bound])
        for spec in self._queues:
            bindings = [(self._broker.exchange(b.exchange), b.routing_key, dict(b.arguments)) for b in spec.bindings]
            await self._ensure_queue(spec.name, spec.arguments(self._broker.dead_letter), bindings)
        if not self.declared.is_set():
            self._logs.log("info", "messaging topology declared", queues=len(self._queues))
        self.declared.set()

    async def _ensure_exchange(self, name: str, kind: str, arguments: Mapping[str, Any]) -> None:
        """Declare an exchange only if it does not exist; an existing one keeps its arguments."""
        channel = await self._link.channel()
        try:
            await channel.exchange_exists(name)
        except ChannelClosed as error:
            if error.code != _NOT_FOUND:
                raise
            channel = await self._link.channel()
            await channel.exchange_declare(name, kind, arguments)
        finally:
            channel.close()

    async def _ensure_queue(self, name: str, arguments: Mapping[str, Any], bindings: Sequence[Binding]) -> None:
        """Declare a queue; one that an earlier release declared with other arguments is kept as it is.

        Settings that may change during a queue's life therefore belong in the broker's policies, not in arguments.
        """
        channel = await self._link.channel()
        try:
            await channel.queue_declare(name, arguments)
        except ChannelClosed as error:
            if error.code != _PRECONDITION_FAILED:
                raise
            if name not in self._kept:
                self._logs.log("info", "queue keeps the arguments it was declared with", queue=name, reason=str(error))
                self._kept.add(name)
            channel = await self._link.channel()
        try:
            for exchange, routing_key, wanted in bindings:
                await channel.queue_bind(name, exchange, routing_key, wanted)
        finally:
            channel.close()

    async def _depths(self) -> dict[str, tuple[int, int]]:
        names = [spec.name for spec in self._queues]
        names += [dead_letter_queue(deployment) for deployment in self._deployments.values()]
        names.append(f"{self._broker.dead_letter}.queue")
        found = {}
        channel = await self._link.channel()
        for name in sorted(names):
            try:
                found[name] = await channel.depth(name)
            except ChannelClosed as error:
                if error.code != _NOT_FOUND:
                    raise
                channel = await self._link.channel()
        channel.close()
        return found

    async def _dead_letters(self, deployment: str, limit: int) -> list[DeadLetter]:
        async with self._taking_out:
            channel = await self._link.channel()
            try:
                letters: list[DeadLetter] = []
                tags: list[int] = []
                while len(letters) < limit and (got := await channel.get(dead_letter_queue(deployment))) is not None:
                    method, properties, body = got
                    tags.append(method.delivery_tag)
                    letters.append(read_dead_letter(properties, body))
                for tag in tags:
                    channel.give_back(tag)
                return letters
            finally:
                channel.close()

    async def _requeue(self, deployment: str, message_ids: Sequence[str] | None) -> int:
        """Move only the messages present at the start: one that is dead-lettered again meanwhile is not moved twice."""
        wanted = None if message_ids is None else set(message_ids)
        own = {spec.name for spec in self._queues if spec.owner == deployment}
        queue, moved, kept = dead_letter_queue(deployment), 0, []
        async with self._taking_out:
            channel = await self._link.channel()
            try:
                left = _MOST
                while left and (got := await channel.get(queue)) is not None:
                    method, properties, body = got
                    left = min(left - 1, int(method.message_count))
                    letter = read_dead_letter(properties, body)
                    if (wanted is not None and letter.message_id not in wanted) or letter.queue not in own:
                        kept.append(method.delivery_tag)
                        continue
                    await self._publisher.publish("", letter.queue, body, _original_properties(properties))
                    channel.ack(method.delivery_tag)
                    moved += 1
                for tag in kept:
                    channel.give_back(tag)
            finally:
                channel.close()
        return moved

    def _known(self, deployment: str) -> str:
        if deployment not in self._deployments.values():
            raise not_found(f"The service {deployment}")
        return deployment

    def _wait(self, work: Coroutine[Any, Any, _Value]) -> _Value:
        """Call from a worker thread."""
        doing = asyncio.run_coroutine_threadsafe(work, self._loop)
        try:
            return doing.result(_TIMEOUT_S)
        except (ChannelClosed, NotConfirmed) as error:
            raise unavailable("The broker") from error
        except TimeoutError as error:
            doing.cancel()
            raise Problem(504, f"The broker took longer than {_TIMEOUT_S:g} s.") from error


def read_dead_letter(properties: Any, body: bytes) -> DeadLetter:
    """Reads the broker's ``x-death`` header, whose latest entry comes first."""
    headers = dict(properties.headers or {})
    deaths = [death for death in headers.get("x-death") or () if isinstance(death, Mapping)]
    latest: Mapping[str, Any] = deaths[0] if deaths else {}
    first_at = deaths[-1].get("time") if deaths else None
    return DeadLetter(
        message_id=str(properties.message_id or ""),
        queue=str(latest.get("queue", "")),
        reason=str(latest.get("reason", "")),
        deaths=sum(int(death.get("count", 1)) for death in deaths),
        kind=str(properties.type or ""),
        first_death_at_s=first_at.timestamp() if isinstance(first_at, datetime) else 0.0,
        headers={name: value for name, value in headers.items() if not _is_obituary(name)},
        body=body,
    )


def _original_properties(properties: Any) -> Any:
    """The properties from before the message was dead-lettered, so that its delivery count starts again at 0."""
    headers = {name: value for name, value in (properties.headers or {}).items() if not _is_obituary(name)}
    return Properties(
        content_type=properties.content_type,
        headers=headers,
        delivery_mode=2,
        correlation_id=properties.correlation_id,
        reply_to=properties.reply_to,
        message_id=properties.message_id,
        timestamp=properties.timestamp,
        type=properties.type,
        app_id=properties.app_id,
    )


def _is_obituary(header: str) -> bool:
    return header in {"x-death", "x-delivery-count", "x-acquired-count"} or header.startswith(
        ("x-first-death-", "x-last-death-")
    )
