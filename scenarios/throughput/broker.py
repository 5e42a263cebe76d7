"""Publishes to a quorum queue at a steady and then a rising rate, and measures how fast messages are confirmed."""

from __future__ import annotations

from contextlib import ExitStack
from dataclasses import replace
from functools import partial

from sim.checks import operations as ops
from sim.documented.objective_keys import server_keys
from sim.errors import SimError, Unreachable
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocols.messaging_protocol import BrokerCluster, Publisher
from sim.support.waiting import poll

from ..broker_cleanup import SELF_REMOVAL
from .checks.servers import judge_broker
from .measuring import STAGE_S, STEADY_S, announce, measure
from .server_flow import server_flow

RATE_PER_S = 200.0
MODELLED_RATE_PER_S = 10.0
"""The model in memory confirms one message at a time."""
CONNECTIONS = 32
"""Each waits for its confirm. With a few, that wait would limit the rate before the broker does."""
_BODY = b"." * 1024
_LEADER_DEADLINE_S = 10.0
_STORED_DEADLINE_S = 10.0


def run(context: ScenarioContext) -> None:
    broker, nodes = context.servers.broker(), context.plan.of_kind("rabbitmq")
    announce(context, [nodes[0].app])
    queue = f"sim.throughput.{context.rng.getrandbits(48):012x}"
    confirmed: list[int] = []
    with ExitStack() as cleanup:
        cleanup.callback(broker.delete_queue, queue)
        broker.declare_queue(queue, {**SELF_REMOVAL, "x-queue-type": "quorum"}, node=context.rng.choice(broker.nodes))
        publishers = [broker.publisher(context.rng.getrandbits(32)) for _ in range(CONNECTIONS)]
        for publisher in publishers:
            cleanup.callback(publisher.close)
        workers = [partial(_publish, publisher, queue, confirmed) for publisher in publishers]
        rate_per_s = MODELLED_RATE_PER_S if context.servers.modelled else RATE_PER_S
        flow = server_flow(context, nodes, workers, "messages", rate_per_s)
        # Without a leader nothing is confirmed, which the measurement shows.
        leader = poll(partial(_leader_of, broker, queue), context.clock, deadline_s=_LEADER_DEADLINE_S)
        measure(context, replace(flow, paused=leader, usual_error_share=0.0))
        _count_stored(context, broker, queue, len(confirmed))


def _leader_of(broker: BrokerCluster, queue: str) -> str:
    return str((broker.queue(queue) or {}).get("leader", ""))


def _publish(publisher: Publisher, queue: str, confirmed: list[int], number: int) -> str:
    confirm = publisher.publish("", queue, _BODY)
    if confirm.outcome is not Outcome.OK:
        raise Unreachable(f"not confirmed: {confirm.message}")
    confirmed.append(number)
    return "message"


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
        context.record(ops.STORED, queue, Outcome.OK, messages=stored, confirmed=confirmed)


BROKER = Scenario(
    name="throughput/broker",
    claim="A quorum queue meets its objective for confirms, keeps every confirmed message, and is no slower than in an "
    "earlier run.",
    section="6",
    needs=("rabbitmq",),
    run=run,
    judge=judge_broker,
    source="document, section 9 (alert above 1 s); wrk2 on coordinated omission; RabbitMQ, Quorum Queues",
    parameters={"rate_per_s": RATE_PER_S, "connections": float(CONNECTIONS), "steady_s": STEADY_S, "stage_s": STAGE_S},
    objective_keys=partial(server_keys, "rabbitmq"),
)
