"""A whole run on a small in-memory stack: selection, scenarios, verdicts and report files, also if interrupted."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

from sim.checks.operations import RIG_FAULT
from sim.clock import ScaledClock
from sim.documented.backends.preparing import StackOptions
from sim.documented.record import RECORD_FILE, read_record
from sim.documented.report.summary import sentence
from sim.documented.run.execution import Run
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.documented.run.selection import select
from sim.errors import BadInput, Unreachable
from sim.history import History, Outcome
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.support.stored_files import HISTORY_FILE, TOPOLOGY_FILE
from sim.topology.load import TopologyFile, topology_text
from sim.verdict import Status, Verdict, failed, passed
from tests.memory.backend import fake_stack
from tests.memory.platform import FakePlatform
from tests.unit.samples.topologies.plan_sample import packaged

_CLOCK = ScaledClock(1000.0)


def _pings(context: ScenarioContext) -> None:
    for number in range(3):
        context.record("ping", "redis", Outcome.OK, number=number)


def _all_ok(evidence: Evidence) -> Verdict:
    failures = [o for o in evidence.observations if o.outcome is not Outcome.OK and o.op != RIG_FAULT]
    return failed("a ping was lost") if failures else passed("all came back")


def _scenario(name: str, run: Callable[[ScenarioContext], None] = _pings, **changes: object) -> Scenario:
    scenario = Scenario(f"group/{name}", f"{name} holds", "8", ("redis",), run, _all_ok)
    return replace(scenario, **changes)  # type: ignore[arg-type] # a test names real fields


def _table(*names: str, **changes: object) -> dict[str, Scenario]:
    return {name: replace(_scenario("x"), name=name, **changes) for name in names}  # type: ignore[arg-type] # likewise


_TABLE = {
    **_table("conformance/mysql-version", "conformance/mysql-databases", "failover/broker-leader"),
    **_table("throughput/broker", essential=False),
}


@pytest.mark.parametrize(
    ("patterns", "selected"),
    [
        ((), list(_TABLE)),
        (("conformance",), ["conformance/mysql-version", "conformance/mysql-databases"]),
        (("conformance/*",), ["conformance/mysql-version", "conformance/mysql-databases"]),
        (("*/broker*",), ["failover/broker-leader", "throughput/broker"]),
        (("throughput/broker", "conformance/mysql-v*"), ["conformance/mysql-version", "throughput/broker"]),
        (("failover", "failover/broker-leader"), ["failover/broker-leader"]),
    ],
)
def test_patterns_select_each_matching_scenario_once_in_table_order(
    patterns: tuple[str, ...], selected: list[str]
) -> None:
    assert [s.name for s in select(_TABLE, patterns)] == selected


def test_essential_only_omits_other_scenarios_even_if_a_pattern_matches_them() -> None:
    assert [s.name for s in select(_TABLE, ("*/broker*",), essential_only=True)] == ["failover/broker-leader"]


def test_pattern_without_a_match_is_refused_with_similar_names() -> None:
    """Otherwise a run of no scenarios might look like a pass."""
    with pytest.raises(BadInput, match="'failover/broker-lead'") as caught:
        select(_TABLE, ("conformance", "failover/broker-lead"))
    assert "failover/broker-leader" in caught.value.next_step


def test_patterns_are_case_sensitive() -> None:
    """On every operating system."""
    with pytest.raises(BadInput):
        select(_TABLE, ("Conformance/*",))


def _stack() -> FakePlatform:
    return fake_stack(packaged(), StackOptions(kinds=frozenset({"redis"})), _CLOCK, 1)


def _run_scenarios(*scenarios: Scenario, seed: int = 1) -> History:
    history = History()
    ScenarioRunner(packaged(), _stack(), _CLOCK, seed, history, _CLOCK.now_s()).run(scenarios, lambda *_: None)
    return history


def _raise(error: BaseException) -> Callable[[ScenarioContext], None]:
    def run(context: ScenarioContext) -> None:
        context.record("ping", "redis", Outcome.OK)
        raise error

    return run


@pytest.mark.parametrize("error", [RuntimeError("oops"), Unreachable("redis is silent"), ZeroDivisionError()])
def test_exception_in_a_scenario_is_recorded_as_rig_fault_and_the_next_one_runs(error: Exception) -> None:
    history = _run_scenarios(_scenario("breaks", _raise(error)), _scenario("next"))
    assert [o.op for o in history.of("group/breaks")] == ["ping", RIG_FAULT]
    message = history.of("group/breaks")[-1].detail["message"]
    assert str(error) in message
    assert [o.op for o in history.of("group/next")] == ["ping"] * 3


def test_scenario_whose_servers_are_missing_is_a_rig_fault_and_does_not_run() -> None:
    history = _run_scenarios(_scenario("needs", needs=("redis", "mysql", "prometheus")))
    (fault,) = history.of("group/needs")
    assert fault.op == RIG_FAULT
    assert "mysql, prometheus" in fault.detail["message"]


def test_random_choices_depend_only_on_the_seed_and_the_scenarios_name() -> None:
    def draw(context: ScenarioContext) -> None:
        context.record("draw", "redis", Outcome.OK, number=context.rng.random())

    one, two = _scenario("one", draw), _scenario("two", draw)

    def drawn(history: History, scenario: Scenario) -> float:
        return float(history.of(scenario.name)[0].detail["number"])

    only_two, together, other = _run_scenarios(two), _run_scenarios(one, two), _run_scenarios(two, seed=2)
    assert drawn(only_two, two) == drawn(together, two)
    assert drawn(together, one) != drawn(together, two)
    assert drawn(other, two) != drawn(only_two, two)


def _run(directory: Path, *scenarios: Scenario, strict: bool = False) -> Run:
    directory.mkdir(parents=True)
    return Run(
        document=TopologyFile(topology_text(), packaged()),
        environment="development",
        scenarios=scenarios,
        seed=7,
        runtime="fake",
        strict=strict,
        directory=directory,
        clock=_CLOCK,
        announce=lambda *_: None,
    )


def test_run_writes_all_its_files_and_updates_the_latest_link(tmp_path: Path) -> None:
    directory = tmp_path / "reports" / "20261123T091502Z"
    record = _run(directory, _scenario("holds")).on(_stack(), {"up_s": 1.5})
    assert {RECORD_FILE, HISTORY_FILE, TOPOLOGY_FILE, "junit.xml", "index.html"} <= {
        p.name for p in directory.iterdir()
    }
    assert (tmp_path / "reports" / "latest").resolve() == directory.resolve()
    assert read_record(directory / RECORD_FILE) == record
    assert (record.verdict, record.seed, record.run_id) == (Status.PASS, 7, directory.name)
    assert record.durations["up_s"] == 1.5
    assert record.durations["scenarios_s"] >= 0


def test_one_failed_scenario_fails_the_run_after_all_have_run(tmp_path: Path) -> None:
    def lose(context: ScenarioContext) -> None:
        context.record("ping", "redis", Outcome.FAILED)

    record = _run(tmp_path / "r", _scenario("loses", lose), _scenario("holds")).on(_stack(), {})
    assert [r.verdict for r in record.scenarios] == [Status.FAIL, Status.PASS]
    assert record.verdict is Status.FAIL


def test_scenario_that_raises_after_good_observations_is_unknown(tmp_path: Path) -> None:
    record = _run(tmp_path / "r", _scenario("breaks", _raise(RuntimeError("oops")))).on(_stack(), {})
    assert record.verdict is Status.UNKNOWN


def test_run_without_observations_is_unknown(tmp_path: Path) -> None:
    record = _run(tmp_path / "r", _scenario("idle", lambda _: None)).on(_stack(), {})
    assert record.verdict is Status.UNKNOWN


def test_interrupted_run_keeps_finished_verdicts_and_makes_the_others_unknown(tmp_path: Path) -> None:
    run = _run(
        tmp_path / "r",
        _scenario("finished"),
        _scenario("cut-short", _raise(KeyboardInterrupt())),
        _scenario("never-began"),
    )
    with pytest.raises(KeyboardInterrupt):
        run.on(_stack(), {})
    record = read_record(tmp_path / "r" / RECORD_FILE)
    assert [r.verdict for r in record.scenarios] == [Status.PASS, Status.UNKNOWN, Status.UNKNOWN]
    assert "interrupted" in record.scenarios[1].reason
    assert record.verdict is Status.UNKNOWN
    assert sentence(record).startswith("Interrupted: 2 of 3")


def test_interrupted_run_does_not_move_the_latest_link(tmp_path: Path) -> None:
    """It still points to the last complete run."""
    _run(tmp_path / "complete", _scenario("holds")).on(_stack(), {})
    with pytest.raises(KeyboardInterrupt):
        _run(tmp_path / "r", _scenario("cut-short", _raise(KeyboardInterrupt()))).on(_stack(), {})
    assert (tmp_path / "latest").resolve().name == "complete"


def test_run_whose_only_scenario_was_interrupted_is_unknown(tmp_path: Path) -> None:
    with pytest.raises(KeyboardInterrupt):
        _run(tmp_path / "r", _scenario("only", _raise(KeyboardInterrupt()))).on(_stack(), {})
    assert read_record(tmp_path / "r" / RECORD_FILE).verdict is Status.UNKNOWN


def test_no_file_of_a_run_contains_a_secret(tmp_path: Path) -> None:
    """Not even if a scenario wrote one to the history by mistake."""
    stack = _stack()

    def leak(context: ScenarioContext) -> None:
        context.record("login", "redis", Outcome.OK, message=f"used {next(iter(stack.secrets.values()))}")

    _run(tmp_path / "r", _scenario("leaks", leak)).on(stack, {})
    for path in (tmp_path / "r").rglob("*"):
        if path.is_file():
            text = path.read_text(encoding="utf-8")
            assert not [s for s in stack.secrets.values() if s in text], path.name


def test_history_file_has_one_json_object_per_line(tmp_path: Path) -> None:
    _run(tmp_path / "r", _scenario("holds")).on(_stack(), {})
    lines = (tmp_path / "r" / HISTORY_FILE).read_text().splitlines()
    assert [json.loads(line)["op"] for line in lines] == ["ping"] * 3
