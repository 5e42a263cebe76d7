"""The reset between two scenarios removes what the first left behind; if it cannot, the next one is UNKNOWN."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

from sim.checks.operations import RESET, RIG_FAULT
from sim.clock import SteppedClock
from sim.documented.backends.preparing import StackOptions
from sim.documented.checks.judging import judge
from sim.documented.report.resets import resets
from sim.documented.run.execution import Run
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.errors import Unreachable
from sim.history import History, Outcome
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.stacks.reset_report import Reset, Restored
from sim.topology.load import TopologyFile, topology_text
from sim.verdict import Status, Verdict, passed
from tests.memory.backend import fake_stack
from tests.memory.platform import FakePlatform
from tests.unit.samples.topologies.plan_sample import packaged

_KEY, _QUEUE = "basket:7", "sim.left"


def _always_pass(_evidence: Evidence) -> Verdict:
    return passed("all fine")


def _leave_data(context: ScenarioContext) -> None:
    """Leave a Redis key, a queue with a message, an object and a database row."""
    servers = context.servers
    servers.cache().set(_KEY, "1")
    servers.broker().declare_queue(_QUEUE)
    servers.broker().publisher(1).publish("", _QUEUE, b"left")
    store = servers.object_store()
    store.put(store.buckets()[0], "left", b"left")
    servers.sql(context.plan.of_kind("mysql")[0].name).ledger_store("auth_db", "sim_ledger_left").write("left")
    context.record("left", "redis", Outcome.OK)


def _look_for_data(context: ScenarioContext) -> None:
    servers = context.servers
    store = servers.object_store()
    found = {
        "key": servers.cache().get(_KEY) is not None,
        "queue": servers.broker().queue(_QUEUE) is not None,
        "object": store.get(store.buckets()[0], "left").accepted,
        "row": bool(
            servers.sql(context.plan.of_kind("mysql")[0].name).ledger_store("auth_db", "sim_ledger_left").inventory()
        ),
    }
    context.record("seen", "redis", Outcome.OK, **found)


def _scenario(name: str, run: Callable[[ScenarioContext], None], *, leaves_data: bool = False) -> Scenario:
    return Scenario(
        f"group/{name}", f"{name} holds.", "8", ("redis",), run, _always_pass, needs_reset_after=leaves_data
    )


WRITER, READER = _scenario("leaves", _leave_data, leaves_data=True), _scenario("looks", _look_for_data)


def _stack() -> FakePlatform:
    kinds = frozenset({"redis", "rabbitmq", "object-store", "mysql"})
    return fake_stack(packaged(), StackOptions(kinds=kinds), SteppedClock(), 1)  # type: ignore[arg-type] # names of kinds


def _run_scenarios(*scenarios: Scenario, stack: FakePlatform | None = None, resets: bool = True) -> History:
    platform, history = stack or _stack(), History()
    clock = platform.processes.clock
    ScenarioRunner(packaged(), platform, clock, 1, history, clock.now_s(), resets=resets).run(
        scenarios, lambda *_: None
    )
    return history


def _verdict(history: History, scenario: Scenario) -> tuple[Status, str]:
    images = {server.image.component: server.image for server in _stack().plan.servers}
    result = judge(scenario, Evidence(history.of(scenario.name), packaged(), "development", images))
    return result.verdict, result.reason


def test_data_that_a_scenario_leaves_is_gone_before_the_next() -> None:
    """The history records what the reset found, under the name ``RESET`` instead of a scenario's."""
    history = _run_scenarios(WRITER, READER)
    (seen,) = history.of(READER.name)
    assert dict(seen.detail) == {"key": False, "queue": False, "object": False, "row": False}
    observed = history.of(RESET)
    assert {o.outcome for o in observed} == {Outcome.OK}
    assert observed[-1].detail["after"] == WRITER.name
    assert sum(len(o.detail.get("found", ())) for o in observed) >= 4
    assert _verdict(history, READER)[0] is Status.PASS


@pytest.mark.parametrize("resets", [True, False])
def test_reset_follows_only_scenarios_that_leave_data_and_only_if_resets_are_on(*, resets: bool) -> None:
    """They are off on a user's own stack. The last scenario needs none."""
    assert not _run_scenarios(READER, READER, WRITER, resets=resets).of(RESET)
    history = _run_scenarios(WRITER, READER, resets=resets)
    assert bool(history.of(RESET)) is resets
    assert history.of(READER.name)[0].detail["key"] is not resets


