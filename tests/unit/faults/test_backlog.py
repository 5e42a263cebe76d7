"""Backlog fault: fills a queue of its own with messages, and deletes that queue when the block is left."""

from __future__ import annotations

import pytest

from sim.faults.backlog import Backlog
from sim.history import Outcome
from tests.unit.samples.contexts import phases, platform_context

_QUEUE = "sim.backlog"
_OK = [("inject", Outcome.OK), ("heal", Outcome.OK)]


def test_backlog_messages_stay_in_their_queue_until_healed() -> None:
    context, platform = platform_context()
    with Backlog(_QUEUE, 300).inject(context) as effective:
        assert effective
        assert len(platform.broker.queues[_QUEUE].messages) == 300
    assert _QUEUE not in platform.broker.queues
    assert phases(context) == _OK


def test_backlog_queue_is_deleted_after_an_exception() -> None:
    context, platform = platform_context()
    with pytest.raises(ZeroDivisionError), Backlog(_QUEUE, 10).inject(context):
        raise ZeroDivisionError
    assert _QUEUE not in platform.broker.queues
    assert phases(context) == _OK


def test_backlog_whose_messages_never_arrive_is_recorded_as_failed() -> None:
    """The broker confirms every message and stores none."""
    context, platform = platform_context()
    platform.broker.enqueue = lambda *_: None  # type: ignore[method-assign]
    with Backlog(_QUEUE, 10).inject(context) as effective:
        assert not effective
    assert phases(context) == [("inject", Outcome.FAILED), ("heal", Outcome.OK)]
