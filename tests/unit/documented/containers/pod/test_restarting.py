"""Restarting a server: its new process, the durations, and the errors if it does not become ready."""

from __future__ import annotations

import pytest

from sim.clock import SteppedClock
from sim.documented.backends.preparing import StackOptions
from sim.documented.containers.pod.restarting import restart
from sim.errors import BadInput, NotReady
from tests.memory.backend import fake_stack
from tests.memory.platform import FakePlatform
from tests.unit.samples.topologies.plan_sample import packaged


@pytest.fixture
def clock() -> SteppedClock:
    return SteppedClock()


@pytest.fixture
def stack(clock: SteppedClock) -> FakePlatform:
    return fake_stack(packaged(), StackOptions(kinds=frozenset({"redis"})), clock, 1)


def test_restart_starts_a_new_process_and_returns_when_it_is_ready(stack: FakePlatform, clock: SteppedClock) -> None:
    server = stack.plan.server("redis")
    before = stack.processes["redis"].starts
    done = restart(server, stack.control, clock)
    assert stack.control.ready("redis")
    assert stack.processes["redis"].starts == before + 1
    assert done.ready_s >= stack.processes.boot_s
    assert not done.killed


def test_restart_of_a_killed_server_only_starts_it(stack: FakePlatform, clock: SteppedClock) -> None:
    """``killed`` says whether the restart itself had to use SIGKILL."""
    stack.control.kill("redis")
    done = restart(stack.plan.server("redis"), stack.control, clock)
    assert (done.stop_s, done.killed) == (0.0, False)
    assert stack.control.ready("redis")


def test_restart_of_a_paused_server_is_refused_and_names_sim_fault_heal(
    stack: FakePlatform, clock: SteppedClock
) -> None:
    stack.control.pause("redis")
    with pytest.raises(BadInput, match="sim fault heal"):
        restart(stack.plan.server("redis"), stack.control, clock)


def test_restarted_server_that_exits_is_an_error_before_the_deadline(stack: FakePlatform, clock: SteppedClock) -> None:
    stack.processes["redis"].needs_bytes = 2**40
    with pytest.raises(NotReady, match="exited, code 137") as raised:
        restart(stack.plan.server("redis"), stack.control, clock)
    assert raised.value.waited_s < 1
