"""AMQP drivers side by side, with requests and replies as the services exchange them: why they use the one they do.

One process asks and one answers, both with the same driver, over the same broker and queue. Compared is what a request
costs the two of them; on few cores the rate also depends on the broker's share.
"""

from __future__ import annotations

import asyncio
import multiprocessing
import time
from collections.abc import Awaitable, Callable, Mapping
from pathlib import Path
from typing import Any

import aio_pika
import docker
import uvloop

from sim.documented.containers.stack import open_stack
from sim.services.framework.broker.amqp import Channel, Properties, connect
from sim.services.framework.settings import BrokerSettings
from tests.bench.gateway import _process_cpu_s
from tests.bench.measuring import STACK, Figure, keep, sim
from tests.bench.peers.bare_amqp import EXCHANGE, QUEUE, Broker, declare_echo, open_channel

_BODY = b'{"service": "bench", "pod": "bench-0"}'
_REPLY_TO = "amq.rabbitmq.reply-to"
_PREFETCH, _UNDER_WAY = 64, 32
_ROUND_S, _START_S = 6.0, 20.0

Answered = Callable[[], None]
Ask = Callable[[], Awaitable[None]]
"""Sends one request."""


async def _services_channel(broker: Broker) -> Channel:
    names = dict.fromkeys(("direct", "topic", "fanout", "headers", "dead_letter"), EXCHANGE)
    settings = BrokerSettings(
        ((broker.host, broker.port),), broker.vhost, broker.user, broker.password, heartbeat_s=60, **names
    )
    connection = await connect(settings, broker.host, broker.port, "bench")
    return await connection.channel()


async def _services_ask(broker: Broker, answered: Answered) -> Ask:
    channel = await _services_channel(broker)
    await channel.consume(_REPLY_TO, lambda *_: answered(), auto_ack=True)

    async def ask() -> None:
        channel.publish(EXCHANGE, QUEUE, b"", Properties(reply_to=_REPLY_TO, correlation_id="1", type="request"))

    return ask


async def _services_echo(broker: Broker) -> None:
    channel = await _services_channel(broker)
    await channel.prefetch(_PREFETCH)

    def answer(_: Any, method: Any, properties: Any, _body: bytes) -> None:
        channel.publish("", properties.reply_to, _BODY, Properties(correlation_id=properties.correlation_id))
        channel.ack(method.delivery_tag)

    await channel.consume(QUEUE, answer)


async def _pika_ask(broker: Broker, answered: Answered) -> Ask:
    channel = await open_channel(broker)
    consuming = asyncio.get_running_loop().create_future()
    channel.basic_consume(_REPLY_TO, lambda *_: answered(), auto_ack=True, callback=consuming.set_result)
    await consuming

    async def ask() -> None:
        properties = Properties(reply_to=_REPLY_TO, correlation_id="1", type="request")
        channel.basic_publish(EXCHANGE, QUEUE, b"", properties)

    return ask


async def _pika_echo(broker: Broker) -> None:
    channel = await open_channel(broker)
    channel.basic_qos(prefetch_count=_PREFETCH)

    def answer(_: Any, method: Any, properties: Any, _body: bytes) -> None:
        channel.basic_publish("", properties.reply_to, _BODY, Properties(correlation_id=properties.correlation_id))
        channel.basic_ack(method.delivery_tag)

    consuming = asyncio.get_running_loop().create_future()
    channel.basic_consume(QUEUE, answer, callback=consuming.set_result)
    await consuming


async def _aio_pika_channel(broker: Broker) -> Any:
    connection = await aio_pika.connect(
        host=broker.host, port=broker.port, virtualhost=broker.vhost, login=broker.user, password=broker.password
    )
    return await connection.channel(publisher_confirms=False)


