"""A deployment of ``sim.toml`` and a pipe, on a real cluster."""

import json
import os
import subprocess
import sys

import pytest
import requests

from tests.docker.kept import SIM, removed_afterwards
from tests.docker.shared_cluster import skip_without_cluster
from tests.unit.samples.repositories import chart, deployment, service, write

_SERVE = ["sh", "-c", "printf GREETING >/tmp/index.html; exec httpd -f -p 80 -h /tmp"]
_POD = {"terminationGracePeriodSeconds": 1}
_WEB = deployment("web", image="busybox", replicas=1, pod=_POD, command=_SERVE) + service("web")
_SETTINGS = """
[[deployments.live.releases]]
chart = "chart"
name = "shop"
namespace = "live"
set = {greeting = "one"}
"""
_TEST = """
import pytest, requests

@pytest.mark.sim("web")
def test_the_default_runs(sim_service):
    assert requests.get(sim_service.url, timeout=5).text == "shop-one"
"""


@pytest.fixture(autouse=True)
def stack(tmp_path, monkeypatch):
    """The name of the project's folder, and so of its stack."""
    skip_without_cluster()
    name = f"named-{os.getpid()}"
    (tmp_path / name).mkdir()
    monkeypatch.chdir(tmp_path / name)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.delenv("SIM_PROJECT", raising=False)
    write(chart("chart", _WEB.replace("GREETING", "{{ .Release.Name }}-{{ .Values.greeting }}")))
    write({"sim.toml": _SETTINGS, "test_web.py": _TEST, "pytest.ini": "[pytest]"})
    return name


def _run(*command, piped=""):
    done = subprocess.run(command, input=piped, capture_output=True, text=True, check=False, timeout=600)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def _greeting():
    return requests.get(json.loads(_run(*SIM, "env", "--format=json"))["WEB_URL"], timeout=5).text


def test_a_bare_sim_up_starts_and_updates_the_default(stack):
    with removed_afterwards(stack):
        assert json.loads(_run(*SIM, "up", "--json"))["stack"] == stack
        assert _greeting() == "shop-one"
        write({"sim.toml": _SETTINGS.replace("one", "two")})
        assert json.loads(_run(*SIM, "up", "--json", "--yes"))["stack"] == stack
        assert _greeting() == "shop-two"
        write({"sim.toml": _SETTINGS.replace("one", "three")})
        _run(*SIM, "up", "--stack", stack, "--yes")
        assert _greeting() == "shop-three"


def test_a_stack_of_a_pipe_can_be_updated_and_drilled(stack):
    with removed_afterwards(stack):
        for greeting in ("first", "second"):
            _run(*SIM, "up", "-", "--yes", piped=_WEB.replace("GREETING", greeting))
            assert _greeting() == greeting
        assert "Runbook" in _run(*SIM, "drill", "delete", "web", "--yes")


def test_pytest_starts_the_default():
    assert "1 passed" in _run(sys.executable, "-m", "pytest", "-q")
