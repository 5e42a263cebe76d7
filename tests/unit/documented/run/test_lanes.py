"""Scenarios on one stack at the same time: which may overlap, when the stack is reset, and what Ctrl-C does."""

from __future__ import annotations

import signal
import threading
from collections.abc import Callable
from typing import Any

import pytest

from sim.checks.operations import RESET, RIG_FAULT
from sim.clock import SystemClock
from sim.documented.backends.preparing import StackOptions
from sim.documented.run.lanes import Lanes, steps_of
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.documented.run.session import StackSession
from sim.history import History, Outcome
from sim.scenario import Capability, HostLoad, Scenario, ScenarioContext
from sim.scenarios import SCENARIOS
from sim.verdict import passed
from tests.memory.backend import fake_stack
from tests.unit.samples.topologies.plan_sample import packaged, plan

_TIMEOUT_S = 60.0


def _scenario(name: str, run: Callable[[ScenarioContext], None] = lambda _: None, **given: Any) -> Scenario:
    """Its group is its lane."""
    fields = {"needs": ("redis",), "lane": name.partition("/")[0], **given}
    return Scenario(name=name, claim="It holds.", section="8", run=run, judge=lambda _: passed("yes"), **fields)


def _session() -> StackSession:
    clock = SystemClock()
    stack = fake_stack(packaged(), StackOptions(kinds=frozenset({"redis"})), clock, 1)
    return StackSession(ScenarioRunner(packaged(), stack, clock, 1, History(), clock.now_s(), resets=True))


def _begun(lanes: Lanes) -> list[str]:
    return [scenario.name for scenario in iter(lanes.begin_next, None)]


def test_scenario_without_a_lane_or_that_measures_the_machine_has_the_stack_to_itself() -> None:
    scenarios = [
        *map(_scenario, ("a/1", "b/1")),
        _scenario("c/1", lane=""),
        *map(_scenario, ("a/2", "a/3")),
        _scenario("d/1", exclusive=True),
    ]
    assert [[s.name for s in step] for step in steps_of(scenarios)] == [
        ["a/1", "b/1"],
        ["c/1"],
        ["a/2"],
        ["a/3"],
        ["d/1"],
    ]


def test_the_crashes_of_independent_servers_run_together_but_beside_nothing_else() -> None:
    crashes = ["failover/mysql-commits", "failover/cache-entries", "failover/object-store-puts"]
    names = ["conformance/servers-running", *crashes, "recovery/redis-replica-down"]
    first, step, last = steps_of([SCENARIOS[name] for name in names])
    assert (len(first), _begun(Lanes(list(step), plan())), len(last)) == (1, crashes, 1)


def test_the_contracts_of_services_overlap_only_with_each_other() -> None:
    services = ["contract/auth", "contract/orders"]
    names = ["contract/api-gateway", *services, "platform/last-items"]
    lanes = Lanes([SCENARIOS[name] for name in names], plan())
    for together in (["contract/api-gateway"], services, ["platform/last-items"]):
        assert _begun(lanes) == together
        lanes.running.clear()


def test_each_lane_runs_one_scenario_at_a_time_in_order() -> None:
    lanes = Lanes([*map(_scenario, ("a/1", "a/2", "b/1", "a/3"))], plan())
    assert _begun(lanes) == ["a/1", "b/1"]
    del lanes.running[0]
    assert _begun(lanes) == ["a/2"]


def test_fault_waits_for_those_that_use_its_servers_even_indirectly_and_holds_back_later_ones() -> None:
    lanes = Lanes(
        [
            _scenario("shop/before", needs=("service",)),
            _scenario("drill/mysql", needs=("mysql",), disrupts=("mysql",)),
            _scenario("shop/after", needs=("service",)),
            _scenario("drill-too/monitoring", needs=("alertmanager",), disrupts=("alertmanager",)),
        ],
        plan(),
    )
    assert _begun(lanes) == ["shop/before", "drill-too/monitoring"]
    del lanes.running[0]
    assert _begun(lanes) == ["drill/mysql"]
    del lanes.running[1]
    assert _begun(lanes) == ["shop/after"]


def test_lanes_that_hold_up_a_fault_begin_first() -> None:
    drill = _scenario("drill/mysql", needs=("mysql",), disrupts=("mysql",))
    lanes = Lanes([_scenario("cache/1"), _scenario("sql/1", needs=("mysql",)), drill], plan())
    assert _begun(lanes) == ["sql/1", "cache/1"]


def test_on_a_crowded_machine_one_scenario_runs_at_a_time(monkeypatch: pytest.MonkeyPatch) -> None:
    def take_a_moment(context: ScenarioContext) -> None:
        context.record("began", "", Outcome.OK)
        context.clock.sleep_s(0.05)
        context.record("ended", "", Outcome.OK)

    session = _session()
    monkeypatch.setattr(session.runner.stack.control, "host", lambda: HostLoad(2, 0.0, 0.0, running=6))
    assert session.run((_scenario("a/1", take_a_moment), _scenario("b/1", take_a_moment)), lambda _: None)
    assert [o.op for o in session.runner.history] == ["began", "ended"] * 2


def test_scenarios_in_lanes_declare_the_servers_that_they_disrupt() -> None:
    faults = {Capability.FAULTS, Capability.PACKET_FAULTS, Capability.POD_CHANGES}
    assert not [s.name for s in SCENARIOS.values() if s.lane and faults & set(s.capabilities) and not s.disrupts]


def test_lanes_overlap_and_the_stack_is_reset_once_after_them() -> None:
    meeting = threading.Barrier(2)

    def meet(context: ScenarioContext) -> None:
        meeting.wait(_TIMEOUT_S)
        context.record("met", "redis", Outcome.OK)

    session = _session()
    together = (_scenario("a/1", meet, needs_reset_after=True), _scenario("b/1", meet), _scenario("a/2"))
    assert session.run(together, lambda _: None)
    assert [o.op for o in session.runner.history] == ["met", "met"]
    assert session.run((_scenario("c/1"),), lambda _: None)
    assert [o.detail["after"] for o in session.runner.history.of(RESET) if "after" in o.detail] == ["a/1"]


def test_error_in_one_lane_ends_only_that_scenario() -> None:
    def stumble(_: ScenarioContext) -> None:
        raise RuntimeError("stumbled")

    session = _session()
    step = (_scenario("a/1", stumble), _scenario("b/1"), _scenario("a/2", lambda c: c.record("ran", "", Outcome.OK)))
    assert not session.run(step, lambda _: None)
    assert [(o.scenario, o.op) for o in session.runner.history] == [("a/1", RIG_FAULT), ("a/2", "ran")]


def test_interrupt_reaches_every_lane_which_can_still_wait_while_it_heals() -> None:
    meeting = threading.Barrier(2, action=lambda: signal.raise_signal(signal.SIGINT))

    def wait(context: ScenarioContext) -> None:
        try:
            meeting.wait(_TIMEOUT_S)
            context.clock.sleep_s(_TIMEOUT_S)
        finally:
            context.clock.sleep_s(0.01)
            context.record("healed", "redis", Outcome.OK)

    session = _session()
    with pytest.raises(KeyboardInterrupt):
        session.run((_scenario("a/1", wait), _scenario("b/1", wait), _scenario("a/2", wait)), lambda _: None)
    history = session.runner.history
    assert [[o.op for o in history.of(name)] for name in ("a/1", "b/1", "a/2")] == [["healed", RIG_FAULT]] * 2 + [[]]