def test_reset_follows_a_scenario_that_raised_an_error() -> None:
    def breaks(context: ScenarioContext) -> None:
        _leave_data(context)
        raise Unreachable("gone")

    history = _run_scenarios(_scenario("breaks", breaks), READER)
    assert history.of(RESET)
    assert not history.of(READER.name)[0].detail["key"]


def test_scenario_after_an_incomplete_reset_is_unknown() -> None:
    """``not_resettable`` keeps Redis from being reset. A second reset lets the third scenario pass."""
    stack = _stack()
    stack.resets.not_resettable.add("redis")
    third = _scenario("again", _look_for_data)

    def allow_reset(_scenario: Scenario, number: int, _total: int) -> None:
        if number == 3:
            stack.resets.not_resettable.clear()

    history, clock = History(), stack.processes.clock
    runner = ScenarioRunner(packaged(), stack, clock, 1, history, clock.now_s(), resets=True)
    runner.run((WRITER, READER, third), allow_reset)
    (fault,) = history.of(READER.name)
    assert fault.op == RIG_FAULT
    assert "reset was incomplete after group/leaves: redis: values" in fault.detail["message"]
    status, reason = _verdict(history, READER)
    assert status is Status.UNKNOWN
    assert "redis" in reason
    assert _verdict(history, third)[0] is Status.PASS
    assert not history.of(third.name)[0].detail["key"]


def test_scenario_after_a_reset_that_raised_an_error_is_unknown() -> None:
    class Broken(FakePlatform):
        def reset(self) -> Reset:
            raise Unreachable("The engine does not answer.")

    clock, history = SteppedClock(), History()
    platform = Broken(packaged(), _stack().plan, clock, 1)
    runner = ScenarioRunner(packaged(), platform, clock, 1, history, 0.0, resets=True)
    runner.run((WRITER, READER), lambda *_: None)
    assert _verdict(history, READER)[0] is Status.UNKNOWN
    assert "The engine does not answer." in history.of(READER.name)[0].detail["message"]


def test_reset_that_did_not_find_its_canary_is_a_problem() -> None:
    """Canaries are test items stored before the reset: a comparison that misses them proves nothing."""
    parts = (Restored("redis", "cache"),)
    assert not Reset(parts, 1.0, canaries=1).problem
    assert Reset(parts, 1.0, canaries=1, unseen=("redis",)).problem.startswith("redis: ")
    assert "5 rows" in Reset((replace(parts[0], left=("5 rows",)),), 1.0).problem


def test_report_lists_each_reset_with_what_it_removed_or_what_remained() -> None:
    (fine,) = resets(_run_scenarios(WRITER, READER).of(RESET))
    assert (fine.after, fine.problem) == (WRITER.name, "")
    assert fine.removed >= 4
    assert "redis" in fine.where
    stack = _stack()
    stack.resets.not_resettable.add("redis")
    (clinging,) = resets(_run_scenarios(WRITER, READER, stack=stack).of(RESET))
    assert "redis: values" in clinging.problem


def test_record_has_the_duration_of_resets_and_the_page_lists_them(tmp_path: Path) -> None:
    directory = tmp_path / "reports" / "20261123T091502Z"
    directory.mkdir(parents=True)
    clock = SteppedClock()
    stack = fake_stack(
        packaged(), StackOptions(kinds=frozenset({"redis", "rabbitmq", "object-store", "mysql"})), clock, 1
    )
    document = TopologyFile(topology_text(), packaged())
    run = Run(document, "development", (WRITER, READER), 7, "fake", False, directory, clock, lambda *_: None)  # noqa: FBT003
    record = replace(run, resets=True).on(stack, {})
    assert record.durations["resets_s"] >= 0
    assert [r.verdict for r in record.scenarios] == [Status.PASS] * 2
    lines = [json.loads(line) for line in (directory / "history.jsonl").read_text().splitlines()]
    assert any(line["scenario"] == RESET for line in lines)
    assert "Resets between scenarios" in (directory / "index.html").read_text()
