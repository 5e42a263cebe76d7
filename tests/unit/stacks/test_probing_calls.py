"""The program that sends HTTPS requests from inside a pod, here against a server on loopback."""

from __future__ import annotations

import ssl
import subprocess
import threading
from collections.abc import Iterator
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
import trustme

from sim.stacks.probing.calls import Called, CallTarget, Series, command, read

_HOST = "shop.example.com"


@pytest.fixture(scope="module")
def port() -> Iterator[int]:
    """The port of an HTTPS server that counts each connection's requests and answers 429 from the third on."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        requests = 0

        def do_POST(self) -> None:
            self.requests += 1
            sent = self.rfile.read(int(self.headers["Content-Length"])).decode()
            body = f"{self.requests} {self.headers['Host']} {self.headers.get('X-Real-Ip')} {sent}".encode()
            self.send_response(200 if self.requests < 3 else 429)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_: object) -> None:
            """Log nothing."""

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    trustme.CA().issue_cert(_HOST).configure_cert(context)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    yield server.server_port
    server.shutdown()
    server.server_close()


def _send(port: int, *series: Series) -> tuple[tuple[Called, ...], ...]:
    patient = [replace(one, timeout_s=60.0, lasts_s=60.0) for one in series]
    argv = command(CallTarget("127.0.0.1", port, _HOST), patient)
    return read(subprocess.run(argv, capture_output=True, text=True, check=True, timeout=60).stdout)


def test_series_reuses_a_connection_opens_new_ones_or_sends_in_parallel(port: int) -> None:
    """Only the series on one connection reaches the 429 that ends it."""
    one_connection = Series("/", "POST", "hello", {"X-Real-Ip": "192.0.2.1"}, times=9, until=(429,))
    new_connections = Series("/", "POST", "hello", times=4, until=(429,), afresh=True)
    in_parallel = Series("/", "POST", "hello", times=2, at_once=3)
    first, second, third = _send(port, one_connection, new_connections, in_parallel)
    assert [one.status for one in first] == [200, 200, 429]
    assert first[0].text == f"1 {_HOST} 192.0.2.1 hello"
    assert [one.status for one in second] == [200] * 4
    assert [one.text[0] for one in third].count("1") == 3, "three connections"
    assert [one.sent_s for one in (*first, *second, *third)] == sorted(one.sent_s for one in (*first, *second, *third))


def test_refused_connection_has_status_0_and_other_output_is_an_error(port: int) -> None:
    del port
    ((refused,),) = _send(1, Series("/"))
    assert refused.status == 0
    assert "Connection refused" in refused.text
    with pytest.raises(ValueError, match="Expecting value"):
        read("python3: not found")
