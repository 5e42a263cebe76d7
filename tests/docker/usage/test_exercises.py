"""Each incident on the documented platform pages, stays, and ends with its reference repair."""

from __future__ import annotations

import json
import signal

import pytest

from sim.clock import SystemClock
from sim.exercises.incident import known_incidents
from sim.stacks.saved import state
from sim.support.waiting import poll
from tests.docker.kept import kept_stack
from tests.docker.usage.exercise_helpers import TIMEOUT_S, exercise, sim

_STACK = "exercises"
_ORDERS, _NODE = "orders-service-mysql", "rabbitmq-cluster-server-0"
_QUEUE = ("-p", "e-commerce", "deliveries-service.dead-letter")


@pytest.fixture(scope="module")
def stack(tmp_path_factory):
    with kept_stack(tmp_path_factory.mktemp("state"), _STACK) as running:
        assert not sim(_STACK, "shell", _ORDERS, "-e", "CREATE TABLE own (id INT); INSERT own VALUES (7)").returncode
        yield running


def _is_as_before(stack) -> bool:
    rows = sim(_STACK, "shell", _ORDERS, "-Nse", "SELECT id FROM own; SELECT COUNT(*) FROM order_addresses").stdout
    waits_s = {
        stack.servers.prometheus(one.name).rules()["ServerDown"]["for_s"] for one in stack.plan.of_kind("prometheus")
    }
    return (rows.split(), waits_s, sim(_STACK, "status").returncode) == (["7", "0"], {120}, 0)


@pytest.mark.parametrize("name", known_incidents())
def test_it_pages_and_stays_until_the_reference_repair(stack, name, tmp_path):
    incident, sink = known_incidents()[name], stack.servers.alert_sink()

    def notifications() -> int:
        return sum(sent.status == "firing" for alert in incident.alerts for sent in sink.deliveries(alert))

    before = notifications()
    with exercise(_STACK, name, tmp_path) as running:
        running.await_page()
        assert running.stays_broken()
        assert notifications() > before
        shown = running.screen + sim(_STACK, "status").stdout + sim(_STACK, "fault list").stdout.partition("\n\n")[2]
        assert not [answer for answer in (name, incident.title, "kill -9") if answer in shown]
        running.type("give up")
        record = running.record(exit_code=1)
    assert record["recovered_s"] > record["paged_s"]
    assert (record["repeated"], record["queued"], record["count_failure"]) == ({}, 0, "")
    assert record["lost"].keys() <= ({"incident"} if name == "dropped-table" else set())
    assert _is_as_before(stack)


def test_a_trainees_repair_passes_and_is_in_the_timeline(stack, tmp_path):
    with exercise(_STACK, "broker-node-gone", tmp_path) as running:
        running.await_page()
        assert sim(_STACK, "fault heal", "--all").returncode
        servers = json.loads(sim(_STACK, "status", "--json").stdout)["servers"]
        (down,) = (server["name"] for server in servers if server["state"] == "exited")
        assert not sim(_STACK, "restart", down).returncode
        record = running.record(exit_code=0)
    assert record["paged_s"] < record["first_action_s"] < record["recovered_s"]
    assert {f"sim restart {down}", f"{down} was started"} <= {entry["text"] for entry in record["timeline"]}
    assert _is_as_before(stack)


@pytest.mark.gate
def test_a_purge_shows_its_lost_orders(stack, tmp_path):
    with exercise(_STACK, "bad-migration", tmp_path) as running:
        running.await_page()
        sim(_STACK, "shell", "deliveries-service-mysql", "-e", "ALTER TABLE deliveries DROP weight_grams")
        assert running.stays_broken()
        queues = sim(_STACK, "shell", _NODE, "--", "rabbitmqctl", "list_queues", *_QUEUE[:2], "name", "messages").stdout
        (dead_letters,) = (int(line.split()[1]) for line in queues.splitlines() if line.startswith(_QUEUE[2]))
        sim(_STACK, "shell", _NODE, "--", "rabbitmqctl", "purge_queue", *_QUEUE)
        record = running.record(exit_code=1)
    assert dead_letters
    assert (record["ending"], record["lost"]) == ("recovered", {"repair": dead_letters})
    assert f"{dead_letters} by the repair" in (tmp_path / "exercises/latest/debrief.html").read_text()
    assert _is_as_before(stack)


@pytest.mark.parametrize("ending", [signal.SIGINT, signal.SIGKILL], ids=["Ctrl-C", "kill -9"])
def test_the_stack_gets_its_data_back_however_it_ends(stack, ending, tmp_path):
    with exercise(_STACK, "dropped-table", tmp_path) as running:
        running.await_page()
        running.process.send_signal(ending)
        assert running.process.wait(TIMEOUT_S) == (130 if ending is signal.SIGINT else -ending)
    assert poll(lambda: not state.borrowed_folder(_STACK).exists(), SystemClock(), deadline_s=TIMEOUT_S)
    assert _is_as_before(stack)
