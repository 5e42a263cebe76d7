"""sim's helper on the engine's host, with a container whose cgroup is not in the usual place."""

import os
import subprocess
import sys

import pytest

from sim.clock import SystemClock
from sim.engine.connection import connect
from sim.engine.doctor import trial_container
from sim.engine.host_helper import helper_image, host_helper
from sim.engine.images.leftovers import task_labels
from sim.engine.on_host import cgroups, machine
from sim.engine.on_host.processes import run_in_network
from sim.errors import RigError
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S

_CONNECTED = """
import socket, threading
def serve(port):
    listener = socket.create_server(("127.0.0.1", port))
    client = socket.create_connection(("127.0.0.1", port))
    print("open", port, flush=True)
    try:
        listener.accept()[0].recv(1)
    finally:
        print("ended", port, flush=True)
for port in 7001, 7002:
    threading.Thread(target=serve, args=[port]).start()
"""
_WITH_A_HELPER = """
from sim.documented.containers import engine, host_helper
host_helper.host_helper(engine.connect())
print(flush=True)
input()
"""


def _soon(condition):
    return poll(condition, SystemClock(), deadline_s=DEADLINE_S)


def _helpers_of(pid):
    found = connect().containers.list(all=True, filters={"label": "sim.task=host-helper"}, ignore_removed=True)
    return [helper for helper in found if helper.labels["sim.task.owner"].endswith(f":{pid}")]


@pytest.fixture
def container():
    client = connect()
    options = {"network_mode": "none", "cgroup_parent": "simtest.slice", "labels": task_labels("test")}
    made = client.containers.run(
        helper_image(client), ["python3", "-c", _CONNECTED], detach=True, mem_limit="64m", **options
    )
    assert _soon(lambda: made.logs().count(b"open") == 2)
    made.reload()
    yield made
    made.remove(force=True)


def test_a_containers_cgroup_is_found_and_another_process_is_never_entered(container):
    helper, pid = host_helper(connect()), container.attrs["State"]["Pid"]
    assert helper.call(cgroups.limits, container.id, pid, "") == [64 * 2**20, 0]
    assert 0 < helper.call(cgroups.usage, container.id, pid, "")[1] < 64 * 2**20
    assert helper.call(run_in_network, container.id, pid, ["cat"], "ü") == [0, "ü"]
    assert helper.call(run_in_network, container.id, pid, ["iptables", "--version"], "")[0] == 0
    assert helper.call(run_in_network, "0" * 64, pid, ["true"], "") is None


@pytest.mark.parametrize("way", ["main", "reset_through_owners"])
def test_only_the_chosen_connection_is_closed_also_without_the_kernels_help(container, way):
    program = f"from sim.engine.on_host import closing; closing.{way}('sport = :7001')"
    place = container.id, container.attrs["State"]["Pid"]
    assert host_helper(connect()).call(run_in_network, *place, ["python3", "-"], program) == [0, ""]
    assert _soon(lambda: b"ended 7001" in container.logs())
    assert b"ended 7002" not in container.logs()


def test_it_ends_with_a_process_that_is_killed():
    with subprocess.Popen([sys.executable, "-c", _WITH_A_HELPER], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as sim:
        sim.stdout.readline()
        assert len(_helpers_of(sim.pid)) == 1
        sim.kill()
    assert _soon(lambda: not _helpers_of(sim.pid))


def test_one_that_has_ended_is_replaced():
    first = host_helper(connect())
    _helpers_of(os.getpid())[0].kill()
    assert _soon(lambda: first.has_ended)
    with pytest.raises(RigError, match="has failed"):
        first.call(machine.load)
    assert host_helper(connect()).call(machine.available_memory_bytes) > 0


def test_the_doctor_starts_a_container_before_there_is_any_image(monkeypatch):
    monkeypatch.setattr(trial_container, "helper_image", lambda _: None)
    assert trial_container.try_containers(connect()).level == "ok"


def test_the_doctor_fails_where_a_container_does_not_start(monkeypatch):
    monkeypatch.setattr(trial_container, "ulimits", lambda _: [{"Name": "nofile", "Soft": 2, "Hard": 1}])
    assert trial_container.try_containers(connect()).level == "problem"
