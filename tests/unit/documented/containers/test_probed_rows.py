"""The rows of ``sim status``, from an engine in memory and a server on loopback."""

from __future__ import annotations

import subprocess
import sys
import threading
from collections.abc import Iterator, Mapping
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, HTTPServer
from types import SimpleNamespace
from typing import Any

import pytest
from docker.errors import NotFound

from sim.documented.containers.probed_rows import probed_rows
from sim.documented.containers.stack import DocumentedStack, pod_settings
from sim.documented.servers import readiness
from sim.engine import labels
from sim.errors import RigError
from sim.stacks.saved.state import Span, StackState
from sim.stacks.stack_containers import StackContainers
from tests.unit.samples.topologies.plan_sample import plan

_ALL = plan()
_SERVERS = (_ALL.server("orders-service"), *_ALL.of_kind("traefik"), *_ALL.of_kind("fail2ban"))
_SPANS = (Span("orders-service", 1.0, 2.0, 3.0),)
_SAVED = StackState("dev", "now", True, True, "abc", "", replace(_ALL, servers=_SERVERS), {}, _SPANS)  # noqa: FBT003


class _Answers(BaseHTTPRequestHandler):
    """Traefik is ready, the service is not."""

    def do_GET(self) -> None:
        self.send_response(503 if self.path == "/health/ready" else 200)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


@pytest.fixture
def port(monkeypatch: pytest.MonkeyPatch) -> Iterator[int]:
    """Probes wait for this server, however late the machine runs its thread."""
    monkeypatch.setattr(readiness, "_GREETING_TIMEOUT_S", 60.0)
    monkeypatch.setattr(readiness, "HTTP_TIMEOUT_S", 60.0)
    with HTTPServer(("127.0.0.1", 0), _Answers) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server.server_port
        server.shutdown()


def _engine(port: int | None, states: Mapping[str, str], exit_code: int | None = 0) -> Any:
    """Every pod publishes all its ports on ``port``. Without an ``exit_code`` no command can be run."""

    def containers(filters: Mapping[str, list[str]], **_: object) -> list[dict[str, Any]]:
        if f"{labels.ROLE}={labels.ROLE_SERVER}" in filters["label"]:
            return [{"Labels": {labels.SERVER: s.name}, "State": states.get(s.name, "running")} for s in _SERVERS]
        return [
            {
                "Labels": {labels.SERVER: s.name},
                "Ports": [{"PrivatePort": p.number, "PublicPort": port} for p in s.ports],
            }
            for s in _SERVERS
            if port and s.pod == s.name
        ]

    def get(name: str) -> SimpleNamespace:
        if exit_code is None or name != labels.container_name("dev", _SERVERS[-1].name):
            raise NotFound(name)
        return SimpleNamespace(exec_run=lambda *_, **__: SimpleNamespace(exit_code=exit_code, output=b""))

    return SimpleNamespace(api=SimpleNamespace(containers=containers), containers=SimpleNamespace(get=get))


@pytest.mark.parametrize(
    ("states", "exit_code", "expected"),
    [
        ({}, 0, ["starting", "ready", "ready"]),
        ({}, 1, ["starting", "ready", "starting"]),
        ({"orders-service": "paused"}, None, ["paused", "ready", "starting"]),
    ],
)
def test_rows_are_those_of_the_opened_stack(
    port: int, states: Mapping[str, str], exit_code: int | None, expected: list[str]
) -> None:
    engine = _engine(port, states, exit_code)
    rows = probed_rows(engine, _SAVED)
    assert [row.state for row in rows] == expected
    containers: Any = StackContainers(engine, _SAVED.plan, pod_settings(_SAVED))
    assert rows == DocumentedStack(_SAVED, containers).rows()


def test_running_server_without_its_pod_is_unreachable() -> None:
    assert {row.state for row in probed_rows(_engine(None, {}), _SAVED)} == {"unreachable"}


def test_engine_that_stops_answering_is_a_fault_of_the_rig() -> None:
    def containers(**options: object) -> list[object]:
        if not options.get("all"):
            raise ConnectionResetError
        return []

    engine: Any = SimpleNamespace(api=SimpleNamespace(containers=containers))
    with pytest.raises(RigError, match="The engine does not answer"):
        probed_rows(engine, _SAVED)


def test_status_imports_nothing_that_starts_pods_or_runs_scenarios() -> None:
    saved = "sim.stacks.saved.active_faults, sim.stacks.saved.freshness"
    modules = f"sim.cli.stack.status, sim.documented.containers.probed_rows, {saved}"
    code = f"import sys, {modules}; print(*sys.modules)"
    loaded = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout.split()
    assert not {"testcontainers", "sim.documented.containers.stack", "sim.scenario", "sim.topology.load"} & set(loaded)
