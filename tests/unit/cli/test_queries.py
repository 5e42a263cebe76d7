"""``sim status`` and ``sim env`` on a saved stack: what they print, and what they leave unimported.

The engine and Redis are small servers of this test.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import BaseServer, StreamRequestHandler, TCPServer, UnixStreamServer
from unittest.mock import Mock
from urllib.parse import unquote_plus

import pytest

from sim.documented.servers.redis.readiness import log_in
from sim.engine import labels, local_socket
from sim.errors import RigError, Unreachable
from sim.servers.endpoint import Endpoint
from sim.stacks.inventory import server_states
from sim.stacks.saved import state
from tests.unit.samples.topologies.plan_sample import plan

_PASSWORD = "pass word-ü-1234"
_SLOW = {"pydantic", "docker", "requests", "redis", "yaml", "rich", "sim.topology.model", "sim.scenario"}


@contextmanager
def _serving(server: BaseServer) -> Iterator[None]:
    with server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()


@contextmanager
def _redis(answer_to_ping: bytes = b"+PONG\r\n") -> Iterator[Endpoint]:
    class Redis(StreamRequestHandler):
        def handle(self) -> None:
            for line in self.rfile:
                if line == b"PING\r\n":
                    self.wfile.write(answer_to_ping)
                    return
                *_, length, password = (self.rfile.readline().removesuffix(b"\r\n") for _ in range(4))
                is_right = password == _PASSWORD.encode() and length == b"$%d" % len(password)
                self.wfile.write(b"+OK\r\n" if is_right else b"-WRONGPASS invalid password\r\n")

    server = TCPServer(("127.0.0.1", 0), Redis)
    with _serving(server):
        yield Endpoint("127.0.0.1", server.server_address[1])


@contextmanager
def _engine(monkeypatch: pytest.MonkeyPatch, redis_port: int = 0, *, fails_on: str = "no request") -> Iterator[None]:
    container = {
        "Labels": {labels.SERVER: "redis"},
        "State": "running",
        "Ports": [{"PrivatePort": 6379, "PublicPort": redis_port}],
    }

    class Engine(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            target = unquote_plus(self.path)
            self.send_response_only(500 if fails_on in target else 200)
            self.end_headers()
            self.wfile.write(json.dumps([] if "exited" in target else [container]).encode())

    with tempfile.TemporaryDirectory() as folder:  # the path of a socket has to be short
        monkeypatch.setenv("DOCKER_HOST", f"unix://{folder}/engine")
        with _serving(UnixStreamServer(f"{folder}/engine", Engine)):
            yield


@pytest.fixture(autouse=True)
def _saved_stack(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    planned = plan(only=("redis",))
    secrets = dict.fromkeys(planned.secret_names, _PASSWORD)
    state.save(
        state.StackState("s", "", kept=True, ready=True, configuration="", topology="", plan=planned, secrets=secrets)
    )


@pytest.mark.parametrize(("command", "line"), [("status", "redis  redis={port}"), ("env", "REDIS_PORT={port}")])
def test_query_imports_no_engine_library_driver_or_planning(
    command: str, line: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    with _redis() as redis, _engine(monkeypatch, redis.port):
        words = [sys.executable, "-X", "importtime", "-m", "sim", command]
        done = subprocess.run(words, cwd=tmp_path, env=os.environ, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr[-2000:]
    assert line.format(port=redis.port) in done.stdout
    imported = {row.rpartition("|")[2].strip() for row in done.stderr.splitlines()}
    assert "msgspec" in imported
    assert not imported & _SLOW


def test_socket_that_rejects_a_listing_is_left_to_the_full_client(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(local_socket, "connect", connect := Mock())
    with _engine(monkeypatch, fails_on="/containers"):
        assert local_socket.connect_for_listing() is connect.return_value


def test_engine_on_the_network_is_left_to_the_full_client(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(local_socket, "connect", connect := Mock())
    monkeypatch.setenv("DOCKER_HOST", "tcp://engine.invalid:2375")
    assert local_socket.connect_for_listing() is connect.return_value


def test_later_error_of_the_engine_is_a_rig_error(monkeypatch: pytest.MonkeyPatch) -> None:
    with _engine(monkeypatch, fails_on=labels.ROLE), pytest.raises(RigError, match="does not answer"):
        server_states(local_socket.connect_for_listing(), "s", state.load("s").plan)


def test_redis_login_has_the_code_of_a_refusal() -> None:
    with _redis() as redis:
        assert log_in("redis", redis, _PASSWORD).accepted
        refused = log_in("redis", redis, "another")
    assert (refused.accepted, refused.code, refused.message) == (False, "WRONGPASS", "invalid password")


@pytest.mark.parametrize(
    ("answer", "error"),
    [(b"-LOADING the dataset\r\n", "still loading"), (b"", "no answer"), (b"HTTP/1.0", "no answer")],
)
def test_redis_that_loads_or_does_not_answer_is_unreachable(answer: bytes, error: str) -> None:
    with _redis(answer) as redis, pytest.raises(Unreachable, match=error):
        log_in("redis", redis, _PASSWORD)


def test_state_with_a_number_in_quotes_opens_and_a_damaged_one_names_its_field() -> None:
    file = state.folder("s") / "stack.json"
    saved, text = state.load("s"), file.read_text()
    file.write_text(text.replace('"number":6379', '"number":"6379"'))
    assert state.load("s") == saved
    file.write_text(text.replace('"kept":true', '"kept":[]'))
    with pytest.raises(RigError, match="kept: Input should be a valid boolean"):
        state.load("s")
