"""Pause fault: the container is paused inside the block and running after it."""

from __future__ import annotations

import pytest

from sim.errors import RigError
from sim.faults.pause import Pause
from sim.history import Outcome
from tests.unit.samples.contexts import StubbornControl, make_context


def test_pause_stops_the_container_until_healed_and_records_both() -> None:
    control = StubbornControl()
    context = make_context(control)
    with Pause("redis").inject(context) as effective:
        assert effective
        assert control.state("redis").state == "paused"
    assert control.state("redis").state == "running"
    assert [(o.detail["phase"], o.outcome, o.detail["evidence"]) for o in context.history] == [
        ("inject", Outcome.OK, "container paused"),
        ("heal", Outcome.OK, "container running"),
    ]


def test_paused_server_is_resumed_after_an_exception() -> None:
    control = StubbornControl()
    with pytest.raises(ZeroDivisionError), Pause("redis").inject(make_context(control)):
        raise ZeroDivisionError
    assert control.state("redis").state == "running"


def test_pause_that_the_engine_ignores_is_recorded_as_failed() -> None:
    context = make_context(StubbornControl(ignores=frozenset({"pause"})))
    with Pause("redis").inject(context) as effective:
        assert not effective
    assert next(iter(context.history)).outcome is Outcome.FAILED


def test_server_that_cannot_be_unpaused_raises_rig_error() -> None:
    with (
        pytest.raises(RigError, match="did not recover"),
        Pause("redis").inject(make_context(StubbornControl(refuses=frozenset({"unpause"})))),
    ):
        pass
