"""The HTTP clients of the gateway and the services, against a server on loopback."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from sim.documented.servers.gateway.client import GatewayClient, ServiceClient
from sim.history import Outcome
from sim.servers.endpoint import Endpoint
from sim.servers.protocols.http_protocol import HttpReply


class _EchoServer(BaseHTTPRequestHandler):
    """Returns the request as JSON. ``/status/<n>`` has that status, and ``/slow`` answers only after the test."""

    protocol_version = "HTTP/1.1"
    release = threading.Event()

    def _answer(self) -> None:
        length = int(self.headers.get("Content-Length") or 0)
        body = self.rfile.read(length).decode()
        if self.path == "/slow":
            self.release.wait(60.0)
        status = int(self.path.rpartition("/")[2]) if self.path.startswith("/status/") else 200
        document = json.dumps(
            {
                "method": self.command,
                "path": self.path,
                "body": body,
                "headers": {k.lower(): v for k, v in self.headers.items()},
            }
        ).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json; charset=utf-8")
        self.send_header("Content-Length", str(len(document)))
        self.end_headers()
        self.wfile.write(document)

    do_GET = do_POST = do_PUT = do_DELETE = _answer  # noqa: N815 - names that http.server calls

    def log_message(self, *_: object) -> None:
        """Log nothing."""


class _Server(ThreadingHTTPServer):
    # With the default of 5, the kernel drops connections that come at once, and their clients time out.
    request_queue_size = 64


@pytest.fixture(name="endpoint")
def _endpoint(monkeypatch: pytest.MonkeyPatch) -> Iterator[Endpoint]:
    monkeypatch.setattr("sim.documented.servers.gateway.client._HEALTH_TIMEOUT_S", 60.0)
    _EchoServer.release.clear()
    server = _Server(("127.0.0.1", 0), _EchoServer)
    thread = threading.Thread(target=server.serve_forever, daemon=True)
    thread.start()
    try:
        yield Endpoint("127.0.0.1", server.server_address[1])
    finally:
        _EchoServer.release.set()
        server.shutdown()
        server.server_close()


def _client(endpoint: Endpoint) -> GatewayClient:
    return GatewayClient("api-gateway", lambda: endpoint, lambda host, _port: endpoint if host == "minio" else None)


def test_request_sends_token_headers_and_json(endpoint: Endpoint) -> None:
    reply = _client(endpoint).request("POST", "/api/sav?limit=1", json={"a": 1}, token="t", headers={"X-A": "b"})
    received = reply.document()
    assert (reply.status, reply.outcome, reply.content_type) == (200, Outcome.OK, "application/json")
    assert (received["method"], received["path"], json.loads(received["body"])) == (
        "POST",
        "/api/sav?limit=1",
        {"a": 1},
    )
    assert received["headers"]["authorization"] == "Bearer t"
    assert received["headers"]["x-a"] == "b"
    assert reply.latency_s > 0


@pytest.mark.parametrize(
    ("status", "outcome"),
    [
        (201, Outcome.OK),
        (409, Outcome.FAILED),
        (501, Outcome.FAILED),
        (500, Outcome.INDETERMINATE),
        (503, Outcome.INDETERMINATE),
        (504, Outcome.INDETERMINATE),
    ],
)
def test_status_4xx_and_501_are_failed_and_other_5xx_are_unsure(
    endpoint: Endpoint, status: int, outcome: Outcome
) -> None:
    """After an internal error, the request may have been carried out all the same."""
    assert _client(endpoint).request("GET", f"/status/{status}").outcome is outcome


def test_timeout_and_refused_connection_are_replies_with_status_0(endpoint: Endpoint) -> None:
    """They are observations, so they raise no exception."""
    slow = _client(endpoint).request("GET", "/slow", timeout_s=0.2)
    assert (slow.status, slow.answered, slow.outcome) == (0, False, Outcome.INDETERMINATE)
    refused = GatewayClient("api-gateway", lambda: Endpoint("127.0.0.1", 1), lambda *_: None).request("GET", "/")
    assert refused.status == 0
    assert refused.message


def test_twenty_threads_get_their_own_answers_from_one_client(endpoint: Endpoint) -> None:
    client = _client(endpoint)

    def ask(number: int) -> bool:
        return client.request("GET", f"/{number}").document()["path"] == f"/{number}"

    with ThreadPoolExecutor(20) as pool:
        assert all(pool.map(ask, range(200)))


def test_signed_url_is_sent_to_the_published_port_with_its_original_host_header(endpoint: Endpoint) -> None:
    """The signature covers that header. An unknown host has status 0."""
    client = _client(endpoint)
    received = client.follow("PUT", "http://minio:9000/sav/a?X-Amz=1", body=b"x", content_type="text/plain").document()
    assert (received["path"], received["headers"]["host"], received["body"]) == ("/sav/a?X-Amz=1", "minio:9000", "x")
    assert received["headers"]["content-type"] == "text/plain"
    assert client.follow("GET", "http://elsewhere/a").status == 0


def test_health_and_metrics_requests_use_the_documented_paths(endpoint: Endpoint) -> None:
    pod = ServiceClient("orders-service", lambda: endpoint, lambda: endpoint)
    assert [pod.health(kind).document()["path"] for kind in ("", "live", "ready")] == [
        "/health",
        "/health/live",
        "/health/ready",
    ]
    assert pod.metrics().document()["path"] == "/metrics"


def test_reply_that_is_not_json_has_no_document() -> None:
    assert HttpReply(200, 0.1, {}, b"<html>").document() is None
