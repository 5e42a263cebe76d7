"""Scenarios that users write: listing, running and judging them, and errors in their files."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from sim.cli.app import cli
from sim.cli.known_scenarios import FOLDERS_VARIABLE

_PAGE = Path(__file__).parents[2] / "docs" / "guides" / "own-scenarios.md"
_EXAMPLE = re.findall(r"```python\n(.*?)```", _PAGE.read_text(encoding="utf-8"), re.DOTALL)[0]


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder with the example from ``docs/guides/own-scenarios.md``.

    The variable is set here so that pytest restores it after the test: ``--scenarios`` changes it.
    """
    monkeypatch.setenv(FOLDERS_VARIABLE, "")
    own = tmp_path / "own"
    own.mkdir()
    (own / "waiting.py").write_text(_EXAMPLE, encoding="utf-8")
    return own


def _sim(*words: object) -> Result:
    return CliRunner().invoke(cli, [str(word) for word in words])


def _refused(folder: Path) -> str:
    result = _sim("list", "--scenarios", folder)
    assert getattr(result.exception, "exit_code", None) == 2, result.exception
    return str(result.exception)


def test_documented_example_can_be_listed_run_and_judged(folder: Path, tmp_path: Path) -> None:
    reports = tmp_path / "reports"
    assert "shop/pictures-as-messages" in _sim("list", "--scenarios", folder, "shop").output
    ran = _sim("run", "shop", "--scenarios", folder, "--runtime", "fake", "--report", reports)
    assert ran.exit_code == 0, ran.output
    assert _sim("judge", reports / "latest", "--scenarios", folder).exit_code == 0


def test_judging_without_the_scenario_folder_is_unknown_and_names_the_option(
    folder: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    reports = tmp_path / "reports"
    assert _sim("run", "shop", "--scenarios", folder, "--runtime", "fake", "--report", reports).exit_code == 0
    monkeypatch.setenv(FOLDERS_VARIABLE, "")
    judged = _sim("judge", reports / "latest", "--json")
    assert judged.exit_code == 3
    assert "--scenarios" in json.dumps(json.loads(judged.output)["scenarios"])


def test_user_scenarios_run_with_several_jobs(folder: Path, tmp_path: Path) -> None:
    """Each job is a process of its own, which has to load the folder."""
    words = ("run", "shop", "conformance/limits-redis", "--scenarios", folder, "--runtime", "fake", "--jobs", 2)
    ran = _sim(*words, "--report", tmp_path / "reports")
    assert ran.exit_code in {0, 3}, ran.output
    record = json.loads((tmp_path / "reports/latest/record.json").read_text(encoding="utf-8"))
    assert {s["name"]: s["verdict"] for s in record["scenarios"]}["shop/pictures-as-messages"] == "PASS"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("import nothing_of_that_name\n", r"own\.py:1 cannot be loaded.*nothing_of_that_name"),
        ("def f(:\n", r"own\.py cannot be loaded.*SyntaxError"),
        ("SCENARIOS = 3\n", "not a list of scenarios"),
        ("x = 1\n", "has a list SCENARIOS"),
        (_EXAMPLE.replace("shop/pictures-as-messages", "alone"), "has no group"),
        (_EXAMPLE.replace("shop/pictures-as-messages", "isolation/databases"), "already"),
    ],
)
def test_broken_scenario_file_is_refused_with_file_and_reason(folder: Path, text: str, message: str) -> None:
    (folder / "waiting.py").unlink()
    (folder / "own.py").write_text(text, encoding="utf-8")
    assert re.search(message, _refused(folder), re.DOTALL)


def test_missing_or_empty_scenario_folder_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(FOLDERS_VARIABLE, "")
    assert "no Python file" in _refused(tmp_path)
    assert "not a folder" in _refused(tmp_path / "missing")
