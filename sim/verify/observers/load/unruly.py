"""Clients as the internet has them. Each takes a path through the application that a complete request never does."""

from __future__ import annotations

import math
import socket
import struct
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress

from sim.cluster.probing.http_pool import HttpPool
from sim.support.http_messages import HttpRequest
from sim.verify.observers.load.flows import Flow, PathFlow

_CONNECT_TIMEOUT_S = 3.0
_MIN_PATIENCE_S = 0.05
_PATIENCE_FACTOR = 3
"""Of the time that an answer usually takes. A longer wait for none would leave too few requests to show a leak."""
_PIECES, _PAUSE_S = 4, 0.01
_RESET_ON_CLOSE = struct.pack("ii", 1, 0)
_UPGRADE = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "c2ltLXZlcmlmeS1jbGllbnQ=",
}

Habit = Callable[[socket.socket, HttpRequest], None]


def _head(request: HttpRequest, more_headers: Mapping[str, str]) -> bytes:
    headers = (f"{name}: {value}" for name, value in {**request.headers, **more_headers}.items())
    return "\r\n".join((f"GET {request.target} HTTP/1.1", *headers, "", "")).encode("latin-1")


def _leave_before_the_answer(connection: socket.socket, request: HttpRequest) -> None:
    connection.sendall(_head(request, {}))
    time.sleep(_PAUSE_S)  # or the reset would overtake the request
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_ON_CLOSE)


def _stop_half_way(connection: socket.socket, request: HttpRequest) -> None:
    connection.sendall(_head(request, {"Content-Length": "100"}) + b"sim")
    time.sleep(_PAUSE_S)


def _send_slowly(connection: socket.socket, request: HttpRequest) -> None:
    head = _head(request, {"Connection": "close"})
    size = math.ceil(len(head) / _PIECES)
    for start in range(0, len(head), size):
        connection.sendall(head[start : start + size])
        time.sleep(_PAUSE_S)
    connection.recv(1)


def _ask_for_a_websocket(connection: socket.socket, request: HttpRequest) -> None:
    connection.sendall(_head(request, _UPGRADE))
    connection.recv(1)


HABITS: Mapping[str, Habit] = {
    "leaves before the answer": _leave_before_the_answer,
    "stops half-way through its request": _stop_half_way,
    "sends slowly": _send_slowly,
    "asks for a WebSocket": _ask_for_a_websocket,
}
"""By the words that follow "a client that"."""


class UnrulyFlow(Flow):
    """Each request is followed by a plain one. That shows that the application still works, and sets the pace."""

    def __init__(self, plain: PathFlow, pool: HttpPool, habits: Sequence[str]) -> None:
        super().__init__(
            name=f"{plain.name}, unruly clients",
            label=f"{plain.label}, each after an unruly client",
            entry=plain.entry,
            reach=plain.reach,
            max_rate_per_s=plain.max_rate_per_s / 2,
            requests_in_turn=len(habits),
        )
        self.plain = plain
        self.habits = tuple(habits)
        self._pool = pool
        self._usual_s = 0.0

    def send(self, number: int) -> str:
        route, turn = divmod(number, len(self.habits))
        request = self.plain.request(route)
        endpoint = self._pool.endpoint(request.address, request.port)
        self._pool.close_unneeded(idle_s=0.0)  # a server may take one connection at a time
        address = endpoint.host, endpoint.port
        with suppress(OSError), socket.create_connection(address, _CONNECT_TIMEOUT_S) as connection:
            connection.settimeout(max(_MIN_PATIENCE_S, _PATIENCE_FACTOR * self._usual_s))
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            HABITS[self.habits[turn]](connection, request)
        began_s = time.monotonic()
        self.plain.send(route)
        self._usual_s = time.monotonic() - began_s
        return self.label
