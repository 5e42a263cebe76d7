"""Terminate fault (SIGTERM): the server shuts down by itself and is always started again."""

from __future__ import annotations

import pytest

from sim.errors import RigError, Unreachable
from sim.faults.terminate import Terminate
from sim.history import Outcome
from sim.scenario import ScenarioContext
from tests.unit.samples.contexts import StubbornControl, make_context


def _phases(context: ScenarioContext) -> list[tuple[str, Outcome]]:
    return [(str(o.detail["phase"]), o.outcome) for o in context.history]


def test_terminate_stops_the_server_and_restarts_it_afterwards() -> None:
    control = StubbornControl()
    context = make_context(control)
    with Terminate("redis", ready=lambda: True).inject(context) as effective:
        assert effective
        assert control.state("redis").state == "exited"
    assert control.state("redis").state == "running"
    assert _phases(context) == [("inject", Outcome.OK), ("heal", Outcome.OK)]


def test_terminated_server_is_restarted_after_an_exception() -> None:
    control = StubbornControl()
    with pytest.raises(KeyboardInterrupt), Terminate("redis", ready=lambda: True).inject(make_context(control)):
        raise KeyboardInterrupt
    assert control.state("redis").state == "running"


def test_terminated_server_that_never_gets_ready_raises_at_the_deadline() -> None:
    def ready() -> bool:
        raise Unreachable("redis gave no answer.")

    context = make_context()
    with (
        pytest.raises(RigError, match="did not recover"),
        Terminate("redis", ready=ready, ready_deadline_s=5.0).inject(context),
    ):
        pass
    assert _phases(context)[-1] == ("heal", Outcome.FAILED)
