"""The example scenarios pass as a user copies them, and each of their tests fails on a platform with its defect."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

from sim.stacks.saved import state
from tests.docker.kept import SIM

pytestmark = [pytest.mark.gate, pytest.mark.alone]  # the example of throughput measures the machine as well

_FAILURES = {
    "test_its_pod_reaches_only_its_own_database": "assert 'open' == 'blocked'",
    "test_it_reads_only_its_own_queues": "DID NOT RAISE",
    "test_it_writes_only_its_own_keys": "DID NOT RAISE",
    "test_it_lists_only_its_own_bucket": "DID NOT RAISE",
    "test_no_form_is_lost_in_a_crash_of_mysql": ").lost",
    "test_the_catalogue_keeps_up": ">= ((0.9 * 20) * 5)",
}


def _pytest(copy: Path, *options: str) -> dict[str, str]:
    """Returns each test's failure or error; empty if it has passed."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    command = [sys.executable, "-m", "pytest", "--junitxml", "results.xml", *options]
    subprocess.run(command, cwd=copy, env=environment, check=False, timeout=900)
    tests = ET.parse(copy / "results.xml").iter("testcase")  # noqa: S314 - pytest has written it
    return {test.attrib["name"]: "".join(problem.attrib["message"] for problem in test) for test in tests}


@pytest.fixture(scope="module")
def copy(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    folder = tmp_path_factory.mktemp("examples")
    subprocess.run([*SIM, "init", "--example", "scenarios"], cwd=folder, check=True)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(folder / "state"))
        yield folder / "scenarios"


def test_they_pass_and_each_fails_for_its_defect(copy: Path) -> None:
    """Both runs use one stack, so the defects are the only difference."""
    assert _pytest(copy, "--sim-keep", "1m") == dict.fromkeys(_FAILURES, "")
    shutil.copy(Path(__file__).with_name("example_defects.py"), copy / "conftest.py")
    failures = _pytest(copy)
    assert {name: failures[name] for name, expected in _FAILURES.items() if expected not in failures[name]} == {}
    assert state.remembered() == ()
