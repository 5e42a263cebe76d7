"""The table of measured durations: what a run contributes to it, and what counts for a scenario without a row."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from sim.documented.record import RECORD_FILE, Record, ScenarioResult, read_record
from sim.documented.run.durations import MEASURED_FILE, Measured, cost_s, read_measured
from sim.scenarios import SCENARIOS
from sim.verdict import Fidelity, Status
from tests.recordings.__main__ import main
from tests.recordings.archive import RECORDINGS, SUFFIX, read_archive
from tests.recordings.durations import measured_in

_ONE, _OTHER = "failover/cache-entries", "failover/mysql-commits"


@pytest.fixture(scope="module")
def real(tmp_path_factory: pytest.TempPathFactory) -> Record:
    path = tmp_path_factory.mktemp("run") / RECORD_FILE
    path.write_text(read_archive(RECORDINGS / f"main-job{SUFFIX}")[RECORD_FILE], encoding="utf-8")
    return read_record(path)


def _ran(name: str, began_s: float, ended_s: float) -> ScenarioResult:
    return ScenarioResult(name, "", "", Status.PASS, Fidelity.DOCUMENTED, "", began_s=began_s, ended_s=ended_s)


def test_scenarios_share_the_time_in_which_they_overlap_on_one_stack(real: Record) -> None:
    one, other = _ran(_ONE, 0, 10), _ran(_OTHER, 6, 20)
    assert measured_in(replace(real, scenarios=(one, other))) == {_ONE: (10, 8), _OTHER: (14, 12)}
    assert measured_in(replace(real, scenarios=(one, replace(other, stack="second"))))[_ONE] == (10, 10)


@pytest.mark.parametrize(
    "change",
    [
        {"attempts": 2},
        {"verdict": Status.FAIL},
        {"verdict": Status.UNKNOWN},
        {"runtime": "kubernetes"},
        {"name": "failover/game-day"},
        {"name": "own/scenario"},
    ],
)
def test_an_untypical_result_is_no_measurement(real: Record, change: dict[str, Any]) -> None:
    assert not measured_in(replace(real, scenarios=(replace(_ran(_ONE, 0, 10), **change),)))


def test_the_command_keeps_other_rows_and_rejects_a_run_in_memory(real: Record, tmp_path: Path) -> None:
    table = tmp_path / "table.json"
    table.write_text('{"gone/scenario": {"elapsed_s": 1, "share_s": 1}}')
    for runtime, name, seconds, code in (("docker", _ONE, 4, 0), ("docker", _OTHER, 5, 0), ("fake", _ONE, 6, 2)):
        record = replace(real, runtime=runtime, scenarios=(_ran(name, 0, seconds),))
        (tmp_path / RECORD_FILE).write_text(record.to_json(), encoding="utf-8")
        assert CliRunner().invoke(main, ["durations", "--table", str(table), str(tmp_path)]).exit_code == code
    assert read_measured(table) == {_ONE: Measured(4, 4), _OTHER: Measured(5, 5)}


def test_a_measurement_counts_before_a_declared_duration_and_that_before_the_default() -> None:
    measured = replace(SCENARIOS[_ONE], expected_duration_s=999, needs_reset_after=False)
    declared = replace(measured, name="own/scenario")
    scenarios = (measured, declared, replace(declared, expected_duration_s=0))
    costs_s = [(cost_s(one, concurrent=False), cost_s(one, concurrent=True)) for one in scenarios]
    assert costs_s == [read_measured(MEASURED_FILE)[_ONE], (999, 999), (3, 1)]


def test_each_row_is_of_a_scenario_with_a_fixed_duration() -> None:
    fixed = {name for name, scenario in SCENARIOS.items() if "minutes" not in scenario.parameters}
    assert set(read_measured(MEASURED_FILE)) <= fixed
