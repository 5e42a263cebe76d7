"""``sim capacity``: text within 80 columns, JSON, exit codes, and refused options."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from sim.cli.performance.capacity import capacity
from sim.documented.capacity.run_calibration import SCENARIO
from sim.documented.capacity.saved_calibrations import save_calibration
from sim.documented.capacity.stations import deployments
from sim.errors import BadInput
from sim.history import History
from sim.support.stored_files import HISTORY_FILE
from sim.topology.load import load_topology
from tests.unit.documented.capacity.costs_sample import RELEASED, calibration
from tests.unit.documented.capacity.levels_sample import at_rest, level, limits
from tests.unit.documented.comparison.builds import build, write_build

_COSTS = {"api-gateway": 0.002, "products-service": 0.003, "products-service-mysql": 0.001, "rabbitmq-cluster": 0.001}


@pytest.fixture
def costs(tmp_path: Path) -> str:
    path = tmp_path / "costs.json"
    path.write_text(calibration(_COSTS).to_json(), encoding="utf-8")
    return str(path)


def _sim_capacity(*words: str) -> Result:
    return CliRunner().invoke(capacity, words)


@pytest.mark.parametrize(("rate", "code"), [("300", 0), ("5000", 1)])
def test_exit_code_and_text_tell_whether_the_load_is_carried(costs: str, rate: str, code: int) -> None:
    result = _sim_capacity("--rps", rate, "--calibration", costs)
    assert result.exit_code == code
    assert "products-service-mysql" in result.output
    assert ("Over capacity" in result.output) == bool(code)
    assert max(map(len, result.output.splitlines())) <= 80


def test_json_output_is_one_document_with_the_measured_deployments(costs: str) -> None:
    """An infinite latency is null."""
    result = _sim_capacity("--rps", "5000", "--calibration", costs, "--json")
    document = json.loads(result.stdout)
    assert result.exit_code == 1
    assert document["carried"] is False
    assert document["latency"]["p99_ms"] is None
    assert document["bottleneck"] == {"name": "products-service-mysql", "ceiling_per_s": 500.0}
    assert {row["name"] for row in document["deployments"]} == _COSTS.keys()
    assert document["calibration"]["fidelity"]["service"] == "stand-in"
    assert {"cannot be scaled", "unreachable maximum"} <= {f["kind"] for f in document["findings"]}


@pytest.mark.parametrize("load", [(), ("--rps", "100")])
def test_a_renamed_service_is_called_unmeasured_and_not_idle(tmp_path: Path, load: tuple[str, ...]) -> None:
    costs, renamed = tmp_path / "costs.json", tmp_path / "renamed.json"
    costs.write_text(calibration(dict.fromkeys(deployments(load_topology(), "production"), 0.001)).to_json(), "utf-8")
    renamed.write_text(costs.read_text(encoding="utf-8").replace('"orders-service"', '"sales"'), encoding="utf-8")
    assert "not measured" not in _sim_capacity(*load, "--calibration", str(costs)).output
    output = _sim_capacity(*load, "--calibration", str(renamed)).output
    assert "not measured: orders-service may saturate" in output
    assert output.replace("orders-service-mysql", "").count("orders-service") == 1


def test_without_a_calibration_of_the_users_nothing_is_predicted(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    refused = _sim_capacity("--rps", "300").exception
    assert isinstance(refused, BadInput)
    assert "sim capacity --calibrate" in refused.next_step
    save_calibration("20261103T090000Z", calibration(_COSTS).to_json())
    assert _sim_capacity("--rps", "300").exit_code == 0


@pytest.mark.parametrize("load", [(), ("--rps", "500")])
def test_a_calibration_of_stand_ins_is_unknown_and_names_them(load: tuple[str, ...]) -> None:
    assert _sim_capacity(*load, "--calibration", str(RELEASED)).output.startswith("UNKNOWN")
    result = _sim_capacity(*load, "--calibration", str(RELEASED), "--json")
    document = json.loads(result.stdout)
    assert (result.exit_code, document["carried"], document["deployments"]) == (3, None, [])
    assert [finding["kind"] for finding in document["findings"]] == ["stand-in", "loaded by stand-ins"]


def test_without_a_given_load_five_loads_are_forecast(costs: str) -> None:
    """From 100 to 1,000,000 users."""
    result = _sim_capacity("--calibration", costs)
    assert result.exit_code == 0
    assert "1\N{NARROW NO-BREAK SPACE}000\N{NARROW NO-BREAK SPACE}000" in result.output
    assert max(map(len, result.output.splitlines())) <= 80
    assert len(json.loads(_sim_capacity("--calibration", costs, "--json").stdout)) == 5


def test_forecast_for_a_number_of_users_in_development(costs: str) -> None:
    """Development has one pod of a tenth of a core for each service."""
    document = json.loads(
        _sim_capacity("--users", "102", "--env", "development", "--calibration", costs, "--json").stdout
    )
    assert document["rate_per_s"] == pytest.approx(100)
    assert document["bottleneck"]["name"] == "products-service"
    assert document["bottleneck"]["ceiling_per_s"] == pytest.approx(0.1 / 0.003, abs=0.01)


def test_costs_are_read_from_a_run_folder_and_refused_if_it_has_none(tmp_path: Path) -> None:
    run = write_build(tmp_path, build("run", [{}])) / "run-0"
    history = History(run / HISTORY_FILE)
    for observation in (*limits(), *at_rest(), level(4), level(8), level(20)):
        history.append(replace(observation, scenario=SCENARIO))
    history.close()
    document = json.loads(_sim_capacity("--rps", "1", "--calibration", str(run), "--json").stdout)
    assert document["calibration"]["measured_at"].startswith("2026-11-03")
    assert document["calibration"]["host"] == "2 cores, kernel 6.1, docker 27"
    (run / HISTORY_FILE).write_text("", encoding="utf-8")
    refused = _sim_capacity("--rps", "1", "--calibration", str(run)).exception
    assert isinstance(refused, BadInput)
    assert "holds no costs" in str(refused)


@pytest.mark.parametrize(
    "words",
    [
        ("--rps", "1", "--users", "1"),
        ("--rps", "1", "--stack", "there"),
        ("--calibrate", "--stack", "nowhere"),
        ("--calibrate", "--on", "nowhere"),
        ("--calibrate", "--calibration", "costs.json"),
        ("--rps", "1", "--calibration", "/nowhere/costs.json"),
        ("--rps", "1", "--topology", "/nowhere/platform.yaml"),
    ],
)
def test_contradictory_options_and_missing_files_are_refused(words: tuple[str, ...]) -> None:
    refused = _sim_capacity(*words).exception
    assert isinstance(refused, BadInput)
    assert refused.next_step


@pytest.mark.parametrize("rate", ["0", "-5", "nan", "inf", "many"])
def test_rate_that_is_no_positive_number_is_refused(rate: str) -> None:
    result = _sim_capacity("--rps", rate)
    assert result.exit_code == 2 or isinstance(result.exception, BadInput)
