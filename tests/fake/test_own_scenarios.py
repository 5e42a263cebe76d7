"""Scenarios that users write: listing, running and judging them, and errors in their files."""

from __future__ import annotations

import json
import re
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from sim.cli.app import cli
from sim.cli.runs.known_scenarios import FOLDERS_VARIABLE
from sim.servers.protocol import Servers

_PAGE = Path(__file__).parents[2] / "docs" / "reference" / "own-scenarios.md"
_EXAMPLE = re.findall(r"```python\n(.*?)```", _PAGE.read_text(encoding="utf-8"), re.DOTALL)[0]


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder with the example from ``docs/reference/own-scenarios.md``.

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


def test_judging_without_the_scenario_folder_keeps_the_verdict_and_names_the_option(
    folder: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    reports = tmp_path / "reports"
    assert _sim("run", "shop", "--scenarios", folder, "--runtime", "fake", "--report", reports).exit_code == 0
    monkeypatch.setenv(FOLDERS_VARIABLE, "")
    judged = _sim("judge", reports / "latest", "--json")
    assert judged.exit_code == 0
    assert json.loads(judged.output)["as_recorded"] == ["shop/pictures-as-messages"]
    assert "--scenarios" in _sim("judge", reports / "latest").output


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
        ("def f(:\n", r"own\.py:1 cannot be loaded.*SyntaxError"),
        ("\nraise SystemExit(0)\n", r"own\.py:2 cannot be loaded.*SystemExit"),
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


_TEMPLATE = """import json, sys, threading
from concurrent.futures import ThreadPoolExecutor
import own_helper
from sim.history import Outcome
from sim.scenario import Scenario
from sim.verdict import failed, passed
def run(context):
    context.record("began", "", Outcome.OK)
    {run}
def judge(evidence):
    {judge}
SCENARIOS = [Scenario(name="mine/a", claim="It works.", section="8", needs=("redis",), run=run, judge=judge)]
"""
_PASSES = "return passed('yes')"
_IN_THREAD = "thread = threading.Thread(target={}); thread.start(); thread.join()"


def _result_of(folder: Path, run: str, judge: str) -> dict[str, str]:
    """The recorded result, which ``sim judge`` must repeat word for word."""
    (folder / "mine.py").write_text(_TEMPLATE.format(run=run, judge=judge), encoding="utf-8")
    (folder / "own_helper.py").write_text("def divide():\n    return 1 / 0\n", encoding="utf-8")
    reports = folder.parent / "reports"
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(folder)
        _sim("run", "mine", "--scenarios", folder, "--runtime", "fake", "--report", reports)
        judged = json.loads(_sim("judge", reports / "latest", "--json").output)["scenarios"][0]
    del sys.modules["own_helper"]
    recorded: dict[str, str] = json.loads((reports / "latest/record.json").read_text(encoding="utf-8"))["scenarios"][0]
    assert (judged["verdict"], judged["reason"]) == (recorded["verdict"], recorded["reason"])
    return recorded


@pytest.mark.parametrize(
    ("run", "judge", "reason"),
    [
        ("context.servers.cahce()", _PASSES, "mine.py:9: AttributeError"),
        ("context.servers.cahce()", "return failed('it did not end')", "mine.py:9: AttributeError"),
        ("context.plan.server('none')", _PASSES, r"mine.py:9, in its call of server\(\): KeyError"),
        ("context.record('a', '', 'OK')", _PASSES, "mine.py:9, in its call of record"),
        ("json.loads('')", _PASSES, "mine.py:9: JSONDecodeError"),
        ("sys.exit(0)", _PASSES, "mine.py:9: SystemExit"),
        ("own_helper.divide()", _PASSES, r"own_helper.py:2 \(from .*mine.py:9\): ZeroDivisionError"),
        ("ThreadPoolExecutor().submit(own_helper.divide).result()", _PASSES, "own_helper.py:2"),
        (_IN_THREAD.format("own_helper.divide"), _PASSES, "own_helper.py:2: ZeroDivisionError"),
        (_IN_THREAD.format("judge"), _PASSES, "mine.py:7: TypeError"),
        ("pass", "evidence.observations[9]", "mine.py:11: IndexError"),
        ("pass", "return True", "mine.py:10: it answered bool"),
    ],
)
def test_error_in_own_scenario_names_its_line_and_not_sim(folder: Path, run: str, judge: str, reason: str) -> None:
    result = _result_of(folder, run, judge)
    assert result["verdict"] == "UNKNOWN"
    assert re.search(f"error in your scenario.*{reason}", result["reason"])
    assert "sim failed" not in json.dumps(result)


def test_own_scenario_with_a_healthy_thread_passes(folder: Path) -> None:
    assert _result_of(folder, _IN_THREAD.format("context.servers.cache"), _PASSES)["verdict"] == "PASS"


def test_what_sim_cannot_do_for_an_own_scenario_stays_sims_failure(folder: Path) -> None:
    result = _result_of(folder, "context.cluster", _PASSES)
    assert result["cause"].startswith("sim failed")
    assert "mine.py:9" in result["reason"]


def test_guide_lists_every_client() -> None:
    page = _PAGE.read_text(encoding="utf-8")
    assert [name for name in vars(Servers) if not name.startswith("_") and f"`{name}(" not in page] == []
