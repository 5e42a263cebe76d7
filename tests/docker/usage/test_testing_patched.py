"""The plug-in and ``sim.platform`` work whatever a test patches or forks, and whatever is set for pulling images."""

from __future__ import annotations

import json
import os
import shutil
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from sim.clock import SystemClock
from sim.engine.connection import connect, find_engine
from sim.stacks.sweeping import stacks_present
from sim.support.waiting import poll
from tests.docker.usage import patching_suite

_DEADLINE_S = 200


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    made = tmp_path_factory.mktemp("suite")
    shutil.copy(patching_suite.__file__, made / "test_suite.py")
    return made


@pytest.fixture(scope="module")
def environment(folder: Path) -> Iterator[dict[str, str]]:
    """Every registry and proxy in it is a port of ours that refuses connections."""
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        host = f"127.0.0.1:{closed.getsockname()[1]}"
        settings = {
            "credsStore": "not-installed",
            "auths": {host: {"auth": ""}},
            "proxies": {"default": {"httpProxy": f"http://{host}"}},
        }
        (folder / "config.json").write_text(json.dumps(settings))
        yield {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")} | {
            "XDG_STATE_HOME": str(folder / "state"),
            "DOCKER_HOST": find_engine()[1].url,
            "DOCKER_CONFIG": str(folder),
            "DOCKER_AUTH_CONFIG": json.dumps({"auths": {host: {"auth": "YTpi"}}}),
            "TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX": f"{host}/",
            "TESTCONTAINERS_RYUK_DISABLED": "false",
            "RYUK_CONTAINER_IMAGE": f"{host}/ryuk",
            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
            **dict.fromkeys(("http_proxy", "https_proxy", "all_proxy"), f"http://{host}"),
            **dict.fromkeys(("no_proxy", "NO_PROXY"), ""),
        }


@pytest.fixture(scope="module")
def output(folder: Path, environment: dict[str, str]) -> str:
    """Of one run of the suite, on one stack."""
    command = [sys.executable, "-m", "pytest", "-p", "sim.testing.plugin", "-q", "-rA", "test_suite.py"]
    done = subprocess.run(
        command, cwd=folder, env=environment, capture_output=True, text=True, check=False, timeout=_DEADLINE_S
    )
    assert not _stacks(folder), "nothing is left"
    return done.stdout + done.stderr


def _stacks(folder: Path) -> list[str]:
    return [each.name for each in folder.glob("state/sim/stacks/*")]


@pytest.mark.parametrize("name", patching_suite.NAMES)
def test_in_a_users_suite(output: str, name: str) -> None:
    assert f"PASSED test_suite.py::{name}\n" in output, output
    assert f"ERROR test_suite.py::{name}" not in output, output


@contextmanager
def _program(function: str, folder: Path, environment: dict[str, str]) -> Iterator[subprocess.Popen[str]]:
    command = [sys.executable, "-c", f"import test_suite; test_suite.{function}()"]
    with subprocess.Popen(
        command,
        cwd=folder,
        env=environment,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
    ) as process:
        try:
            yield process
        finally:
            process.kill()


def test_platform_works_patched_and_is_removed_after_kill_9_although_a_forked_child_lives(
    folder: Path, environment: dict[str, str]
) -> None:
    with _program("use_platform_and_wait", folder, environment) as process:
        name = process.stdout.readline().strip()
        assert name in stacks_present(connect())
        process.kill()
        assert poll(lambda: not _stacks(folder), SystemClock(), deadline_s=_DEADLINE_S)
        assert name not in stacks_present(connect())


def test_ctrl_c_during_the_start_returns_when_nothing_is_left(folder: Path, environment: dict[str, str]) -> None:
    with _program("start_platform_and_wait", folder, environment) as process:
        names = poll(lambda: _stacks(folder), SystemClock(), deadline_s=_DEADLINE_S, poll_s=0.02)
        assert poll(lambda: names[0] in stacks_present(connect()), SystemClock(), deadline_s=_DEADLINE_S, poll_s=0.02)
        os.killpg(process.pid, signal.SIGINT)
        assert process.wait(_DEADLINE_S) == -signal.SIGINT
        assert not _stacks(folder)
        assert names[0] not in stacks_present(connect())
