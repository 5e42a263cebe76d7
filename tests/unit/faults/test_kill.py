"""Kill fault (SIGKILL): its effect is recorded, and healing waits until the server is ready."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress

import pytest

from sim.errors import RigError, Unreachable
from sim.faults.kill import Kill
from sim.history import Outcome
from sim.scenario import ScenarioContext
from tests.unit.samples.contexts import StubbornControl, make_context


def _phases(context: ScenarioContext) -> list[tuple[str, Outcome]]:
    return [(str(o.detail["phase"]), o.outcome) for o in context.history]


def test_kill_ends_the_server_with_exit_code_137_and_restarts_it_afterwards() -> None:
    control = StubbornControl()
    context = make_context(control)
    with Kill("redis", ready=lambda: True).inject(context) as effective:
        assert effective
        assert control.state("redis").exit_code == 137
    assert control.state("redis").state == "running"
    assert _phases(context) == [("inject", Outcome.OK), ("heal", Outcome.OK)]
    injected = next(iter(context.history))
    assert (injected.target, injected.detail["name"]) == ("redis", "kill -9")
    assert "137" in injected.detail["evidence"]


def test_killed_server_is_restarted_after_an_exception() -> None:
    control = StubbornControl()
    with pytest.raises(KeyboardInterrupt), Kill("redis", ready=lambda: True).inject(make_context(control)):
        raise KeyboardInterrupt
    assert control.state("redis").state == "running"


@pytest.mark.parametrize(
    "control", [StubbornControl(ignores=frozenset({"kill"})), StubbornControl(refuses=frozenset({"kill"}))]
)
def test_kill_that_the_engine_ignores_or_refuses_is_recorded_as_failed(control: StubbornControl) -> None:
    context = make_context(control)
    with Kill("redis", ready=lambda: True).inject(context) as effective:
        assert not effective
    assert _phases(context) == [("inject", Outcome.FAILED), ("heal", Outcome.OK)]


def test_killed_server_that_runs_but_never_gets_ready_raises_at_the_deadline() -> None:
    calls: list[int] = []

    def ready() -> bool:
        calls.append(1)
        raise Unreachable("redis gave no answer.")

    context = make_context()
    with (
        pytest.raises(RigError, match="did not recover"),
        Kill("redis", ready=ready, ready_deadline_s=10.0).inject(context),
    ):
        pass
    assert len(calls) > 1
    assert _phases(context)[-1] == ("heal", Outcome.FAILED)


def test_healing_a_kill_waits_until_the_server_is_ready() -> None:
    answers = iter([False, False, True])
    context = make_context()
    with Kill("redis", ready=lambda: next(answers)).inject(context):
        pass
    assert next(answers, "all calls") == "all calls"
    assert _phases(context)[-1] == ("heal", Outcome.OK)


@pytest.mark.parametrize(
    ("line", "serves_after_s", "outcome", "waited_s"),
    [
        (lambda now_s: f"loading {'part ' * int(now_s // 5)}", 35, Outcome.OK, 35),
        (lambda now_s: f"retry {now_s:.0f}", 35, Outcome.FAILED, 10),
        (lambda now_s: f"loading {'part ' * int(now_s // 5)}", 1000, Outcome.FAILED, 100),
    ],
    ids=["slow", "repeating itself", "endless"],
)
def test_a_start_is_waited_for_while_its_log_tells_something_new(
    line: Callable[[float], str], serves_after_s: float, outcome: Outcome, waited_s: float
) -> None:
    control = StubbornControl()
    context = make_context(control)

    def ready() -> bool:
        now_s = context.clock.now_s() - context.origin_s
        control.log["redis"] = line(now_s)
        return now_s >= serves_after_s

    with suppress(RigError), Kill("redis", ready=ready, ready_deadline_s=10.0).inject(context):
        pass
    healed = list(context.history)[-1]
    assert healed.outcome is outcome
    assert healed.detail["effect_after_s"] == pytest.approx(waited_s, rel=0.02)
