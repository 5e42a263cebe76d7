"""Drills on a real broker cluster, from the command line to the runbook, and with the metadata store of tomorrow."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from sim.documented.containers.stack import DocumentedStack
from sim.errors import Unreachable
from sim.stacks.saved import active_faults
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S
from tests.docker.kept import kept_stack

STACK = "drills-test"


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
    """The three nodes, up for this module, in a state folder of its own."""
    with kept_stack(tmp_path_factory.mktemp("state"), STACK, "--only", "rabbitmq-cluster") as found:
        yield found


def drilled(name: str, reports: Path) -> tuple[subprocess.CompletedProcess[str], dict[str, Any]]:
    """``sim drill NAME`` on the stack: how it ended, and its record."""
    command = [sys.executable, "-m", "sim", "drill", name, "--stack", STACK, "--yes", "--seed", "1"]
    done = subprocess.run(
        [*command, "--report", str(reports)], check=False, capture_output=True, text=True, timeout=600
    )
    found: dict[str, Any] = json.loads((reports / "latest" / "record.json").read_text())
    return done, found["scenarios"][0]


def test_every_queue_of_the_definitions_has_a_replica_on_every_node(stack: DocumentedStack) -> None:
    """The first node imported them while it was alone; once the cluster is complete no node is irreplaceable."""
    broker = stack.servers.broker()
    assert broker.grow_quorum_queues() == ()
    # A new replica counts for the quorum only once its leader has seen it catch up.
    assert poll(
        lambda: not any(map(broker.quorum_critical, broker.nodes)),
        stack.clock,
        deadline_s=DEADLINE_S,
        retry=Unreachable,
    )


def test_a_drill_on_a_stack_that_is_not_there_breaks_nothing(stack: DocumentedStack, tmp_path: Path) -> None:
    """Exit code 2, the name that was asked for and one that is there; no run, no traceback."""
    command = [sys.executable, "-m", "sim", "drill", "broker-leader", "--stack", "somewhere", "--yes"]
    done = subprocess.run([*command, "--report", str(tmp_path)], check=False, capture_output=True, text=True)
    assert (done.returncode, "Traceback" in done.stderr) == (2, False), done.stderr
    assert "somewhere" in done.stderr
    assert STACK in done.stderr
    assert list(tmp_path.iterdir()) == []
    assert active_faults.load(stack.id) == ()


def test_a_drill_is_told_line_by_line_and_leaves_a_runbook(stack: DocumentedStack, tmp_path: Path) -> None:
    """The fault on and off, the verdict, a page for whoever is on call; nothing stays in force."""
    done, result = drilled("broker-minority-publisher", tmp_path)
    assert (done.returncode, result["verdict"]) == (0, "PASS"), (done.stderr, result["evidence"])
    assert "FAULT ON " in done.stderr
    assert "FAULT OFF" in done.stderr
    assert "leads" in done.stderr
    assert result["numbers"]["lost"] == 0
    assert result["numbers"]["felt_by_publisher"] > 0
    page = (tmp_path / "latest" / "runbook.md").read_text()
    assert "## What to do in production" in page
    assert "partition was injected into" in page
    assert (tmp_path / "latest" / "runbook.html").exists()
    assert active_faults.load(stack.id) == ()
    for node in stack.servers.broker().nodes:
        assert "sim_fault" not in stack.engine.in_network(node, ("nft", "list", "ruleset"))[1]


@pytest.mark.usefixtures("stack")
def test_the_brokers_own_logs_tell_who_led_while_nobody_who_asked_was_answered(tmp_path: Path) -> None:
    """Another node led before the frozen one was thawed, and service cannot have been back before that."""
    done, result = drilled("broker-paused-leader", tmp_path)
    assert (done.returncode, result["verdict"]) == (0, "PASS"), (done.stderr, result["evidence"])
    history = [json.loads(line) for line in (tmp_path / "latest" / "history.jsonl").read_text().splitlines()]
    elections = [o for o in history if o["op"] == "election"]
    thawed_s = next(o["t_s"] for o in history if o["op"] == "fault" and o["detail"]["phase"] == "heal")
    assert [o["outcome"] for o in elections] == ["OK"] * len(elections)
    assert elections[0]["detail"]["leader"] != elections[1]["detail"]["leader"]
    assert elections[1]["t_s"] < thawed_s
    numbers = result["numbers"]
    # The election is timed from the order to freeze, and the leader serves on until the engine has carried that out.
    frozen = next(o["detail"] for o in history if o["op"] == "fault" and o["detail"]["phase"] == "inject")
    leaderless_ms = numbers["new_leader_ms"] - 1000 * frozen["effect_after_s"]
    assert numbers["rto_ms"] >= leaderless_ms - numbers["rto_resolution_ms"]


def test_with_khepri_a_minority_declares_nothing(stack: DocumentedStack, tmp_path: Path) -> None:
    """The claim about RabbitMQ 4.3, shown on a cluster that was moved to that metadata store by its feature flag."""
    node = stack.servers.broker().nodes[0]
    if stack.plan.server(node).image.version_tuple < (3, 13):
        pytest.skip("Khepri came with RabbitMQ 3.13: SIM_SERVER_VERSIONS=newer")
    code, said = stack.engine.execute(node, ("rabbitmqctl", "enable_feature_flag", "--experimental", "khepri_db"))
    if code != 0:
        code, said = stack.engine.execute(node, ("rabbitmqctl", "enable_feature_flag", "khepri_db"))
    assert code == 0, said
    done, result = drilled("broker-minority-declare", tmp_path)
    assert (done.returncode, result["verdict"]) == (0, "PASS"), (done.stderr, result["reason"], result["evidence"])
