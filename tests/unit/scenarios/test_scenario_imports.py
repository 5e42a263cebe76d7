"""Importing one scenario or one check loads no other."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from sim import scenarios

_DRIVERS_AND_RUNTIME = (
    "docker",
    "testcontainers",
    "pika",
    "pymysql",
    "minio",
    "redis",
    "requests",
    "locust",
    "sim.documented.containers",
)


def _modules_after_importing(module: str) -> list[str]:
    """All modules that a new interpreter has loaded after importing ``module``."""
    code = f"import sys, {module}; print(*sys.modules)"
    return subprocess.run([sys.executable, "-c", code], check=True, capture_output=True, text=True).stdout.split()


@pytest.mark.parametrize(
    "module", ["sim.scenarios.failover.checks.zones", "sim.scenarios.isolation.checks.policy_tests"]
)
def test_check_loads_no_scenario_driver_or_runtime(module: str) -> None:
    """So that ``sim judge`` works where no driver is installed."""
    loaded = _modules_after_importing(module)
    group = module.partition(".checks")[0]
    other_scenario_modules = {
        name for name in loaded if name.startswith("sim.scenarios") and not name.startswith(f"{group}.checks")
    }
    assert other_scenario_modules == {"sim.scenarios", group}
    assert not set(loaded) & set(_DRIVERS_AND_RUNTIME)


def test_scenario_loads_no_scenario_table_and_no_other_group() -> None:
    """The tables import every scenario, which takes time."""
    loaded = _modules_after_importing("sim.scenarios.throughput.redis")
    assert not [name for name in loaded if name.startswith("sim.scenarios") and name.endswith(".table")]
    assert not [name for name in loaded if name.startswith("sim.scenarios.") and name.split(".")[2] != "throughput"]


def test_unknown_name_in_the_scenarios_package_is_an_attribute_error() -> None:
    """The package loads its tables on access, so it has to check names itself."""
    assert scenarios.scenarios_for
    with pytest.raises(AttributeError, match="SCENARIO'"):
        _ = scenarios.SCENARIO


def test_project_with_a_scenarios_package_of_its_own_keeps_it_and_sims(tmp_path: Path) -> None:
    """Fails when a module of sim imports ``scenarios`` absolutely: the folder's modules use relative imports."""
    own = tmp_path / "scenarios"
    own.mkdir()
    (own / "__init__.py").write_text("", encoding="utf-8")
    (own / "names.py").write_text('NAME = "shop/mine"\n', encoding="utf-8")
    (own / "mine.py").write_text(
        "from scenarios.names import NAME\n"
        "from sim.scenario import Scenario\n"
        'SCENARIOS = [Scenario(NAME, "A claim.", "1", (), print, print)]\n',
        encoding="utf-8",
    )
    command = [sys.executable, "-m", "sim", "list", "--scenarios", "scenarios"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert {line.split()[0] for line in done.stdout.splitlines()} == {*scenarios.SCENARIOS, "shop/mine"}
