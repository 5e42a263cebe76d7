"""``sim up`` resumes a stopped stack with its data, ports and policies, and RabbitMQ's address outlives any node."""

from __future__ import annotations

import json
import os
import socket
import subprocess
from collections.abc import Iterator
from contextlib import nullcontext

import pika
import pytest

from sim.documented.containers.pod.pods import PodEngine
from sim.documented.containers.resuming import resume
from sim.documented.containers.stack import DocumentedStack, open_stack
from sim.documented.containers.stack_network import balancer_address
from sim.documented.containers.startup import NoProgress
from sim.engine import labels
from sim.engine.connection import connect
from sim.servers.web import http_request
from sim.stacks.saved import active_faults
from tests.docker.kept import SIM, kept_stack
from tests.docker.ports import free_port

_NAME = f"resume-{os.getpid()}"
_MYSQL = "contacts-service-mysql"
_FIRST_NODE = "rabbitmq-cluster-server-0"
_GREET = """
import socket, sys
try:
    line = socket.create_connection((sys.argv[1], int(sys.argv[2])), 2)
    line.sendall(b"AMQP\\0\\0\\x09\\1")
    print("answered" if line.recv(1) else "closed")
except TimeoutError:
    print("dropped")
except ConnectionResetError:
    print("closed")
"""


def _sim(command: str, *arguments: str, exit_code: int = 0) -> str:
    argv = [*SIM, *command.split(), "--stack", _NAME, *arguments]
    done = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=600)
    assert done.returncode == exit_code, done.stdout + done.stderr
    return " ".join((done.stdout + done.stderr).split())


def _variables() -> dict[str, str]:
    return json.loads(_sim("env", "--format", "json"))


def _opened() -> DocumentedStack:
    return open_stack(connect(), _NAME)


def _kill(server: str = "") -> None:
    """Kill a server with its pause container; without a name, every container."""
    wanted = [f"{labels.STACK}={_NAME}", *([f"{labels.SERVER}={server}"] if server else [])]
    for container in connect().containers.list(filters={"label": wanted}):
        container.kill()


def _greet(source: str, address: str, port: int) -> str:
    return _opened().engine.in_network(source, ("python3", "-c", _GREET, address, str(port)))[1].strip()


@pytest.fixture(scope="module", autouse=True)
def amqp_port(tmp_path_factory: pytest.TempPathFactory) -> Iterator[int]:
    port = free_port()
    options = ("--only", f"{_MYSQL},redis,rabbitmq-cluster", "--port", f"rabbitmq={port}")
    with kept_stack(tmp_path_factory.mktemp("state"), _NAME, *options):
        assert "already up" in _sim("up", *options)
        yield port


def test_stack_is_resumed_after_a_reboot() -> None:
    """Until then, each command advises ``sim up``. Of two at once, one waits for the other."""
    before = _variables()
    _sim("shell", _MYSQL, "-e", "CREATE TABLE kept SELECT 4711 AS id")
    with pika.BlockingConnection(pika.URLParameters(before["RABBITMQ_URL"])) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.queue_declare("kept", durable=True)
        channel.basic_publish("", "kept", b"an order")
    _sim("fault inject", "latency", _FIRST_NODE)
    _sim("fault inject", "kill", "redis")
    _kill()
    advice = f"sim up --stack {_NAME}"
    assert advice in _sim("status", exit_code=3)
    assert advice in _sim("restart", "redis", exit_code=3)
    assert advice in _sim("snapshot save", "unwritten", exit_code=2)
    with subprocess.Popen([*SIM, "up", "--stack", _NAME]) as other:
        _sim("up")
    assert other.returncode == 0
    assert _variables() == before
    assert "4711" in _sim("shell", _MYSQL, "-e", "SELECT id FROM kept")
    with pika.BlockingConnection(pika.URLParameters(before["RABBITMQ_URL"])) as connection:
        assert next(connection.channel().consume("kept", inactivity_timeout=60))[2] == b"an order"
    assert active_faults.load(_NAME) == ()
    assert _opened().engine.networking.changed_pods() == {}
    database = _opened().plan.server(_MYSQL).address
    assert _greet("redis", database, 3306) == "dropped"
    assert _greet(_MYSQL, database, 3306) == "answered"


def test_no_server_starts_before_its_policies(monkeypatch: pytest.MonkeyPatch) -> None:
    """Not even by ``sim restart``, after a resume was interrupted between the pod's start and its policies."""

    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    _kill("redis")
    monkeypatch.setattr(PodEngine, "protect", interrupt)
    with pytest.raises(KeyboardInterrupt):
        resume(_opened(), lambda _: nullcontext(NoProgress()))
    assert list(_opened().engine.networking.changed_pods()) == ["redis"]
    assert _opened().engine.state("redis").state == "exited"
    _sim("restart", "redis")
    assert _opened().engine.networking.changed_pods() == {}
    _sim("status", exit_code=3)
    _sim("up")
    _sim("status")


def test_pod_that_docker_started_gets_its_policies() -> None:
    _kill("redis")
    for name in (labels.pause_name, labels.container_name):
        connect().api.start(name(_NAME, "redis"))
    assert "1 pod ran without NetworkPolicies" in _sim("up")
    assert _opened().engine.networking.changed_pods() == {}


def test_taken_port_is_named_and_nothing_starts() -> None:
    port = int(_variables()["REDIS_PORT"])
    _kill("redis")
    with socket.create_server(("127.0.0.1", port)):
        assert f"port {port} is in use by" in _sim("up", exit_code=2)
    assert _opened().engine.state("redis").state == "exited"
    _sim("up")


def test_crashed_server_is_started_and_a_fault_elsewhere_stays() -> None:
    _sim("fault inject", "kill", "redis")
    _opened().engine.kill(_MYSQL)
    assert "Active fault: kill -9 of redis" in _sim("up", exit_code=3)
    assert [row.name for row in _opened().rows() if row.state != "ready"] == ["redis"]
    _sim("fault heal", "--all")


def test_reset_resumes_a_server_that_lost_only_its_pause_container() -> None:
    connect().api.kill(labels.pause_name(_NAME, "redis"))
    assert "unreachable" in _sim("status", exit_code=3)
    assert "1 server started" in _sim("reset")


@pytest.mark.parametrize("fault", ["kill", "stop", "pause"])
def test_broker_address_outlives_the_first_node(fault: str, amqp_port: int) -> None:
    _sim("fault inject", fault, _FIRST_NODE)
    try:
        variables = _variables()
        assert variables["RABBITMQ_PORT"] == str(amqp_port)
        with pika.BlockingConnection(pika.URLParameters(variables["RABBITMQ_URL"])) as connection:
            assert connection.channel().is_open
        assert http_request("GET", variables["RABBITMQ_MANAGEMENT_URL"], timeout_s=10).status == 200
    finally:
        _sim("fault heal", "--all")


def test_load_balancer_forwards_for_no_pod() -> None:
    stack = _opened()
    with stack.control.network() as network:
        network.remove_policies()
        assert _greet("redis", stack.plan.server(_FIRST_NODE).address, 5672) == "answered"
        assert _greet("redis", balancer_address(stack.plan), 5672) == "closed"
