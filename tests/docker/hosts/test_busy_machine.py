"""Servers and programs that are slow on purpose, and their healthy twins: on a quiet machine, and beside other work."""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pytest

from sim.documented.containers.stack import DocumentedStack
from tests.docker.deadlines import DEADLINE_S
from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM, kept_stack
from tests.docker.programs.client_manifests import PAUSE, READY, redis, web, write_manifests

pytestmark = pytest.mark.alone

_STACK, _DATABASE = "busy-machine", "addresses-service-mysql"
_SCENARIO = "throughput/mysql"
_TOO_FEW_CORES = 0.1


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
    with kept_stack(tmp_path_factory.mktemp("state"), _STACK, "--only", _DATABASE) as found:
        yield found


@contextmanager
def _slowed(stack: DocumentedStack) -> Iterator[None]:
    """By its own CPU limit, which excuses nothing."""
    cores = stack.control.state(_DATABASE).cpu_limit_cores
    stack.control.limit(_DATABASE, cpu_cores=_TOO_FEW_CORES)
    try:
        yield
    finally:
        stack.control.limit(_DATABASE, cpu_cores=cores)


@contextmanager
def _busy_loops(per_core: int) -> Iterator[None]:
    """They end by themselves if the tests are killed."""
    loop = ["timeout", f"{5 * DEADLINE_S:.0f}", "sh", "-c", "while :; do :; done"]
    with ExitStack() as running:
        for _ in range(per_core * (os.cpu_count() or 1)):
            running.callback(running.enter_context(subprocess.Popen(loop)).terminate)
        yield


def _measured(reports: Path) -> dict[str, Any]:
    subprocess.run([*SIM, "run", "--stack", _STACK, "--report", str(reports), _SCENARIO], check=False)
    (result,) = json.loads((reports / "latest" / "record.json").read_text())["scenarios"]
    return result


@pytest.mark.usefixtures("stack")
def test_a_healthy_server_passes(tmp_path: Path) -> None:
    result = _measured(tmp_path)
    assert result["verdict"] == "PASS", result["evidence"]


def test_a_slow_server_fails_on_a_quiet_machine(stack: DocumentedStack, tmp_path: Path) -> None:
    with _slowed(stack):
        result = _measured(tmp_path)
    assert result["verdict"] == "FAIL", result["evidence"]
    assert any("missed its objective of 1000 ms" in line for line in result["evidence"])


def test_a_slow_server_is_undecided_after_three_attempts_beside_busy_loops(
    stack: DocumentedStack, tmp_path: Path
) -> None:
    with _slowed(stack), _busy_loops(per_core=3):
        result = _measured(tmp_path)
    assert (result["verdict"], result["attempts"]) == ("UNKNOWN", 3), result["evidence"]
    assert "of the CPU while the run waited for it" in result["reason"]


def test_a_verification_repeats_a_drill_and_a_load_test_beside_busy_loops(tmp_path: Path) -> None:
    """No cache answers within its objective of 10 µs, and each new pod of one program lets requests time out."""
    objects = [*web("stalling", "stalls-at-first", READY | PAUSE, 2), *web("healthy", "", READY | PAUSE, 2), *redis()]
    manifests = write_manifests(tmp_path, objects)
    (tmp_path / "sim.toml").write_text("objectives = {cache = {p99_ms = 0.01, rate_per_s = 100}}\n")
    chosen = ("--only", "3,5,6", "--drills", "rollout", "--workload", "stalling", "--workload", "healthy")
    command = [*SIM, "verify", str(manifests), "--no-topology", *chosen, "--json", "--report", "reports"]

    # With one loop a core, so light a load gets its turn almost at once, and may lose too little to be excused.
    with _busy_loops(per_core=2):
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    assert done.returncode == 3, done.stderr
    results = json.loads(done.stdout)["results"]
    found = {(result["rule"], result["subject"].rpartition("/")[2]): result for result in results}
    assert found["requests-dropped", "healthy"]["status"] == "PASS"
    for undecided in (found["requests-dropped", "stalling"], found["server-too-slow", "cache"]):
        assert (undecided["status"], "of the CPU" in undecided["shortage"]) == ("UNKNOWN", True), undecided
        assert sum(line.startswith("attempt ") for line in undecided["evidence"]) == 2, undecided
    assert_judged_alike(tmp_path / "reports" / "latest", 3, "def wait_for_redis")
