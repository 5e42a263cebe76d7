"""Counts the ready messages of a queue. A count of 0 is accepted only when it came from the queue's leader.

When the leader of a quorum queue does not answer within 250 ms, as during an election, a declare reports 0 messages and
0 consumers (``rabbit_quorum_queue:stat/2``, in every release from 3.12 to 4.3). A non-zero consumer count proves that
the leader answered. Without consumers, this module calls ``basic.get``, which only a queue with a majority of its
members online answers.
"""

from __future__ import annotations

from collections.abc import Mapping

from sim.errors import Refused, Unreachable
from sim.servers.rabbitmq.messaging.amqp import AmqpLink

_CALL_TIMEOUT_S = 5.0
_NO_SUCH_QUEUE, _LOCKED = "404", "405"
QUORUM = "quorum"


def count_ready(link: AmqpLink, queue: str, kind: str = QUORUM) -> int:
    """The number of messages ready in ``queue``; counting takes out and requeues at most one of them.

    Raises Unreachable while the queue has no leader, Refused when there is no such queue.
    """
    messages, consumers = link.queue_counts(queue, timeout_s=_CALL_TIMEOUT_S)
    if messages or consumers or kind != QUORUM:
        return messages
    try:
        message = link.get(queue, timeout_s=_CALL_TIMEOUT_S)
    except Refused as refusal:
        if refusal.code == _LOCKED:
            return _count_as_consumer(link, queue)
        if refusal.code == _NO_SUCH_QUEUE:
            raise
        raise Unreachable(f"Queue {queue} has no leader to count its messages.", evidence=refusal.evidence) from refusal
    if message is None:
        return 0
    link.give_back(message.tag)
    return 1 + message.remaining


def count_each(link: AmqpLink, kinds: Mapping[str, str]) -> Mapping[str, int]:
    """Counts by queue. ``kinds`` maps each queue to its type; deleted queues are left out."""
    found: dict[str, int] = {}
    for queue, kind in kinds.items():
        try:
            found[queue] = count_ready(link, queue, kind)
        except Refused as refusal:
            if refusal.code != _NO_SUCH_QUEUE:
                raise
            # The broker closed the channel with the 404.
            link.reopen_channel(_CALL_TIMEOUT_S)
    return found


def _count_as_consumer(link: AmqpLink, queue: str) -> int:
    """Count as a consumer: a queue with a single active consumer refuses ``basic.get``.

    The leader has answered if the count includes this consumer.
    """
    link.reopen_channel(_CALL_TIMEOUT_S)
    link.consume(queue, prefetch=1, timeout_s=_CALL_TIMEOUT_S)
    messages, consumers = link.queue_counts(queue, timeout_s=_CALL_TIMEOUT_S)
    held = len(link.received)
    link.renew(_CALL_TIMEOUT_S)
    if not consumers:
        raise Unreachable(
            f"Queue {queue} has no leader to count its messages.", evidence="it counts no consumer either"
        )
    return messages + held
