"""``sim verify`` on a cluster of its own: each defect of ``verify_shop.yaml`` is found, and nothing is left."""

from __future__ import annotations

import json
import signal
import subprocess
from pathlib import Path

import pytest

from sim.clock import SystemClock
from sim.engine.connection import connect
from sim.stacks.saved import state
from sim.stacks.sweeping import stacks_present
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S
from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.recordings.kept_runs import keep_run

_SHOP = Path(__file__).with_name("verify_shop.yaml")
_PASSWORD = "opens-nothing-51c7"
_LOCUSTFILE = """
from locust import HttpUser, constant, task

class Visitor(HttpUser):
    wait_time = constant(0.5)

    @task
    def missing_page(self):
        self.client.get("/no-such-page")
"""


def _verify(manifests: Path, reports: Path, *options: str) -> list[str]:
    return [*SIM, "verify", str(manifests), "--no-topology", "--report", str(reports), *options]


@pytest.fixture(autouse=True)
def _own_state(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    """Other tests verify beside these, and their clusters have names of the same form."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))


def _own_clusters() -> set[str]:
    return {name for name in state.folders() if name.startswith("verify-")}


@pytest.mark.parametrize(
    "drills",
    [
        # The other drills are recorded in runs of their own.
        pytest.param(("--drills", "kill,drain,delete,rollout"), marks=pytest.mark.recorded, id="routine"),
        pytest.param((), id="all"),
    ],
)
def test_each_defect_is_found_and_no_other(tmp_path: Path, drills: tuple[str, ...]) -> None:
    (tmp_path / "visitors.py").write_text(_LOCUSTFILE)
    load = ("--url", "http://orders", "--locustfile", str(tmp_path / "visitors.py"))

    done = subprocess.run(
        _verify(_SHOP, tmp_path, "--skip", "1", "--json", *load, *drills), capture_output=True, text=True, check=False
    )

    assert done.returncode == 1, done.stderr
    if drills:
        keep_run("shop", tmp_path / "latest")
    results = json.loads(done.stdout)["results"]

    def named(status: str) -> set[tuple[str, str, str]]:
        own = (each for each in results if each["status"] == status)
        return {(each["rule"], each["subject"].rpartition("/")[2], each["aspect"].partition(":")[0]) for each in own}

    assert named("FAIL") == {
        ("does-not-start", "migrate", ""),
        ("service-port-dead", "web", "port 81"),
        ("server-open-to-cluster", "sessions", ""),
        ("server-open-to-cluster", "broker", ""),
        ("host-unreachable", "web", "DB_HOST"),
        ("host-unreachable", "web", "SEARCH_URL"),
        ("writes-lost", "sessions", "pod killed"),
        ("writes-lost", "sessions", "node drained"),
        ("writes-lost", "database", "node drained"),
        ("service-interrupted", "web", "node drained"),
        ("drain-blocked", "mailer", "node drained"),
        ("does-not-recover", "uploads", "rollout"),
        *(("single-point-of-failure", name, "") for name in ("sessions", "broker", "database", "mailer", "uploads")),
        ("service-too-slow", "orders", ""),
        # Only the drill freeze shows that it has no liveness probe.
        *(() if drills else [("hang-not-restarted", "orders", "orders")]),
    }
    assert named("PASS") >= {
        ("policies-in-force", "", ""),
        ("server-open-to-cluster", "database", ""),
        ("writes-lost", "database", "pod killed"),
        *(("writes-lost", "broker", drill) for drill in ("pod killed", "node drained", "rollout")),
        *(("service-interrupted", "orders", drill) for drill in ("node drained", "pod deleted", "rollout")),
    }
    assert ("does-not-start", "web", "") in named("UNKNOWN")
    assert "cannot log in with" in done.stdout
    written = [done.stdout, done.stderr, *(path.read_text("latin-1") for path in tmp_path.rglob("*") if path.is_file())]
    assert not any(_PASSWORD in text for text in written)
    assert not _own_clusters()
    assert_judged_alike(tmp_path / "latest", 1, _PASSWORD)


@pytest.mark.parametrize(("sent", "exit_code"), [(signal.SIGINT, 130), (signal.SIGKILL, -signal.SIGKILL)])
def test_nothing_is_left_after_a_signal(tmp_path: Path, sent: signal.Signals, exit_code: int) -> None:
    cache = tmp_path / "cache.yaml"
    cache.write_text("---\n".join(_SHOP.read_text().split("---\n")[:4]))
    command = _verify(cache, tmp_path / "reports", "--only", "survives")
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as process:
        assert process.stderr is not None
        assert any("node drained" in line for line in process.stderr), "it ended before its drills"
        (cluster,) = _own_clusters()
        process.send_signal(sent)
        assert "Traceback" not in process.stderr.read()
    assert process.returncode == exit_code

    def is_gone() -> bool:
        return cluster not in {*stacks_present(connect()), *state.folders()}

    assert poll(is_gone, SystemClock(), deadline_s=DEADLINE_S, poll_s=1.0)
