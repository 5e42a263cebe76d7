"""A developer's day on a small real stack: a port that stays, a restart, and a snapshot with everything in it."""

from __future__ import annotations

import io
import json
import os
import secrets
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import minio
import pika
import pytest
import requests

from sim.clock import SystemClock
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S
from tests.docker.ports import free_port

_TIMEOUT_S = 300
_NAME = f"test-developing-{secrets.token_hex(3)}"
_COPY = f"{_NAME}-2"
_MARK = "a developer was here"


def _run(*words: str) -> subprocess.CompletedProcess[str]:
    """``sim`` as its users run it."""
    return subprocess.run(
        [sys.executable, "-m", "sim", *words], check=False, capture_output=True, text=True, timeout=_TIMEOUT_S
    )


def _sim(*words: str) -> str:
    done = _run(*words)
    assert done.returncode == 0, f"{done.stdout}\n{done.stderr}"
    return done.stdout


@pytest.fixture(scope="module")
def port(tmp_path_factory: pytest.TempPathFactory) -> Iterator[int]:
    """The port of products-service in a stack with a server of every kind that holds data."""
    before = os.environ.get("XDG_STATE_HOME")
    os.environ["XDG_STATE_HOME"] = str(tmp_path_factory.mktemp("state"))
    chosen = free_port()
    try:
        _sim("up", "--only", "products", "--stack", _NAME, "--port", f"products={chosen}")
        yield chosen
    finally:
        for name in (_NAME, _COPY):
            _run("down", "--stack", name)
        if before is None:
            del os.environ["XDG_STATE_HOME"]
        else:
            os.environ["XDG_STATE_HOME"] = before


def _variables(stack: str) -> dict[str, str]:
    found: dict[str, str] = json.loads(_sim("env", "products", "--stack", stack, "--format", "json"))
    return found


def _status() -> Any:
    return json.loads(_run("status", "--stack", _NAME, "--json").stdout)


def _ready_status() -> Any:
    """On a busy machine one of its probes can time out, and after a pause a service may have to connect again."""
    status = poll(_status, SystemClock(), deadline_s=DEADLINE_S, satisfied=lambda found: found["state"] == "ready")
    assert status["state"] == "ready", status
    return status


def _store(given: dict[str, str]) -> Any:
    return minio.Minio(
        endpoint=given["AWS_ENDPOINT_URL"].removeprefix("http://"),
        access_key=given["AWS_ACCESS_KEY_ID"],
        secret_key=given["AWS_SECRET_ACCESS_KEY"],
        region=given["AWS_DEFAULT_REGION"],
        secure=False,
    )


def test_the_port_is_the_one_asked_for_and_taken_for_others(port: int) -> None:
    """A second stack is refused before anything of it exists; the same command finds the stack that is up."""
    assert port in _ready_status()["servers"][-1]["ports"].values()
    refused = _run("up", "--only", "redis", "--stack", _COPY, "--port", f"redis={port}")
    assert refused.returncode == 2
    assert f"Port {port} is in use by products-service of stack {_NAME}" in refused.stderr
    assert _COPY not in _sim("ls")
    assert "already up" in _run("up", "--only", "products", "--stack", _NAME, "--port", f"products={port}").stderr


def test_a_restart_ends_when_the_servers_are_ready(port: int) -> None:
    """Both a service and a database; they keep their ports."""
    assert port
    lines = _sim("restart", "products", "products-service-mysql", "--stack", _NAME).splitlines()
    assert [line.split()[0] for line in lines] == ["products-service-mysql", "products-service"]
    assert all("ready after" in line and "killed" not in line for line in lines)
    states = {row["name"]: row["state"] for row in _status()["servers"]}
    assert (states["products-service-mysql"], states["products-service"]) == ("ready", "ready")
    _ready_status()
    unknown = _run("restart", "product-servce", "--stack", _NAME)
    assert unknown.returncode == 2
    assert "did you mean products-service" in unknown.stderr


def _broker(stack: str) -> Any:
    given = json.loads(_sim("env", "rabbitmq", "--stack", stack, "--format", "json"))
    return pika.BlockingConnection(pika.URLParameters(given["RABBITMQ_URL"]))


