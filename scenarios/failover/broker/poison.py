"""Messages that crash their consumer or are always requeued: the queue must dead-letter them at its delivery limit."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import ExitStack
from typing import Any

from sim.checks import operations as ops
from sim.documented.load.publishing import PublishSpec, id_of, publish_one
from sim.errors import RigError
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocols.messaging_protocol import Consumer, ReceivedMessage

from ...broker_cleanup import SELF_REMOVAL
from ..checks.poison import CRASHED, NACKED, POISON_PREFIX, PROCESSED, is_poison, judge_poison
from .broker_drills import ASYNC
from .draining import drain

_LIMIT = 3
_GOOD, _POISON_EVERY = 40, 10
_RATE_PER_S = 100.0
_DEADLINE_S = 45.0
_QUIET_S = 1.0
_LOOK_S = 0.1


def _run(context: ScenarioContext, did: str) -> None:
    broker = context.servers.broker()
    queue = f"sim.failover.{context.rng.getrandbits(48):012x}.work"
    dead = f"{queue}.dead-letter"
    arguments: Mapping[str, Any] = {
        **SELF_REMOVAL,
        "x-delivery-limit": _LIMIT,
        "x-dead-letter-exchange": "",
        "x-dead-letter-routing-key": dead,
    }
    with ExitStack() as cleanup:
        for name, given in ((dead, SELF_REMOVAL), (queue, arguments)):
            cleanup.callback(broker.delete_queue, name)
            broker.declare_queue(name, given)
        _publish(context, queue)
        # Prefetch one message, so that a crash counts only against the message that caused it.
        consumer = broker.consumer(queue, ASYNC[0], prefetch=1, seed=context.rng.getrandbits(32))
        cleanup.callback(consumer.close)
        _consume_all(context, consumer, queue, did)
        consumer.close()
        drain(context, broker, queue, ops.DRAIN, ops.DELIVERY)
        drain(context, broker, dead, ops.DRAIN, ops.DEAD)


def _publish(context: ScenarioContext, queue: str) -> None:
    publisher = context.servers.broker().publisher(context.rng.getrandbits(32))
    try:
        for number in range(_GOOD):
            prefix = POISON_PREFIX if number % _POISON_EVERY == _POISON_EVERY // 2 else "m"
            spec = PublishSpec(ops.PUBLISH, queue, prefix, _RATE_PER_S)
            publish_one(context, publisher, spec, number, context.clock.now_s())
    finally:
        publisher.close()


def _consume_all(context: ScenarioContext, consumer: Consumer, queue: str, did: str) -> None:
    """Consume until no message arrives for a while.

    Raises RigError at the deadline, so that an endless loop cannot block the run.
    """
    ends_s = context.clock.now_s() + _DEADLINE_S
    heard_s = context.clock.now_s()
    while context.clock.now_s() - heard_s < _QUIET_S:
        for taken in consumer.take(_LOOK_S):
            heard_s = context.clock.now_s()
            _handle(context, consumer, queue, did, taken)
        if context.clock.now_s() >= ends_s:
            raise RigError(f"Queue {queue} was still delivering after {_DEADLINE_S:g} s.")


def _handle(context: ScenarioContext, consumer: Consumer, queue: str, did: str, taken: ReceivedMessage) -> None:
    message = id_of(taken.body)
    what = did if is_poison(message) else PROCESSED
    context.record(
        ops.DELIVERY, queue, Outcome.OK, actor="consumer", id=message, did=what, failed_before=taken.deliveries
    )
    if what == CRASHED:
        consumer.die()
    elif what == NACKED:
        consumer.reject(taken, requeue=True)
    else:
        consumer.acknowledge(taken)


def _scenario(name: str, claim: str, did: str, source: str) -> Scenario:
    return Scenario(
        name=f"failover/{name}",
        claim=claim,
        section="6",
        needs=("rabbitmq",),
        run=lambda context: _run(context, did),
        judge=judge_poison(did, _LIMIT),
        essential=False,
        source=source,
        parameters={"delivery_limit": float(_LIMIT), "messages": float(_GOOD)},
    )


SCENARIOS: tuple[Scenario, ...] = (
    _scenario(
        "consumer-crash-loop",
        "A message that always crashes its consumer is dead-lettered at the delivery limit; the others are processed.",
        CRASHED,
        "RabbitMQ documentation, Quorum Queues, Poison Message Handling",
    ),
    _scenario(
        "consumer-nack-loop",
        "A message that its consumer always requeues is dead-lettered at the delivery limit; the others are processed.",
        NACKED,
        "RabbitMQ documentation, Quorum Queues, Poison Message Handling; rejected, not nacked",
    ),
)
