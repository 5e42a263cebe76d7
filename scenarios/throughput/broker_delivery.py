"""Sends messages through a quorum queue to a consumer at a fixed rate, like PerfTest: confirms, prefetch, one size."""

from __future__ import annotations

import threading
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from functools import partial

from sim.checks.statistics.load_history import CONTROL
from sim.errors import RigError, Unreachable
from sim.history import Outcome
from sim.load.direct import DirectLoad
from sim.load.open_loop import Segment
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocols.messaging_protocol import BrokerCluster, Consumer, Publisher
from sim.support.waiting import poll

from ..broker_cleanup import SELF_REMOVAL
from .checks.direct import MEASURED_S, judge_broker_delivery
from .direct import CONTROL_S, STALL_S, stall_actions, usual_segments
from .recording import record

RATE_PER_S = 60.0
# The in-memory model has a processing time per message, and runs many times faster than real time.
MODELLED_RATE_PER_S, MODELLED_S = 8.0, 45.0
PUBLISHERS = 4
PREFETCH = 100
BODY_BYTES = 1024
_WAIT_S = 0.05
_JOIN_TIMEOUT_S = 10.0
_LEADER_DEADLINE_S = 30.0


@dataclass(slots=True)
class _Delivery:
    """The consumer. ``arrived_s`` has the arrival times in the current segment, by message number."""

    consumer: Consumer
    context: ScenarioContext
    segment: str = ""
    arrived_s: dict[int, float] = field(default_factory=dict)
    stop: threading.Event = field(default_factory=threading.Event)
    failures: list[str] = field(default_factory=list)

    def begin(self, segment: str) -> None:
        self.segment = segment
        self.arrived_s.clear()

    def take(self, wait_s: float) -> None:
        for taken in self.consumer.take(wait_s):
            now_s = self.context.clock.now_s()
            self.consumer.acknowledge(taken)
            segment, _, number = taken.body.rstrip(b".").decode().rpartition("-")
            if segment == self.segment:
                self.arrived_s.setdefault(int(number), now_s)

    def serve(self) -> None:
        try:
            while not self.stop.is_set():
                self.take(_WAIT_S)
        except Exception as error:  # noqa: BLE001 - a dead consumer must show, whatever killed it
            self.failures.append(f"{type(error).__name__}: {error}")


def run(context: ScenarioContext) -> None:
    broker = context.servers.broker()
    queue = f"sim.throughput.{context.rng.getrandbits(48):012x}"
    with ExitStack() as cleanup:
        cleanup.callback(broker.delete_queue, queue)
        broker.declare_queue(queue, {**SELF_REMOVAL, "x-queue-type": "quorum"}, node=context.rng.choice(broker.nodes))
        leader = _leader(context, broker, queue)
        consumer = broker.consumer(queue, "async", prefetch=PREFETCH, seed=context.rng.getrandbits(32))
        delivery = _Delivery(consumer, context)
        cleanup.enter_context(_consuming(delivery, modelled=context.servers.modelled))
        publishers = [broker.publisher(context.rng.getrandbits(32)) for _ in range(PUBLISHERS)]
        for publisher in publishers:
            cleanup.callback(publisher.close)
        segments = (
            usual_segments(MODELLED_RATE_PER_S, MODELLED_S) if context.servers.modelled else usual_segments(RATE_PER_S)
        )
        _drive(context, (queue, leader), delivery, publishers, segments)


def _drive(
    context: ScenarioContext,
    where: tuple[str, str],
    delivery: _Delivery,
    publishers: Sequence[Publisher],
    segments: Sequence[Segment],
) -> None:
    queue, leader = where
    workers = [partial(_publish, publisher, queue, delivery) for publisher in publishers]
    engine = DirectLoad(
        workers, context.clock, context.rng, modelled=context.servers.modelled, arrived_s=delivery.arrived_s
    )
    with ExitStack() as fault:
        stall = stall_actions(context, fault, leader)
        for segment in segments:
            delivery.begin(segment.name)
            report = engine.play(segment, stall if segment.name == CONTROL else ())
            if delivery.failures:
                raise RigError(f"The consumer failed: {delivery.failures[0]}.")
            record(context, engine.name, queue, report, prefetch=PREFETCH, body_bytes=BODY_BYTES)


def _publish(publisher: Publisher, queue: str, delivery: _Delivery, number: int) -> str:
    body = f"{delivery.segment}-{number}".encode().ljust(BODY_BYTES, b".")
    confirm = publisher.publish("", queue, body)
    if delivery.context.servers.modelled:
        delivery.take(0.0)  # the in-memory model has no consumer thread
    if confirm.outcome is not Outcome.OK:
        raise Unreachable(f"not confirmed: {confirm.message}")
    return "message"


@contextmanager
def _consuming(delivery: _Delivery, *, modelled: bool) -> Iterator[None]:
    thread = threading.Thread(target=delivery.serve, name="consumer", daemon=True)
    if not modelled:
        thread.start()
    try:
        yield
    finally:
        delivery.stop.set()
        if not modelled:
            thread.join(_JOIN_TIMEOUT_S)
        delivery.consumer.close()


def _leader(context: ScenarioContext, broker: BrokerCluster, queue: str) -> str:
    """The queue's leader, waiting until it has one. Raises Unreachable after the deadline."""
    leader = poll(
        lambda: str((broker.queue(queue) or {}).get("leader", "")), context.clock, deadline_s=_LEADER_DEADLINE_S
    )
    if not leader:
        raise Unreachable(f"Queue {queue} got no leader within {_LEADER_DEADLINE_S:g} s.")
    return leader


BROKER_DELIVERY = Scenario(
    name="throughput/broker-delivery",
    claim="A quorum queue delivers messages from publisher to consumer at a minimum rate, 99 % within a second "
    "of their scheduled time.",
    section="6",
    needs=("rabbitmq",),
    run=run,
    judge=judge_broker_delivery,
    essential=False,
    source="RabbitMQ PerfTest (confirms, --qos, --size, --rate); document, section 9 (alert above 1 s)",
    parameters={
        "rate_per_s": RATE_PER_S,
        "publishers": float(PUBLISHERS),
        "prefetch": float(PREFETCH),
        "body_bytes": float(BODY_BYTES),
        "measured_s": MEASURED_S,
        "control_s": CONTROL_S,
        "stall_s": STALL_S,
    },
)
