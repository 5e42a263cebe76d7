"""A documented stack has its developer's data after the tests that borrow it, however those end."""

from __future__ import annotations

import json
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

from sim.clock import SystemClock
from sim.stacks.saved import state
from sim.support.waiting import poll
from tests.docker.kept import SIM, kept_stack
from tests.docker.usage import borrowing_suite
from tests.docker.usage.borrowing_suite import Data

_STACK = "borrowed-documented"
_PYTEST = (sys.executable, "-m", "pytest", "-q", "--sim-stack", _STACK)
_TIMEOUT_S = 600


def _run(*command: str) -> str:
    done = subprocess.run(command, capture_output=True, text=True, timeout=_TIMEOUT_S, check=False)
    return done.stdout + done.stderr


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Data]:
    folder = tmp_path_factory.mktemp("borrowing")
    shutil.copy(borrowing_suite.__file__, folder / "test_borrowing.py")
    with pytest.MonkeyPatch.context() as patch, kept_stack(folder / "state", _STACK, "--only", "products"):
        patch.chdir(folder)
        data = Data(_STACK)
        data.write()
        yield data


@pytest.fixture
def before(project: Data) -> dict[str, object]:
    found = project.read()
    Path("expected.json").write_text(json.dumps(found))
    return found


def _sims_processes(tests: subprocess.Popen[bytes]) -> dict[str, psutil.Process]:
    """By the last word of their module: agent, keeper, watchdog."""
    found = {}
    for child in psutil.Process(tests.pid).children(recursive=True):
        with suppress(psutil.Error):
            found |= {word.rpartition(".")[2]: child for word in child.cmdline() if word.startswith("sim.")}
    return found


def _damaging_tests() -> subprocess.Popen[bytes]:
    Path("damaged").unlink(missing_ok=True)
    tests = subprocess.Popen([*_PYTEST, "-k", "until_it_is_ended"])
    poll(lambda: Path("damaged").exists() or tests.poll() is not None, SystemClock(), deadline_s=_TIMEOUT_S)
    assert tests.poll() is None
    return tests


@pytest.mark.gate
def test_each_test_begins_with_the_developers_data_and_the_stack_ends_with_it(project: Data, before) -> None:
    output = _run(*_PYTEST, "-k", "not until_it_is_ended")
    assert "3 passed" in output, output
    assert f"The test is marked for orders, which stack {_STACK} does not run." in output
    assert "A reset restarted products-service-mysql" in output
    assert "restarted the broker" not in output
    assert project.read() == before
    assert not state.borrowed()


def test_a_transient_message_is_refused_before_anything_changes(project: Data) -> None:
    project.park_message(persistent=False)
    before = project.read()
    output = _run(*_PYTEST, "-k", "test_rows")
    assert "cannot be borrowed: the broker has 1 transient message" in output, output
    assert project.read() == before
    assert not state.borrowed()
    project.delete_queue()


def test_each_test_gets_the_messages_that_waited_in_a_queue(project: Data) -> None:
    project.park_message()
    before = project.read()
    Path("expected.json").write_text(json.dumps(before))
    output = _run(*_PYTEST, "-k", "test_rows or test_last")
    assert "2 passed" in output, output
    assert "its queue parked begins with 1 message" in output
    assert project.read() == before
    project.delete_queue()


def test_ctrl_c_returns_the_data_before_pytest_ends(project: Data, before) -> None:
    with _damaging_tests() as tests:
        tests.send_signal(signal.SIGINT)
    assert project.read() == before


@pytest.mark.parametrize("also_killed", [(), ("keeper",)], ids=["pytest", "and-its-keeper"])
def test_the_next_command_finds_the_data_after_a_kill(project: Data, before, also_killed: tuple[str, ...]) -> None:
    with _damaging_tests() as tests:
        processes = _sims_processes(tests)
        for name in also_killed:
            processes[name].kill()
        tests.kill()
    assert "mine" in _run(*SIM, "shell", "--stack", _STACK, "products-service-mysql", "-e", "SELECT * FROM notes")
    assert project.read() == before


def test_sim_reset_returns_the_data_when_all_of_sim_was_killed(project: Data, before) -> None:
    with _damaging_tests() as tests:
        processes = _sims_processes(tests)
        for name in ("watchdog", "keeper", "agent"):
            processes[name].kill()
        tests.kill()
    assert f"an exercise has not restored the data of stack {_STACK}" in " ".join(_run(*SIM, "ls").split())
    output = " ".join(_run(*SIM, "reset", "--stack", _STACK).split())
    assert "has its own data again" in output, output
    assert project.read() == before
