"""Distributing scenarios to stacks: each scenario once, in order, to the next stack that is free and usable."""

from __future__ import annotations

import threading
from collections.abc import Callable
from dataclasses import dataclass, field, replace

import pytest

from sim.documented.run.lanes import Step
from sim.documented.run.workers.distribution import Distribution, StackCondition
from sim.errors import RigError
from sim.scenario import Scenario
from sim.verdict import passed


def _scenario(name: str, *, expected_duration_s: float = 0.0, **parameters: float) -> Scenario:
    return Scenario(
        name,
        "holds",
        "8",
        (),
        lambda _: None,
        lambda _: passed("yes"),
        expected_duration_s=expected_duration_s,
        parameters=parameters,
    )


def _scenarios(count: int) -> tuple[Scenario, ...]:
    return tuple(_scenario(f"group/{number:02}") for number in range(count))


@dataclass
class Runner:
    """Records the scenarios that it gets; ``after`` returns the condition of its stack after each."""

    after: Callable[[Scenario], StackCondition] = lambda _: StackCondition.WHOLE
    ran: list[str] = field(default_factory=list)
    group: str = ""

    def run(self, step: Step, origin_s: float) -> StackCondition:
        (scenario,) = step
        assert origin_s == 7.0
        self.ran.append(scenario.name)
        return self.after(scenario)


@dataclass
class Distributor:
    """Distributes scenarios, and records which were announced and which runners were retired."""

    stopped: Callable[[], bool] = lambda: False
    announced: list[str] = field(default_factory=list)
    retired: list[tuple[Runner, StackCondition]] = field(default_factory=list)

    def distribute(
        self, scenarios: tuple[Scenario, ...], *runners: Runner, start: Callable[[Runner], None] = lambda _: None
    ) -> tuple[tuple[Runner, ...], tuple[Scenario, ...]]:
        distribution: Distribution[Runner] = Distribution(
            7.0,
            lambda scenario, _: self.announced.append(scenario.name),
            lambda runner, condition: self.retired.append((runner, condition)),
            self.stopped,
        )
        stayed, left = distribution.out([(scenario,) for scenario in scenarios], runners, start)
        return stayed, tuple(scenario for (scenario,) in left)


def test_each_scenario_runs_once_and_starts_in_order() -> None:
    distributor, one, two = Distributor(), Runner(), Runner()
    stayed, left = distributor.distribute(_scenarios(40), one, two)
    names = [s.name for s in _scenarios(40)]
    assert distributor.announced == names
    assert sorted(one.ran + two.ran) == names
    assert (stayed, left) == ((one, two), ())


def test_only_a_scenario_that_tolerates_load_runs_while_the_next_runner_starts() -> None:
    """The second runner's start ends only after that scenario."""
    ran_early = threading.Event()

    def note(_: Scenario) -> StackCondition:
        ran_early.set()
        return StackCondition.WHOLE

    distributor, one, two = Distributor(), Runner(note), Runner()
    while_starting: list[str] = []

    def start(runner: Runner) -> None:
        if runner is two:
            assert ran_early.wait(30.0)
            while_starting.extend(distributor.announced)

    scenarios = (*_scenarios(3), replace(_scenario("group/waits"), tolerates_load=True))
    distributor.distribute(scenarios, one, two, start=start)
    assert while_starting == ["group/waits"]
    assert sorted(one.ran + two.ran) == [s.name for s in scenarios]


def test_no_scenario_runs_when_a_runner_cannot_start() -> None:
    one, two = Runner(), Runner()

    def start(runner: Runner) -> None:
        if runner is two:
            raise RigError("It did not start.")

    with pytest.raises(RigError):
        Distributor().distribute(_scenarios(3), one, two, start=start)
    assert one.ran == two.ran == []


def test_runner_that_finishes_sooner_gets_more_scenarios() -> None:
    """The first runner's first scenario ends only after the second runner has run the other nine."""
    first_began, others_done = threading.Event(), threading.Event()

    def wait_for_the_others(_: Scenario) -> StackCondition:
        first_began.set()
        assert others_done.wait(30.0)
        return StackCondition.WHOLE

    def count(_: Scenario) -> StackCondition:
        # Either thread may wake first: without this the second could finish all ten.
        assert first_began.wait(30.0)
        if len(two.ran) == 9:
            others_done.set()
        return StackCondition.WHOLE

    one, two = Runner(wait_for_the_others), Runner(count)
    Distributor().distribute(_scenarios(10), one, two)
    assert (len(one.ran), len(two.ran)) == (1, 9)


