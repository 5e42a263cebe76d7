"""Adding a backend takes its folder (here ``read_only``) and a line in ``BACKENDS``."""

from __future__ import annotations

import importlib.util
import json
from collections.abc import Callable
from pathlib import Path
from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from sim.cli.stack import stacks
from sim.documented.backends.table import BACKENDS
from sim.documented.record import RECORD_FILE, read_record
from sim.verdict import Status
from tests.unit.samples.read_only.backend import ReadOnly

_OWN = """
from sim.faults.kill import Kill
from sim.scenario import Scenario
from sim.verdict import passed

def kill(context):
    with Kill("redis", lambda: True).inject(context):
        pass

SCENARIOS = [Scenario("mine/undeclared", "Redis comes back.", "8", ("redis",), kill, lambda _: passed("it does"))]
"""


@pytest.fixture
def run(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Callable[..., int]:
    """``sim run --runtime read-only``, loaded after the line was added; returns the exit code."""
    monkeypatch.setitem(BACKENDS, "read-only", ReadOnly())  # type: ignore[arg-type]
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setenv("SIM_SCENARIOS", "")
    monkeypatch.setattr("sim.engine.connection.connect", Mock())
    monkeypatch.chdir(tmp_path)
    spec = importlib.util.find_spec("sim.cli.runs.run")
    command = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(command)
    return lambda *words: (
        CliRunner().invoke(command.run, ["--runtime", "read-only", *words], catch_exceptions=False).exit_code
    )


def test_scenarios_run_on_it_or_are_left_out_with_its_reason(run: Callable[..., int]) -> None:
    assert run("conformance/cache-port", "failover/cache-entries") == 3, "it was asked for by its name"
    assert run("conformance/cache-port", "failover/cache-entrie*") == 0
    record = read_record(Path("reports/latest") / RECORD_FILE)
    assert (record.runtime, [(r.name, r.verdict) for r in record.scenarios]) == (
        "read-only",
        [("conformance/cache-port", Status.PASS)],
    )
    assert [(one.name, one.reason) for one in record.left_out] == [
        ("failover/cache-entries", "this stack is read-only")
    ]


def test_scenario_that_uses_what_it_did_not_declare_is_unknown(run: Callable[..., int], tmp_path: Path) -> None:
    (tmp_path / "own").mkdir()
    (tmp_path / "own/undeclared.py").write_text(_OWN)
    assert run("mine/undeclared", "--scenarios", "own") == 3
    (result,) = read_record(Path("reports/latest") / RECORD_FILE).scenarios
    assert "this stack is read-only" in result.reason


def test_its_stack_can_be_kept_listed_reused_and_removed(run: Callable[..., int]) -> None:
    assert run("conformance/cache-port", "--keep", "always") == 0
    (listed,) = json.loads(CliRunner().invoke(stacks.list_stacks, ["--json"]).stdout)
    assert run("conformance/cache-version", "--stack", listed["stack"]) == 0
    removed = CliRunner().invoke(stacks.down, ["--stack", listed["stack"]])
    assert removed.stdout == f"stack {listed['stack']} removed: 1 models\n"
    assert not BACKENDS["read-only"].stacks()
