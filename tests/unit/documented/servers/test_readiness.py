"""Readiness probes, against servers on loopback that behave like servers that are still starting."""

from __future__ import annotations

import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from sim.documented.servers import readiness
from sim.documented.servers.mysql.readiness import is_handshake
from sim.documented.servers.rabbitmq.forming import grown_probe
from sim.documented.servers.redis.readiness import is_loaded
from sim.errors import Refused
from sim.servers.endpoint import Endpoint
from tests.unit.samples.reserved_ports import reserved_port
from tests.unit.samples.topologies.plan_sample import plan


@pytest.fixture(autouse=True)
def _patient_probes(monkeypatch: pytest.MonkeyPatch) -> None:
    """Probes wait for a server that answers, however late the machine runs its thread."""
    monkeypatch.setattr(readiness, "_GREETING_TIMEOUT_S", 60.0)
    monkeypatch.setattr(readiness, "HTTP_TIMEOUT_S", 60.0)


@contextmanager
def _server(answer: bytes | None) -> Iterator[Endpoint]:
    """Sends ``answer`` to each client and closes; with None it keeps the connection open and silent."""
    listener = socket.create_server(("127.0.0.1", 0))
    held: list[socket.socket] = []

    def serve() -> None:
        while True:
            try:
                line, _ = listener.accept()
            except OSError:
                return
            if answer is None:
                held.append(line)
                continue
            with line:
                line.sendall(answer)
                if answer:
                    line.recv(1024)

    thread = threading.Thread(target=serve, daemon=True)
    thread.start()
    try:
        yield Endpoint("127.0.0.1", listener.getsockname()[1])
    finally:
        listener.shutdown(socket.SHUT_RDWR)
        listener.close()
        thread.join(2)
        for line in held:
            line.close()


def _mysql_greeting(endpoint: Endpoint, hello: bytes = b"") -> str | None:
    return readiness.greeting(endpoint, hello, is_handshake)


def test_closed_port_is_reported_as_connection_refused() -> None:
    with reserved_port() as port:
        assert _mysql_greeting(Endpoint("127.0.0.1", port)) == "connection refused"


def test_port_that_accepts_but_sends_no_greeting_is_not_ready(monkeypatch: pytest.MonkeyPatch) -> None:
    """A container's published port accepts connections before its server listens."""
    with _server(b"") as endpoint:
        assert _mysql_greeting(endpoint) == "closed without a greeting"
    monkeypatch.setattr(readiness, "_GREETING_TIMEOUT_S", 0.2)
    with _server(None) as endpoint:
        assert _mysql_greeting(endpoint) == "no greeting yet"


def test_mysql_handshake_is_a_greeting_and_an_http_response_is_not() -> None:
    with _server(b"\x4a\x00\x00\x00\x0a9.7.4\x00") as endpoint:
        assert _mysql_greeting(endpoint) is None
    with _server(b"HTTP/1.1 400 Bad Request\r\n") as endpoint:
        assert "unexpected greeting" in str(_mysql_greeting(endpoint))


@pytest.mark.parametrize(
    ("answer", "loaded"), [(b"+PONG\r\n", True), (b"-NOAUTH required\r\n", True), (b"-LOADING data\r\n", False)]
)
def test_redis_is_ready_unless_it_answers_loading(answer: bytes, *, loaded: bool) -> None:
    assert is_loaded(answer) is loaded


def test_login_follows_the_greeting_which_is_repeated_after_an_unanswered_login() -> None:
    """The greeting is the cheaper probe."""
    asked: list[str] = []
    reasons = iter(["no greeting yet", None, None])

    def greet() -> str | None:
        asked.append("greet")
        return next(reasons)

    logins = iter([readiness.Unreachable("silent."), None, "login refused (1045)"])

    def log_in() -> str | None:
        asked.append("login")
        answer = next(logins)
        if isinstance(answer, Exception):
            raise answer
        return answer

    probe = readiness.staged(greet, log_in)
    assert [probe() for _ in range(4)] == ["no greeting yet", "silent.", None, "login refused (1045)"]
    assert asked == ["greet", "greet", "login", "greet", "login", "login"]


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        (
            b'{"status": "not ready", "waiting_for": {"mysql": "refused", "schema": "pending"}}',
            "mysql: refused; schema",
        ),
        (b'{"status": "down", "reason": "broker down: no node answers"}', "broker down: no node answers"),
        (b"<html>Bad Gateway</html>", "answered 503"),
        (b'["waiting_for"]', "answered 503"),
        (b'{"waiting_for": ["mysql"]}', "answered 503"),
        (b"null", "answered 503"),
    ],
)
def test_unready_service_is_reported_with_what_it_waits_for_or_its_status(body: bytes, expected: str) -> None:
    answer = b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%b" % (
        len(body),
        body,
    )
    with _server(answer) as endpoint:
        probe = readiness.ready_probe(plan().server("orders-service"), lambda _port: endpoint, {})
        assert expected in (probe() or "")
        assert "503" in (probe() or "")


def test_service_that_answers_200_is_ready() -> None:
    with _server(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n") as endpoint:
        assert readiness.ready_probe(plan().server("api-gateway"), lambda _port: endpoint, {})() is None


class _FakeCluster:
    """Refuses to add replicas at the first call, as a new leader does, adds one at the second, and then lacks none."""

    def __init__(self) -> None:
        self.calls = 0
        self.names: set[str] = set()

    def queue(self, name: str) -> dict[str, object] | None:
        return {} if name in self.names else None

    def grow_quorum_queues(self) -> tuple[str, ...]:
        self.calls += 1
        if self.calls == 1:
            raise Refused("replicas/add answered 503.", "503", evidence="cluster_change_not_permitted")
        return ("orders",) if self.calls == 2 else ()


def test_rabbitmq_is_ready_when_no_quorum_queue_lacks_a_replica() -> None:
    probe = grown_probe(_FakeCluster())
    first = probe()
    assert first is not None
    assert "503" in first
    assert probe() == "growing orders"
    assert probe() is None


def test_rabbitmq_is_not_ready_before_its_queues_are_imported() -> None:
    """Until then no queue exists that could lack a replica."""
    queues = _FakeCluster()
    probe = grown_probe(queues, ("orders",))
    assert probe() == "orders is not imported yet"
    assert queues.calls == 0
    queues.names.add("orders")
    assert "503" in (probe() or "")
