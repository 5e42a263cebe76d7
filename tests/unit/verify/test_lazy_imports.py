"""A command imports only what it is about to use. Nothing is timed here: ``nox -s bench`` has the ratios."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

from sim.manifests.units.following import DEPLOYERS
from sim.manifests.units.gitops import DEPLOYER_KINDS
from sim.topology.load import load_topology
from sim.topology.outline import PACKAGED_OUTLINE, Outline

_WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - {name: web, image: "example.com/web:1.0", ports: [{containerPort: 8080}]}
"""
_RUN_AND_LIST_MODULES = """
import atexit, json, pathlib, sys
atexit.register(lambda: pathlib.Path("modules.json").write_text(json.dumps(list(sys.modules))))
from sim.cli.app import main
main()
"""
_OF_A_TOPOLOGY = ("sim.documented", "sim.topology.model", "sim.topology.load", "pydantic")
_OF_LIVE_STEPS = (
    "sim.scenario",
    "sim.history",
    "sim.verify.checks.judge",
    "sim.verify.checks.starts",
    "sim.verify.events.event",
    "sim.verify.drills",
    "sim.verify.observers",
    "sim.verify.upgrade",
    "sim.servers.protocols",
    "docker",
    "psutil",
    "pydantic_core",
)
_OF_OTHER_SOURCES = ("sim.manifests.read.charts", "sim.manifests.read.builds", "sim.manifests.units.following")
_NOT_NEEDED = (*_OF_A_TOPOLOGY, *_OF_LIVE_STEPS, *_OF_OTHER_SOURCES)


def _loaded(folder: Path, command: str, among: tuple[str, ...]) -> list[str]:
    """Runs sim in a new process, and returns those of the packages that it has imported."""
    (folder / "web.yaml").write_text(_WEB)
    words = [sys.executable, "-c", _RUN_AND_LIST_MODULES, *command.split()]
    ended = subprocess.run(words, cwd=folder, capture_output=True, text=True, check=False)
    assert ended.returncode == 0, ended.stdout + ended.stderr
    modules = json.loads((folder / "modules.json").read_text())
    return [package for package in among if package in modules]


@pytest.mark.parametrize(
    "command",
    ["verify web.yaml --only 1,2 --no-server", "audit web.yaml --no-server", "diff web.yaml web.yaml --no-server"],
)
def test_a_static_run_on_plain_manifests_loads_no_topology_and_no_live_step(tmp_path, command):
    assert _loaded(tmp_path, command, _NOT_NEEDED) == []


def test_the_help_loads_not_even_the_pipeline(tmp_path):
    among = (*_NOT_NEEDED, "sim.verify", "sim.servers", "jinja2")

    assert _loaded(tmp_path, "verify --help", among) == []


def test_a_topology_that_is_in_play_is_loaded_but_still_no_live_step(tmp_path):
    command = "verify web.yaml --only 1 --no-server --env staging"

    assert _loaded(tmp_path, command, (*_OF_A_TOPOLOGY, "sim.verify.checks.judge")) == list(_OF_A_TOPOLOGY)


def test_the_packaged_outline_is_that_of_the_packaged_topology():
    assert Outline.of(load_topology()) == PACKAGED_OUTLINE


def test_exactly_the_kinds_that_can_be_followed_are_recognised_as_gitops_objects():
    assert DEPLOYERS.keys() == DEPLOYER_KINDS
