"""Empties a drill's queue at its end and records every message, so that the ledger can tell lost from late."""

from __future__ import annotations

from collections.abc import Mapping

from sim.checks import operations as ops
from sim.errors import SimError
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.protocols.messaging_protocol import BrokerCluster

from ..checks.broker_drills import message_ledger

_DRAIN_IDLE_S = 0.5
_DRAIN_DEADLINE_S = 40.0


def drain(context: ScenarioContext, broker: BrokerCluster, queue: str, op: str, consume_op: str) -> list[str]:
    """Consume all remaining messages and return their ids; record each one, and whether the queue was emptied."""
    try:
        bodies = broker.drain(queue, _DRAIN_IDLE_S, _DRAIN_DEADLINE_S)
    except SimError as error:
        context.record(op, queue, Outcome.INDETERMINATE, actor="drain", message=str(error))
        return []
    message_ids = [body.decode("utf-8", "backslashreplace") for body in bodies]
    for message_id in message_ids:
        context.record(consume_op, queue, Outcome.OK, actor="drain", id=message_id)
    context.record(op, queue, Outcome.OK, actor="drain", messages=len(bodies))
    return message_ids


def drain_to_the_end(
    context: ScenarioContext, broker: BrokerCluster, queue: str, *, deadline_s: float, source: str = ""
) -> None:
    """Drain until all acknowledged messages have arrived and every node reports an empty queue, or until the deadline.

    An empty queue may still receive messages. Those that a consumer held when its node was cut off are requeued once
    the node is considered down. Those that one node sent to another during a partition arrive when TCP retransmits,
    which may take as long after the partition as it lasted. If messages reach ``queue`` from another one, ``source`` is
    the queue whose length is checked. The nodes' last reports are recorded.

    Publishers and consumers must have stopped: the history is read only once.
    """
    missing = set(message_ledger(context.history.of(context.scenario)).lost)
    ends_s = context.clock.now_s() + deadline_s
    while True:
        missing.difference_update(drain(context, broker, queue, ops.DRAIN, ops.CONSUME))
        counts = _ready_counts(broker, source or queue)
        more = any(isinstance(found, int) and found for found in counts.values()) or missing
        if not more or context.clock.now_s() >= ends_s:
            break
    for node, found in counts.items():
        if isinstance(found, int):
            context.record(ops.READY, node, Outcome.OK, messages=found)
        else:
            context.record(ops.READY, node, Outcome.INDETERMINATE, message=str(found))


def _ready_counts(broker: BrokerCluster, queue: str) -> Mapping[str, int | SimError]:
    """Node → number of ready messages, or the error."""
    found: dict[str, int | SimError] = {}
    for node in broker.nodes:
        try:
            found[node] = broker.ready(queue, node)
        except SimError as error:
            found[node] = error
    return found
