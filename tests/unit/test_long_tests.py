"""``tests/integration`` on a small repository whose long tests need no server."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from sim.engine.images.server_versions import VARIABLE
from tests.integration.durations import DEFAULT_START_S, DEFAULT_TEST_S, DURATIONS_FILE, update_durations
from tests.integration.groups import SMOKE, LongTest
from tests.integration.parts import split
from tests.integration.results import (
    UNCOMMITTED,
    Result,
    commit_of,
    keep_result,
    measured_durations_s,
    outcomes_at,
    results_folder,
)

_ROOT = Path(__file__).parents[2]
_OUTCOMES = """
import os, pytest

@pytest.fixture
def leaves_a_container():
    yield
    raise RuntimeError

def test_passes(): pass
def test_fails(): assert os.environ.get("FIXED")
def test_is_skipped(): pytest.skip()
def test_fails_in_its_teardown(leaves_a_container): pass
def test_is_killed(): os.environ.get("FIXED") or os._exit(9)
"""
_OPERATIONS = """
import schemathesis

get = {"get": {"responses": {"200": {"description": "found"}}}}
schema = schemathesis.openapi.from_dict({"openapi": "3.0.0", "paths": {"/broken": get, "/healthy": get}})

@schema.parametrize()
def test_answers(case): assert case.path == "/healthy"
"""
_PREFIX = "tests/docker/test_outcomes.py::test_"


def _run(root: Path, *arguments: str, **variables: str) -> subprocess.CompletedProcess[str]:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    environment |= {"PYTHONPATH": str(_ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", **variables}
    command = [sys.executable, "-m", *arguments]
    return subprocess.run(command, cwd=root, env=environment, capture_output=True, text=True, check=False)


def _commit(root: Path, files: dict[str, str]) -> str:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.invalid", "-c", "commit.gpgsign=false"]
    for arguments in (["init"], ["add", "."], ["commit", "--message=tests"]):
        subprocess.run([*git, *arguments], cwd=root, check=True, capture_output=True)
    return commit_of(root)


@pytest.fixture
def root(tmp_path: Path) -> Path:
    files = {
        ".gitignore": "reports\n__pycache__\n.pytest_cache\n",
        "pytest.ini": "[pytest]\nmarkers = xdist_group\n",
        "tests/docker/conftest.py": "from tests.integration.plugin import *\n",
        "tests/docker/test_outcomes.py": _OUTCOMES,
        str(DURATIONS_FILE): "{}",
    }
    _commit(tmp_path, files)
    return tmp_path


def test_a_killed_run_counts_and_the_next_one_runs_only_what_has_not_passed(root: Path) -> None:
    assert _run(root, "pytest", "tests/docker").returncode == 9

    listed = _run(root, "tests.integration", "results", "tests/docker")

    assert listed.returncode == 1
    assert listed.stdout.replace(_PREFIX, "").splitlines()[:4] == [
        "not run  is_killed",
        "failed   fails",
        "failed   fails_in_its_teardown",
        "skipped  is_skipped",
    ]
    assert "1 of 5 tests passed" in listed.stdout
    again = _run(root, "pytest", "tests/docker", "--not-passed", "-k", "not teardown and not skipped", FIXED="1")
    assert "2 passed, 3 deselected" in again.stdout
    assert _run(root, "tests.integration", "results", "tests/docker", "-knot teardown and not skipped").returncode == 0


def test_a_failed_operation_is_not_hidden_by_the_next_one_of_its_test(root: Path) -> None:
    file = "tests/docker/test_operations.py"
    _commit(root, {file: _OPERATIONS, ".git/info/exclude": ".hypothesis\n.schemathesis\n"})
    plugins = {"PYTEST_PLUGINS": "schemathesis.pytest.plugin"}
    assert "0 of 2 tests passed" in _run(root, "tests.integration", "results", file, **plugins).stdout
    assert _run(root, "pytest", file, **plugins).returncode == 1

    listed = _run(root, "tests.integration", "results", file, **plugins)

    assert listed.stdout.splitlines()[0] == f"failed   {file}::test_answers[GET /broken]"
    assert "1 of 2 tests passed" in listed.stdout


def test_a_tree_that_changes_during_a_run_is_not_its_commit(root: Path) -> None:
    edits = "from pathlib import Path\ndef test_first(): pass\ndef test_edits(): Path('new').touch()\n"
    commit = _commit(root, {"tests/docker/test_edits.py": edits + "def test_undoes(): Path('new').unlink()\n"})

    assert _run(root, "pytest", "tests/docker/test_edits.py").returncode == 0

    assert outcomes_at(results_folder(root), commit) == {"tests/docker/test_edits.py::test_first": "passed"}
    assert len(measured_durations_s(results_folder(root))) == 3
    (root / "new").touch()
    assert commit_of(root) == UNCOMMITTED
    assert outcomes_at(results_folder(root), UNCOMMITTED) == {}


def test_a_result_counts_for_its_commit_and_server_versions_and_the_latest_decides(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv(VARIABLE, raising=False)
    folder = results_folder(tmp_path)
    keep_result(folder, "abc", Result("drill", "failed", 120.0, ended_at_s=2.0))
    keep_result(folder, "abc", Result("drill", "passed", 7.0, ended_at_s=1.0))
    (folder / "abc" / "killed.jsonl").write_text('{"test": "dri')

    assert (outcomes_at(folder, "abc"), outcomes_at(folder, "def")) == ({"drill": "failed"}, {})
    assert measured_durations_s(folder) == {"drill": 7.0}
    monkeypatch.setenv(VARIABLE, "newer")
    assert outcomes_at(results_folder(tmp_path), "abc") == {}


def test_the_parts_run_every_test_once_and_on_two_workers_too(root: Path) -> None:
    files = {f"tests/docker/test_{name}.py": "def test_it(): pass\n" for name in ("a", "b", "outcomes")}
    minutes = {"a": 40, "b": 15, "outcomes": 30}
    durations_s = {f"tests/docker/test_{name}.py::test_it": length * 60 for name, length in minutes.items()}
    commit = _commit(root, files | {str(DURATIONS_FILE): json.dumps(durations_s)})

    first = _run(root, "pytest", "-pxdist.plugin", "-n2", "--dist=loadgroup", "tests/docker", "--part=1")
    second, third = (_run(root, "pytest", "tests/docker", f"--part={number}") for number in (2, 3))

    assert ("2 passed" in first.stdout, "1 passed" in second.stdout) == (True, True), first.stdout + second.stdout
    assert outcomes_at(results_folder(root), commit) == dict.fromkeys(durations_s, "passed")
    assert "There is no part 3. The parts: 1 to 2." in third.stderr


def test_a_group_is_never_divided_and_unmeasured_tests_count_by_the_default() -> None:
    members = {"stack": ("up", "down"), "new": ("first", "second"), "huge": ("build",), SMOKE: ("ready",)}
    tests = [LongTest(name, group) for group, names in members.items() for name in names]

    parts = split(tests, {"up": 1800, "down": 1700, "first": 10, "build": 4000})

    assert [[(group.name, group.measured_s, group.assumed_s) for group in part] for part in parts] == [
        [("huge", 4000, 0)],
        [("stack", 3500, 0)],
        [("new", 10, DEFAULT_START_S + DEFAULT_TEST_S)],
    ]


def test_only_measured_durations_are_recorded(tmp_path: Path) -> None:
    file = tmp_path / DURATIONS_FILE
    file.parent.mkdir(parents=True)
    file.write_text(json.dumps({"kept": 1.0, "renewed": 2.0, "removed": 3.0}))

    update_durations(tmp_path, [LongTest(name, "group") for name in ("kept", "renewed", "new")], {"renewed": 4.04})

    assert json.loads(file.read_text()) == {"kept": 1.0, "renewed": 4.0}
