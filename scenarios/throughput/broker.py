"""Publishes to a quorum queue at a fixed open-loop rate, and measures whether and how fast messages are confirmed."""

from __future__ import annotations

from sim.checks import operations as ops
from sim.documented.load.publishing import PublishSpec, pipelining
from sim.errors import RigError, SimError
from sim.faults.pause import Pause
from sim.history import Outcome
from sim.load.open_loop import Segment
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocols.messaging_protocol import BrokerCluster
from sim.support.waiting import poll

from ..broker_cleanup import SELF_REMOVAL
from .checks.broker import CONTROL, MEASURED, WARM_UP, judge_throughput

RATE_PER_S = 200.0
MODELLED_RATE_PER_S = 25.0
"""Enough messages for a 99th percentile, at a rate that the model in memory computes in seconds."""
WARM_UP_S = 3.0
MEASURED_S = 15.0
CONTROL_S = 4.0
CONTROL_RATE_PER_S = 50.0
STALL_S = 1.0
BODY_BYTES = 1024
WINDOW = 10_000
"""More than are sent in any segment: a slow broker never delays the next messages, as a full window would."""
_ENGINE = "pipeline"
_STORED_DEADLINE_S = 10.0
_OPS = {WARM_UP: ops.WARM_UP_PUBLISH, MEASURED: ops.PUBLISH, CONTROL: ops.CONTROL_PUBLISH}


def run(context: ScenarioContext) -> None:
    broker = context.servers.broker()
    queue = f"sim.throughput.{context.rng.getrandbits(48):012x}"
    rate_per_s = MODELLED_RATE_PER_S if context.servers.modelled else RATE_PER_S
    segments = (
        Segment(WARM_UP, rate_per_s, WARM_UP_S),
        Segment(MEASURED, rate_per_s, MEASURED_S),
        Segment(CONTROL, CONTROL_RATE_PER_S, CONTROL_S),
    )
    try:
        broker.declare_queue(queue, {**SELF_REMOVAL, "x-queue-type": "quorum"}, node=context.rng.choice(broker.nodes))
        confirmed = sum(_publish(context, broker, queue, segment) for segment in segments)
        _count_stored(context, broker, queue, confirmed)
    finally:
        broker.delete_queue(queue)


def _publish(context: ScenarioContext, broker: BrokerCluster, queue: str, segment: Segment) -> int:
    """Publish and record one segment. Returns how many of its messages were confirmed."""
    spec = PublishSpec(
        _OPS[segment.name],
        queue,
        segment.name,
        segment.rate_per_s,
        persistent=True,
        window=WINDOW,
        body_bytes=BODY_BYTES,
    )
    with pipelining(context, broker.pipeline(context.rng.getrandbits(32)), spec) as progress:
        if segment.name == CONTROL:
            _stall(context, broker, queue)
        context.clock.sleep_s(progress.began_s + segment.duration_s - context.clock.now_s())
        ended_s = context.clock.now_s()
    if progress.failure:
        raise RigError(f"The load generator failed: {progress.failure}.")
    confirmed = len(progress.confirmed_sent_s)
    context.record_at(
        ended_s,
        ops.SEGMENT,
        queue,
        Outcome.OK,
        actor=spec.actor,
        name=segment.name,
        engine=_ENGINE,
        body_bytes=BODY_BYTES,
        rate_per_s=segment.rate_per_s,
        duration_s=round(ended_s - progress.began_s, 6),
        due=progress.attempted + progress.skipped,
        unsent=progress.skipped,
        cpu_share=round(progress.cpu_s / segment.duration_s, 4),
        in_flight_max=progress.in_flight_max,
        confirmed=confirmed,
    )
    return confirmed


def _stall(context: ScenarioContext, broker: BrokerCluster, queue: str) -> None:
    """The control: pause the queue's leader for a while during a separate segment.

    If the queue has no leader, it confirms nothing anyway, which the measured segment already shows.
    """
    context.clock.sleep_s(STALL_S)
    leader = str((broker.queue(queue) or {}).get("leader", ""))
    if leader:
        with Pause(leader).inject(context):
            context.clock.sleep_s(STALL_S)


def _count_stored(context: ScenarioContext, broker: BrokerCluster, queue: str, confirmed: int) -> None:
    """Check that all confirmed messages are in the queue; nothing consumes them."""
    try:
        stored = poll(
            lambda: broker.waiting(queue),
            context.clock,
            deadline_s=_STORED_DEADLINE_S,
            satisfied=lambda messages: messages >= confirmed,
            retry=SimError,
        )
    except SimError as error:
        context.record(ops.STORED, queue, Outcome.INDETERMINATE, message=str(error))
    else:
        context.record(ops.STORED, queue, Outcome.OK, messages=stored)


BROKER = Scenario(
    name="throughput/broker",
    claim="A quorum queue confirms every message at a minimum publish rate, 99 % within a second of their "
    "scheduled time.",
    section="6",
    needs=("rabbitmq",),
    run=run,
    judge=judge_throughput,
    source="document, section 9 (alert above 1 s); wrk2 on coordinated omission; RabbitMQ, Quorum Queues",
    parameters={
        "rate_per_s": RATE_PER_S,
        "warm_up_s": WARM_UP_S,
        "measured_s": MEASURED_S,
        "control_s": CONTROL_S,
        "control_rate_per_s": CONTROL_RATE_PER_S,
        "stall_s": STALL_S,
        "body_bytes": float(BODY_BYTES),
    },
)
