"""One slice through each promise, on real servers: isolation, failover and throughput, from command line to record."""

from __future__ import annotations

import json
import math
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from scenarios import SCENARIOS
from scenarios.throughput.checks import broker as throughput_checks
from sim.backends.containers import labels
from sim.backends.containers.engine import connect
from sim.checks.judging import exit_code, judge_run
from sim.verdict import Status

pytestmark = pytest.mark.alone

SLICES = ("isolation/databases", "failover/broker-leader", "throughput/broker")


@pytest.fixture(scope="module")
def report(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The report of one run of the three, on a stack of its own."""
    folder = tmp_path_factory.mktemp("slices")
    environment = {"XDG_STATE_HOME": str(folder / "state"), "PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}
    done = subprocess.run(
        [sys.executable, "-m", "sim", "run", "--seed", "7", "--report", str(folder / "reports"), *SLICES],
        env=environment,
        check=False,
        timeout=900,
    )
    latest = folder / "reports" / "latest"
    assert done.returncode == exit_code(Status(json.loads((latest / "record.json").read_text())["verdict"]))
    return latest


@pytest.fixture(scope="module")
def record(report: Path) -> dict[str, Any]:
    found: dict[str, Any] = json.loads((report / "record.json").read_text())
    return found


@pytest.fixture
def numbers(record: dict[str, Any], request: pytest.FixtureRequest) -> dict[str, float]:
    """The numbers of the scenario the test names."""
    found: dict[str, float] = next(s["numbers"] for s in record["scenarios"] if s["name"] == request.param)
    return found


def test_all_three_slices_hold_on_real_servers(report: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each is PASS, and none was proven on a stand-in.

    They are judged again without the limits that a stall of the machine breaks: every message that was sent must be
    confirmed and stored, however late, and the generator may have skipped some.
    """
    limits = {"LATENCY_BOUND_S": math.inf, "CPU_SHARE": math.inf, "UNSENT_SHARE": 0.5, "ACHIEVED_SHARE": 0.5}
    for name, limit in limits.items():
        monkeypatch.setattr(throughput_checks, name, limit)
    results = judge_run(report, SCENARIOS).scenarios
    assert {one.name: one.verdict for one in results} == dict.fromkeys(SLICES, Status.PASS), results
    assert {one.fidelity for one in results} <= {"documented", "same-software"}


@pytest.mark.parametrize("numbers", ["failover/broker-leader"], indirect=True)
def test_the_drill_says_what_was_lost_and_how_long_it_took(numbers: dict[str, float]) -> None:
    """Nothing is lost from the quorum queue, all of the control is, and the recovery time is a number above zero."""
    assert numbers["lost"] == 0
    assert numbers["acknowledged"] > 0
    assert numbers["control_lost"] == numbers["control_acknowledged"] > 0
    assert numbers["rto_ms"] > 0


@pytest.mark.parametrize("numbers", ["throughput/broker"], indirect=True)
def test_the_load_is_judged_from_when_each_message_was_due(numbers: dict[str, float]) -> None:
    """The stalled control shows a latency as long as the stall, which a closed loop would have hidden."""
    assert numbers["samples"] >= 299
    assert numbers["control_max_ms"] >= 0.9 * numbers["control_stall_ms"]


def test_nothing_is_left_of_the_run(record: dict[str, Any]) -> None:
    """Neither container, network nor volume carries the run's stack."""
    client = connect()
    mark = {"label": f"{labels.STACK}={record['stack']}"}
    assert client.containers.list(all=True, filters=mark) == []
    assert client.networks.list(filters=mark) == []
    assert client.volumes.list(filters=mark) == []
