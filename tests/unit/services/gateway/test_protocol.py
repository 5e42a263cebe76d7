"""Limits on a request's head: its size and how long it may take to arrive."""

from __future__ import annotations

import asyncio
import json
import socket
from typing import Any

import pytest

from sim.services.framework.http import listening
from sim.services.gateway.protocol import LARGEST_HEAD_BYTES, BoundedProtocol
from tests.unit.samples.reserved_ports import reserved_port


class _ShortTimeoutProtocol(BoundedProtocol):
    head_timeout_s = 0.05


async def _hello(_scope: Any, _receive: Any, send: Any) -> None:
    """An ASGI application that answers 200."""
    await send({"type": "http.response.start", "status": 200, "headers": [(b"content-length", b"2")]})
    await send({"type": "http.response.body", "body": b"hi"})


def _exchange(*sent: bytes) -> bytes:
    """Sends the pieces over one connection and returns everything received until the gateway closes it."""

    async def exchange(port: int) -> bytes:
        async with listening(_hello, "127.0.0.1", port, protocol=_ShortTimeoutProtocol, keep_alive_s=1):
            # Sent before the event loop runs again, so that no timer of the gateway can come first.
            client = socket.create_connection(("127.0.0.1", port), timeout=60)
            client.sendall(b"".join(sent))
            reader, writer = await asyncio.open_connection(sock=client)
            answer = await asyncio.wait_for(reader.read(), 60)
            writer.close()
            return answer

    with reserved_port() as port:
        return asyncio.run(exchange(port))


@pytest.mark.parametrize(
    ("sent", "status"),
    [
        (b"GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n", 200),
        (b"nonsense\r\n\r\n", 400),
        (b"GET / HTTP/1.1\r\nHost: x\r\nA: " + b"b" * LARGEST_HEAD_BYTES + b"\r\n\r\n", 431),
        (b"GET / HTTP/1.1\r\nHost: x\r\n" + b"A: b\r\n" * 101 + b"\r\n", 431),
        (b"GET / HTTP/1.1\r\nHost: x\r\n", 408),
        (b"GE", 408),
    ],
)
def test_invalid_oversized_or_slow_request_head_is_answered_with_a_problem(sent: bytes, status: int) -> None:
    head, _, body = _exchange(sent).partition(b"\r\n\r\n")
    assert head.startswith(b"HTTP/1.1 %d " % status)
    if status != 200:
        assert b"application/problem+json" in head
        assert json.loads(body)["status"] == status


def test_connection_without_any_request_is_closed_without_a_response() -> None:
    assert _exchange() == b""


def test_head_timeout_starts_with_the_first_byte_of_each_request() -> None:
    """Otherwise a kept-alive connection would time out before its second request."""
    one = b"GET / HTTP/1.1\r\nHost: x\r\n\r\n"
    assert _exchange(one, one).count(b"HTTP/1.1 200") == 2