def _leave_marks() -> None:
    """A row, a key, an object and a message."""
    given = _variables(_NAME)
    _sim("shell", "--stack", _NAME, "products-service-mysql", "-e", f"CREATE TABLE marks SELECT '{_MARK}' AS mark")
    _sim("shell", "--stack", _NAME, "redis", "SET", "mark", _MARK)
    _store(given).put_object(given["AWS_BUCKET"], "mark", io.BytesIO(_MARK.encode()), len(_MARK))
    with _broker(_NAME) as broker:
        channel = broker.channel()
        channel.confirm_delivery()
        channel.queue_declare("mark", durable=True, arguments={"x-queue-type": "quorum"})
        channel.basic_publish("", "mark", _MARK.encode(), pika.BasicProperties(delivery_mode=2))


def _row_and_object(stack: str) -> tuple[str, str]:
    given = _variables(stack)
    rows = _sim("shell", "--stack", stack, "products-service-mysql", "-e", "SELECT mark FROM marks")
    return rows.splitlines()[-1], _store(given).get_object(given["AWS_BUCKET"], "mark").read().decode()


@pytest.mark.gate
def test_a_snapshot_brings_back_rows_keys_objects_and_messages(port: int, tmp_path: Path) -> None:
    """In a second stack beside the first, which goes on; a reset returns the second one to the snapshot."""
    assert port
    _leave_marks()
    file = tmp_path / "shop.sim"
    assert "passwords" in _sim("snapshot", "save", str(file), "--stack", _NAME)
    assert file.stat().st_mode & 0o777 == 0o600
    _ready_status()

    _sim("snapshot", "restore", str(file), "--stack", _COPY)
    assert _row_and_object(_COPY) == (_MARK, _MARK)
    assert _sim("shell", "--stack", _COPY, "redis", "GET", "mark").strip() == _MARK
    with _broker(_COPY) as broker:
        assert broker.channel().basic_get("mark")[2] == _MARK.encode()

    _sim("shell", "--stack", _COPY, "products-service-mysql", "-e", "UPDATE marks SET mark = 'changed'")
    _sim("reset", "--stack", _COPY)
    assert _row_and_object(_COPY) == (_MARK, _MARK)


def test_a_truncated_snapshot_starts_nothing(port: int, tmp_path: Path) -> None:
    assert port
    (tmp_path / "half.sim").write_bytes(b"PK\x03\x04 and no more")
    refused = _run("snapshot", "restore", str(tmp_path / "half.sim"), "--stack", f"{_COPY}-3")
    assert refused.returncode == 2
    assert "half.sim" in refused.stderr
    assert f"{_COPY}-3" not in _sim("ls")


_PROGRAM = """
import http.server, os
class Answer(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        text = f"{os.environ['DB_DATABASE']} VERSION".encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)
http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Answer).serve_forever()
"""


def _answers(port: int, expected: str) -> None:
    """Wait until the service's port gives this answer."""
    ends_s = time.monotonic() + DEADLINE_S
    text = ""
    while expected not in text:
        assert time.monotonic() < ends_s, text
        time.sleep(0.2)
        with suppress(requests.RequestException):
            text = requests.get(f"http://127.0.0.1:{port}/health/ready", timeout=5).text


@pytest.mark.gate
def test_a_program_takes_a_services_place_until_ctrl_c(port: int, tmp_path: Path) -> None:
    """With the service's variables, at its address; a saved change is served, and then the stand-in is back."""
    source = tmp_path / "app.py"
    source.write_text(_PROGRAM.replace("VERSION", "one"))
    command = ("dev", "products", "--stack", _NAME, "--command", f"{sys.executable} {source}", "--watch", str(tmp_path))
    with subprocess.Popen([sys.executable, "-m", "sim", *command]) as session:
        try:
            _answers(port, "products_db one")
            source.write_text(_PROGRAM.replace("VERSION", "two"))
            _answers(port, "products_db two")
        finally:
            session.send_signal(signal.SIGINT)
        assert session.wait(DEADLINE_S) == 130
    _answers(port, '"status":"ready"')
