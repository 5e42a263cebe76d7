"""What a server receives of each unruly client."""

import socket
from http.client import parse_headers

import pytest

from sim.support.http_messages import HttpRequest
from sim.verify.observers.load.unruly import HABITS

_REQUEST = HttpRequest(address="", port=0, method="GET", target="/orders", headers={"Host": "web"})


@pytest.mark.parametrize(
    ("habit", "upgrade", "missing_bytes"),
    [
        ("leaves before the answer", None, 0),
        ("stops half-way through its request", None, 97),
        ("sends slowly", None, 0),
        ("asks for a WebSocket", "websocket", 0),
    ],
)
def test_each_sends_a_get_and_so_changes_nothing(habit, upgrade, missing_bytes):
    client, server = socket.socketpair()
    with client, server, server.makefile("rb") as received:
        server.sendall(b"H")
        HABITS[habit](client, _REQUEST)
        client.shutdown(socket.SHUT_WR)

        assert received.readline() == b"GET /orders HTTP/1.1\r\n"
        headers = parse_headers(received)
        assert (headers["Host"], headers["Upgrade"]) == ("web", upgrade)
        assert int(headers.get("Content-Length", 0)) - len(received.read()) == missing_bytes
