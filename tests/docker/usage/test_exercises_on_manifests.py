"""The incidents that fit the example shop, on a stack of its manifests."""

from __future__ import annotations

import shutil
import signal

import pytest

from sim.clock import SystemClock
from sim.stacks.saved import freshness, state
from sim.support.waiting import poll
from tests.docker.example_shop import SHOP
from tests.docker.kept import removed_afterwards
from tests.docker.shared_cluster import skip_without_cluster
from tests.docker.usage.exercise_helpers import TIMEOUT_S, exercise, sim

_STACK = "exercised-shop"

pytestmark = pytest.mark.usefixtures("shop")


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    skip_without_cluster()
    folder = tmp_path_factory.mktemp("shop")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(folder / "state"))
        patch.chdir(shutil.copytree(SHOP, folder / "shop"))
        with removed_afterwards(_STACK):
            started = sim(_STACK, "up", "overlays/corrected", "--build")
            assert not started.returncode, started.stderr
            assert not sim(
                _STACK, "shell", "mysql", "-e", "CREATE TABLE own (id INT); INSERT own VALUES (7)"
            ).returncode
            yield


def _is_as_before() -> bool:
    rows = sim(_STACK, "shell", "mysql", "-Nse", "SELECT id FROM own; SELECT COUNT(*) FROM orders").stdout
    return rows.split() == ["7", "0"] and not sim(_STACK, "status").returncode


def test_a_lost_quorum_on_one_node_is_refused_with_those_that_it_can_have():
    refused = sim(_STACK, "drill", "--exercise", "lost-quorum", "--yes")
    assert (refused.returncode, "publishers-blocked" in refused.stderr) == (2, True), refused.stderr


@pytest.mark.parametrize("name", ["publishers-blocked", "half-rotated-password", "too-many-connections"])
def test_customers_complain_until_the_reference_repair(name, tmp_path):
    with exercise(_STACK, name, tmp_path) as running:
        running.await_page()
        assert running.stays_broken()
        running.type("give up")
        record = running.record(exit_code=1)
    assert "no alert rules" in running.screen
    assert record["recovered_s"] > record["paged_s"]
    assert (record["lost"], record["count_failure"]) == ({}, "")
    assert _is_as_before()


def test_a_repair_with_kubectl_passes_and_is_in_the_timeline(tmp_path):
    with exercise(_STACK, "database-down", tmp_path) as running:
        running.await_page()
        assert running.stays_broken()
        scaled = sim(_STACK, "cluster kubectl", "--", "-n", "shop", "scale", "statefulset/mysql", "--replicas=1")
        assert not scaled.returncode, scaled.stderr
        record = running.record(exit_code=0)
    assert "StatefulSet mysql was changed" in [entry["text"] for entry in record["timeline"]]
    assert _is_as_before()


def test_the_stack_gets_its_pods_and_data_back_after_kill_9(tmp_path):
    with exercise(_STACK, "database-down", tmp_path) as running:
        running.await_page()
        running.process.send_signal(signal.SIGKILL)

    def is_returned() -> bool:
        return not freshness.is_set_aside(_STACK) and not state.owner_alive(_STACK)

    assert poll(is_returned, SystemClock(), deadline_s=TIMEOUT_S)
    assert _is_as_before()
