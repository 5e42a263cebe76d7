"""The example scenarios stay short and plain, and ``sim init`` copies them. Their run is in the gate."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from click.testing import CliRunner

from sim.cli.init import init

_EXAMPLES = Path(__file__).parents[3] / "scenarios" / "examples"
_SCRIPTS = {file.name: file.read_text(encoding="utf-8") for file in _EXAMPLES.glob("*.py")}


def test_there_is_a_script_of_at_most_40_lines_for_each_question() -> None:
    assert _SCRIPTS.keys() == {"test_isolation.py", "test_failover.py", "test_throughput.py"}
    assert [name for name, text in _SCRIPTS.items() if len(text.splitlines()) > 40] == []


def test_they_import_the_drivers_and_nothing_of_sim() -> None:
    imported = set(re.findall(r"^ *(?:import|from) (\w+)", "".join(_SCRIPTS.values()), re.MULTILINE))
    assert imported >= {"pika", "pymysql", "minio", "redis", "requests", "locust"}
    assert "sim" not in imported


def test_sim_init_copies_them_with_their_settings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    assert "cd scenarios && pytest" in CliRunner().invoke(init, ["--example", "scenarios"]).output
    assert {file.name for file in Path("scenarios").iterdir()} == {*_SCRIPTS, "pytest.ini", "sim.toml"}
