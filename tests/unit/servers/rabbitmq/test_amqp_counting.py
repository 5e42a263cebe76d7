"""Counting the messages of a queue: a count of 0 needs confirmation, since a queue without a leader reports it, too."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import cast

import pytest

from sim.errors import Refused, Unreachable
from sim.servers.rabbitmq.messaging.amqp import AmqpLink, AmqpMessage
from sim.servers.rabbitmq.messaging.counting import count_each, count_ready

Answer = AmqpMessage | None | Exception


class _FakeLink:
    """Answers passive declares with ``counts`` (messages, consumers) in order, and ``basic.get`` with ``got``."""

    def __init__(self, *counts: tuple[int, int] | Exception, got: Answer = None) -> None:
        self.counts = deque(counts)
        self.got = got
        self.calls: list[str] = []
        self.received: deque[AmqpMessage] = deque()

    def queue_counts(self, _queue: str, *, timeout_s: float) -> tuple[int, int]:
        assert timeout_s
        answer = self.counts.popleft()
        if isinstance(answer, Exception):
            raise answer
        return answer

    def get(self, _queue: str, *, timeout_s: float) -> AmqpMessage | None:
        assert timeout_s
        self.calls.append("get")
        if isinstance(self.got, Exception):
            raise self.got
        return self.got

    def __getattr__(self, name: str) -> Callable[..., None]:
        return lambda *_arguments, **_named: self.calls.append(name)


def _count(link: _FakeLink, kind: str = "quorum") -> int:
    return count_ready(cast("AmqpLink", link), "orders", kind)


def test_count_with_messages_or_consumers_or_of_a_classic_queue_is_final() -> None:
    """A quorum queue's leader must have given such a count, and a classic queue always answers."""
    for counts, kind, expected in (((7, 0), "quorum", 7), ((0, 2), "quorum", 0), ((0, 0), "classic", 0)):
        link = _FakeLink(counts)
        assert _count(link, kind) == expected
        assert link.calls == []


def test_zero_count_is_corrected_if_basic_get_returns_a_message() -> None:
    """The message is requeued; it and the ``remaining`` ones are the count."""
    link = _FakeLink((0, 0), got=AmqpMessage(3, b"here", remaining=4))
    assert _count(link) == 5
    assert link.calls == ["get", "give_back"]


def test_zero_count_that_basic_get_cannot_confirm_is_an_error() -> None:
    """RabbitMQ may not answer, or may answer 541 because the leader did not."""
    for error in (
        Unreachable("no answer"),
        Refused("refused (541).", "541", evidence="Cannot get a message: timeout"),
    ):
        with pytest.raises(Unreachable):
            _count(_FakeLink((0, 0), got=error))
    assert _count(_FakeLink((0, 0))) == 0


def test_zero_count_with_a_single_active_consumer_is_confirmed_by_consuming() -> None:
    """Such a queue refuses ``basic.get`` with 405. The test consumer must appear in the next count of consumers."""
    locked = Refused("refused (405).", "405")
    assert _count(_FakeLink((0, 0), (2, 1), got=locked)) == 2
    with pytest.raises(Unreachable):
        _count(_FakeLink((0, 0), (0, 0), got=locked))


def test_deleted_queue_is_left_out_and_the_next_counted_on_a_new_channel() -> None:
    """The 404 closes the channel."""
    link = _FakeLink(Refused("refused (404).", "404"), (3, 0))
    assert count_each(cast("AmqpLink", link), {"gone": "quorum", "orders": "quorum"}) == {"orders": 3}
    assert link.calls == ["reopen_channel"]
