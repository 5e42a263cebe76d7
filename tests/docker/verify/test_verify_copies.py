"""Copies and shards find what one cluster does, and no copy outlives its run."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from sim.clock import SystemClock
from sim.engine import labels
from sim.engine.connection import connect
from sim.stacks.sweeping import stacks_present
from sim.support.waiting import poll
from tests.docker.example_shop import ERRORS, SHOP, errors_in
from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.docker.programs.client_manifests import LIVE, PAUSE, READY, REDIS, redis, web, write_manifests
from tests.recordings.kept_runs import keep_run

_DRILLS = "kill,drain,rollout,outage,hang,cold-start,power-loss"
_ERRORS = {("liveness-cascades", "Deployment default/probing")}


def _command(folder: Path, *options: str, drills: str = _DRILLS) -> list[str]:
    probes = READY | LIVE | PAUSE
    objects = [*redis(), *web("healthy", "", probes, uses=REDIS), *web("probing", "deep-liveness", probes, uses=REDIS)]
    common = ("--no-topology", "--only", "3,4,5", "--drills", drills, "--json", "--report", str(folder / "reports"))
    return [*SIM, "verify", str(write_manifests(folder, objects)), *common, *options]


def _errors(report: dict) -> set[tuple[str, str]]:
    counting = (result for result in report["results"] if result["status"] != "PASS" and not result["beyond_fidelity"])
    return {(result["rule"], result["subject"]) for result in counting if result["severity"] in {"error", "critical"}}


def _clusters(folder: Path) -> list[str]:
    """Those of this test's run, the oldest first."""
    containers = sorted(connect().api.containers(all=True), key=lambda container: container["Created"])
    own = (container for container in containers if container["Labels"].get(labels.STATE, "").startswith(str(folder)))
    return list(dict.fromkeys(container["Labels"][labels.STACK] for container in own))


@contextmanager
def _on_two_copies(folder: Path, until: str) -> Iterator[subprocess.Popen]:
    """Yields the run once it has both clusters, and its progress has those words."""
    log = folder / "progress"
    command = _command(folder, "--jobs", "2")
    environment = os.environ | {"XDG_STATE_HOME": str(folder)}
    with (
        log.open("w") as progress,
        subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=progress, process_group=0) as run,
    ):

        def is_there() -> bool:
            return run.poll() is not None or (until in log.read_text() and len(_clusters(folder)) == 2)

        poll(is_there, SystemClock(), deadline_s=900, poll_s=0.5)
        clusters = _clusters(folder)
        assert len(clusters) == 2, log.read_text()
        yield run
    assert "Traceback" not in log.read_text()
    assert poll(lambda: stacks_present(connect()).isdisjoint(clusters), SystemClock(), deadline_s=180, poll_s=1)


@pytest.mark.recorded
def test_two_copies_share_the_drills(tmp_path: Path) -> None:
    with _on_two_copies(tmp_path, "") as run:
        report = json.loads(run.communicate()[0])

    assert _errors(report) == _ERRORS
    assert {span["copy"] for span in report["timeline"] if span["phase"] == "fault"} == {1, 2}
    assert_judged_alike(tmp_path / "reports/latest", 1, "def wait_for_redis")
    keep_run("copies", tmp_path / "reports/latest")


def test_a_copy_whose_nodes_die_gives_its_drills_to_the_other(tmp_path: Path) -> None:
    with _on_two_copies(tmp_path, "drill 5 of 7") as run:
        connect().api.kill(labels.container_name(_clusters(tmp_path)[1], "node-1"))
        report = json.loads(run.communicate()[0])

    assert _errors(report) == _ERRORS
    assert any(note.startswith("copy 2 was given up") for note in report["notes"])
    recoveries = (result for result in report["results"] if result["rule"] == "does-not-recover")
    assert len(set().union(*(result["facts"]["drills"] for result in recoveries))) == len(_DRILLS.split(","))


@pytest.mark.parametrize(
    ("ending", "until", "exit_code"),
    [(signal.SIGINT, "", 130), (signal.SIGINT, "drill 5 of 7", 130), (signal.SIGKILL, "drill 2 of 7", -9)],
    ids=["Ctrl-C while a copy starts", "Ctrl-C in the drills", "kill -9"],
)
def test_no_copy_is_left_behind(tmp_path: Path, ending: int, until: str, exit_code: int) -> None:
    with _on_two_copies(tmp_path, until) as run:
        os.killpg(run.pid, ending)
        run.communicate(timeout=180)

    assert run.returncode == exit_code


@pytest.mark.alone
@pytest.mark.parametrize(("jobs", "busy_loops"), [("3", 0), ("", 1)], ids=["three copies", "beside a busy loop"])
def test_the_faulty_shop_has_its_five_causes(tmp_path: Path, jobs: str, busy_loops: int) -> None:
    command = [*SIM, "verify", "--build", "overlays/faulty", "--skip", "6", "--json", "--report", str(tmp_path)]
    with ExitStack() as loops:
        for _ in range(busy_loops):
            loops.callback(loops.enter_context(subprocess.Popen([sys.executable, "-c", "while True: pass"])).kill)
        done = subprocess.run(
            [*command, *(("--jobs", jobs) if jobs else ())], cwd=SHOP, capture_output=True, check=False
        )

    assert errors_in(json.loads(done.stdout)) == ERRORS["faulty"]


def test_two_shards_merge_into_one_verdict(tmp_path: Path) -> None:
    folders = []
    for number in (1, 2):
        subprocess.run(_command(tmp_path, "--shard", f"{number}/2", drills="kill,outage"), check=False)
        folders.append((tmp_path / "reports/latest").resolve())

    merged = subprocess.run([*SIM, "judge", *folders, "--json"], cwd=tmp_path, capture_output=True, check=False)

    assert _errors(json.loads(merged.stdout)) == _ERRORS
    assert subprocess.run([*SIM, "judge", folders[0]], check=False).returncode == 3