def test_broken_stack_gets_no_more_scenarios_while_another_works() -> None:
    """On it the others would all fail within seconds and show nothing."""
    one, two = Runner(lambda _: StackCondition.BROKEN), Runner()
    distributor = Distributor()
    stayed, left = distributor.distribute(_scenarios(20), one, two)
    assert len(one.ran) <= 1
    assert len(one.ran) + len(two.ran) == 20
    assert (stayed, left) == ((two,) if one.ran else (one, two), ())
    assert distributor.retired == [(one, StackCondition.BROKEN)] * len(one.ran)


def test_last_stack_gets_the_remaining_scenarios_even_if_it_is_broken() -> None:
    """Some may not need the part that is broken."""
    one, two = Runner(lambda _: StackCondition.BROKEN), Runner(lambda _: StackCondition.BROKEN)
    distributor = Distributor()
    stayed, left = distributor.distribute(_scenarios(12), one, two)
    assert len(one.ran) + len(two.ran) == 12
    assert (len(stayed), left) == (1 if one.ran and two.ran else 2, ())


def test_side_stack_takes_only_self_contained_scenarios_of_its_group() -> None:
    """The small one's first scenario ends only after the whole one has run all others."""
    small_began, whole_done = threading.Event(), threading.Event()

    def wait_for_the_whole(_: Scenario) -> StackCondition:
        small_began.set()
        assert whole_done.wait(30.0)
        return StackCondition.WHOLE

    def count(_: Scenario) -> StackCondition:
        assert small_began.wait(30.0)
        if len(whole.ran) == 3:
            whole_done.set()
        return StackCondition.WHOLE

    small, whole = Runner(wait_for_the_whole, group="group"), Runner(count)
    scenarios = tuple(replace(s, self_contained=s.name in {"group/01", "group/02"}) for s in _scenarios(4))
    Distributor().distribute(scenarios, small, whole)
    assert (small.ran, whole.ran) == (["group/01"], ["group/00", "group/02", "group/03"])


def test_side_stack_does_not_replace_a_broken_whole_one() -> None:
    small, whole = Runner(group="group"), Runner(lambda _: StackCondition.BROKEN)
    stayed, left = Distributor().distribute(_scenarios(5), small, whole)
    assert (small.ran, len(whole.ran), stayed, left) == ([], 5, (small, whole), ())


def test_scenarios_are_left_over_when_only_a_side_stack_remains() -> None:
    small = Runner(group="group")
    stayed, left = Distributor().distribute(_scenarios(5), small, Runner(lambda _: StackCondition.GONE))
    assert (small.ran, stayed, len(left)) == ([], (small,), 4)


def test_scenarios_are_left_over_when_all_stacks_are_gone() -> None:
    """The run reports them as UNKNOWN."""
    distributor = Distributor()
    stayed, left = distributor.distribute(
        _scenarios(5), Runner(lambda _: StackCondition.GONE), Runner(lambda _: StackCondition.GONE)
    )
    assert stayed == ()
    assert len(left) == 5 - len(distributor.retired)
    assert {condition for _, condition in distributor.retired} == {StackCondition.GONE}


def test_no_scenario_starts_after_the_run_was_stopped() -> None:
    ends: list[int] = []
    distributor = Distributor(stopped=lambda: bool(ends))

    def interrupt_at_the_third(scenario: Scenario) -> StackCondition:
        if scenario.name == "group/02":
            ends.append(1)
            return StackCondition.INTERRUPTED
        return StackCondition.WHOLE

    runner = Runner(interrupt_at_the_third)
    stayed, left = distributor.distribute(_scenarios(6), runner)
    assert distributor.announced == ["group/00", "group/01", "group/02"]
    assert (stayed, len(left)) == ((runner,), 3)


def test_without_runners_all_scenarios_are_left_over() -> None:
    stayed, left = Distributor().distribute(_scenarios(2))
    assert (stayed, [s.name for s in left]) == ((), ["group/00", "group/01"])
    assert Distributor().distribute((), Runner())[1] == ()


def test_scenarios_reach_every_runner_with_their_parameters() -> None:
    seen: list[float] = []

    def record_minutes(scenario: Scenario) -> StackCondition:
        seen.append(scenario.parameters["minutes"])
        return StackCondition.WHOLE

    Distributor().distribute(
        tuple(replace(s, parameters={"minutes": 3.0}) for s in _scenarios(4)),
        Runner(record_minutes),
        Runner(record_minutes),
    )
    assert seen == [3.0] * 4