async def _aio_pika_ask(broker: Broker, answered: Answered) -> Ask:
    channel = await _aio_pika_channel(broker)
    exchange = await channel.get_exchange(EXCHANGE, ensure=False)
    replies = await channel.get_queue(_REPLY_TO, ensure=False)

    async def hear(_: Any) -> None:
        answered()

    await replies.consume(hear, no_ack=True)

    async def ask() -> None:
        message = aio_pika.Message(b"", reply_to=_REPLY_TO, correlation_id="1", type="request")
        await exchange.publish(message, QUEUE, mandatory=False)

    return ask


async def _aio_pika_echo(broker: Broker) -> None:
    channel = await _aio_pika_channel(broker)
    await channel.set_qos(prefetch_count=_PREFETCH)
    queue = await channel.get_queue(QUEUE, ensure=False)

    async def answer(message: Any) -> None:
        reply = aio_pika.Message(_BODY, correlation_id=message.correlation_id)
        await channel.default_exchange.publish(reply, message.reply_to, mandatory=False)
        await message.ack()

    await queue.consume(answer)


_SERVICES = "the services' own connection"
_DRIVERS: Mapping[str, tuple[Callable[..., Any], Callable[..., Any]]] = {
    _SERVICES: (_services_ask, _services_echo),
    "pika": (_pika_ask, _pika_echo),
    "aio-pika": (_aio_pika_ask, _aio_pika_echo),
}


def measure(client: docker.DockerClient, rounds: int, reports: Path) -> None:
    """One small stack, ``rounds`` of each driver in turn."""
    found: list[dict[str, float]] = []
    try:
        sim("up", "--stack", STACK, "--only", "rabbitmq", "--limits", "none")
        stack = open_stack(client, STACK)
        node = stack.plan.of_kind("rabbitmq")[0]
        declare_echo(stack.servers.broker(), node.name)
        secret = stack.secrets[node.facts["password_secret"]]
        broker = Broker(node.address, node.port("amqp").number, node.facts["vhost"], node.facts["user"], secret)
        for _ in range(rounds):
            found.append({name: _cost_s(name, broker) for name in _DRIVERS})
            print({name: f"{1e6 * cost:.0f} µs" for name, cost in found[-1].items()}, flush=True)
    finally:
        sim("down", "--stack", STACK)
    figures = [
        Figure(f"CPU a request, {_SERVICES} ÷ {name}", "≤", 1, [f[_SERVICES] / f[name] for f in found])
        for name in _DRIVERS
        if name != _SERVICES
    ]
    keep("AMQP drivers", figures, {"cpu_s": found}, reports)


def _cost_s(driver: str, broker: Broker) -> float:
    """CPU seconds of both processes for one request."""
    context = multiprocessing.get_context("spawn")
    ready = context.Event()
    echo = context.Process(target=_serve, args=(driver, broker, ready), daemon=True)
    echo.start()
    try:
        if not ready.wait(_START_S):
            raise SystemExit(f"the echo by {driver} did not start within {_START_S:g} s")
        before_s = time.process_time() + _process_cpu_s(int(echo.pid or 0))
        answers = uvloop.run(_asked(driver, broker))
        return (time.process_time() + _process_cpu_s(int(echo.pid or 0)) - before_s) / answers
    finally:
        echo.kill()
        echo.join(5)


def _serve(driver: str, broker: Broker, ready: Any) -> None:
    async def serve() -> None:
        await _DRIVERS[driver][1](broker)
        ready.set()
        await asyncio.Event().wait()

    uvloop.run(serve())


async def _asked(driver: str, broker: Broker) -> int:
    """How many were answered, with :data:`_UNDER_WAY` unanswered at any time."""
    answers = 0
    room = asyncio.Semaphore(_UNDER_WAY)

    def answered() -> None:
        nonlocal answers
        answers += 1
        room.release()

    ask = await _DRIVERS[driver][0](broker, answered)
    ends_s = time.monotonic() + _ROUND_S
    while time.monotonic() < ends_s:
        await room.acquire()
        await ask()
    return answers
