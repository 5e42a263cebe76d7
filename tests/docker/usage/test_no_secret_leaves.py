"""A pod logs a marked secret from each place where users keep one. No command on its stack shows any."""

import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest
import requests

from tests.docker.kept import SIM, removed_afterwards
from tests.docker.shared_cluster import skip_without_cluster
from tests.unit.samples.planted_secrets import Planted, leaked, texts_below
from tests.unit.samples.repositories import write

_TEST = """
import pytest

@pytest.mark.sim("web")
def test_it_does_not_start(sim_service):
    pass
"""


@pytest.fixture
def stack(tmp_path, monkeypatch):
    skip_without_cluster()
    name = f"leaks-{os.getpid()}"
    (tmp_path / name).mkdir()
    monkeypatch.chdir(tmp_path / name)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setenv("SIM_STACK", name)
    monkeypatch.delenv("SIM_PROJECT", raising=False)
    with removed_afterwards(name):
        yield name


def _output(*command):
    done = subprocess.run(command, input="", capture_output=True, text=True, check=False, timeout=600)
    return done.stdout + done.stderr


def _dashboard_pages():
    with subprocess.Popen([*SIM, "dashboard"], stdout=subprocess.PIPE, text=True) as dashboard:
        try:
            url = re.search(r"http://\S+", dashboard.stdout.readline())[0]
            parts = ("", "parts/broken", "parts/servers", "parts/log?server=web")
            return "".join(requests.get(url + part, timeout=60).text for part in parts)
        finally:
            dashboard.send_signal(signal.SIGINT)


def test_only_the_commands_that_hand_out_credentials_show_them(stack):
    planted = Planted(seed=3)
    write({**planted.files, "test_web.py": _TEST, "pytest.ini": "[pytest]"})
    quoting_the_log = {
        "up": _output(*SIM, "up", *planted.settings),
        "status": _output(*SIM, "status"),
        "status --json": _output(*SIM, "status", "--json"),
        "logs": _output(*SIM, "logs", "web"),
        "logs --grep": _output(*SIM, "logs", "--grep", "fatal"),
        "dashboard": _dashboard_pages(),
        "pytest": _output(sys.executable, "-m", "pytest", "--sim-stack", stack),
        "verify": _output(*SIM, "verify", "--only", "3", "--stack", stack, "--yes", *planted.settings),
        "the report": "".join(texts_below(Path("reports"))),
    }
    for command, output in quoting_the_log.items():
        assert planted.places_of(leaked([output])) == [], command
        assert "fatal: rejected" in output, f"{command}:\n{output}"
    assert "web:[redacted]@books-db.example.org" in quoting_the_log["logs"]

    assert planted.secrets["DB_PASSWORD"] in _output(*SIM, "env", "web")
    raw_log = _output(*SIM, "cluster", "kubectl", "--stack", stack, "--", "logs", "deployment/web")
    not_in_the_pod = ["a probe's header", "an export's earlier value"]
    assert sorted(planted.secrets.keys() - planted.places_of(leaked([raw_log]))) == not_in_the_pod
