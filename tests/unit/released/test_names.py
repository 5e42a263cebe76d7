"""A scenario that uses names of the first release (``Stage``, ``rehearse``, ``lasts_s``) still runs."""
# mypy: disable-error-code="call-arg, attr-defined"

from __future__ import annotations

from dataclasses import replace

from sim.backends.preparing import StackOptions, fake_stack
from sim.clock import SteppedClock
from sim.history import History, Outcome
from sim.run.scenario_runner import ScenarioRunner
from sim.scenario import Evidence, Scenario, Stage
from sim.topology.plan.model import ServerKind
from sim.verdict import Verdict, passed
from tests.unit.samples.topologies.plan_sample import packaged

_REDIS: tuple[ServerKind, ...] = ("redis",)


def _read_log_and_keys(context: Stage) -> None:
    lines = context.control.written(context.plan.of_kind("redis")[0].name, 0.0)
    entries = context.servers.cache().shelf("mine/")
    assert not entries.inventory()
    assert context.servers.cache_wall()
    context.record("look", "redis", Outcome.OK, lines=len(lines))


def _judge(evidence: Evidence) -> Verdict:
    return passed(f"{len(evidence.observations)} seen")


SCENARIO = Scenario(
    name="mine/log",
    claim="Redis writes a log.",
    section="8",
    needs=_REDIS,
    rehearse=_read_log_and_keys,
    judge=_judge,
    undisturbed=True,
    leaves_a_mark=True,
    lasts_s=90.0,
)


def test_scenario_with_names_of_the_first_release_runs() -> None:
    history, clock = History(), SteppedClock()
    stack = fake_stack(packaged(), StackOptions(kinds=frozenset(_REDIS)), clock, 1)
    ScenarioRunner(packaged(), stack, clock, 1, history, clock.now_s()).run((SCENARIO,), lambda *_: None)
    assert [o.op for o in history.of(SCENARIO.name)] == ["look"]


def test_released_and_new_names_read_and_replace_the_same_fields() -> None:
    assert (SCENARIO.rehearse, SCENARIO.undisturbed, SCENARIO.leaves_a_mark, SCENARIO.lasts_s) == (
        SCENARIO.run,
        SCENARIO.exclusive,
        SCENARIO.needs_reset_after,
        SCENARIO.expected_duration_s,
    )
    assert (SCENARIO.run, SCENARIO.expected_duration_s) == (_read_log_and_keys, 90.0)
    assert replace(SCENARIO, lasts_s=5.0).expected_duration_s == 5.0


def test_outcome_unsure_is_still_a_name_and_the_stored_value() -> None:
    assert Outcome["UNSURE"] is Outcome("UNSURE") is Outcome.INDETERMINATE
