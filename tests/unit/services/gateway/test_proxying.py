"""The gateway as a reverse proxy, in front of a server on loopback that answers given bytes."""

from __future__ import annotations

import asyncio
import socket

import pytest

from sim.services.gateway.answers import Answer
from sim.services.gateway.exchange import begin
from sim.services.gateway.proxying import Proxy
from sim.services.gateway.refusals import Refusal

_SENT = [(b"host", b"shop"), (b"authorization", b"Bearer x"), (b"connection", b"x-hop"), (b"x-hop", b"1")]


async def _ask(port: int, below: str = "/7", timeout_s: float = 30.0) -> Answer:
    exchange = begin({"method": "POST", "headers": [*_SENT, (b"x-forwarded-for", b"192.0.2.9")]}, 0.0)
    exchange.service, exchange.client = "products", "127.0.0.1"
    proxy = Proxy({"products": f"http://127.0.0.1:{port}/v1"}, timeout_s=timeout_s, max_in_flight=2)
    return await proxy.ask(exchange, below, "a=b", b"body")


def _through(answer: bytes) -> tuple[bytes, Answer]:
    """(the request that arrived, the gateway's answer)."""
    arrived: list[bytes] = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        arrived.append(await reader.readuntil(b"\r\n\r\nbody"))
        writer.write(answer)
        writer.close()

    async def both() -> Answer:
        async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
            return await _ask(server.sockets[0].getsockname()[1])

    answered = asyncio.run(both())
    return arrived[0], answered


def test_request_and_answer_pass_without_the_headers_of_one_connection() -> None:
    head = b"HTTP/1.1 201 Created\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\nTransfer-Encoding: chunked\r\n\r\n"
    request, answer = _through(head + b"2\r\nok\r\n0\r\n\r\n")
    assert request.startswith(b"POST /v1/7?a=b HTTP/1.1\r\nhost: shop\r\nauthorization: Bearer x\r\n")
    assert b"x-forwarded-for: 127.0.0.1\r\n" in request
    assert b"x-hop" not in request
    assert b"192.0.2.9" not in request
    assert (answer.status, answer.body, answer.headers) == (
        201,
        b"ok",
        [(b"set-cookie", b"a=1"), (b"set-cookie", b"b=2")],
    )


@pytest.mark.parametrize("answer", [b"", b"nonsense\r\n", b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\ncut"])
def test_an_answer_that_is_not_whole_is_502(answer: bytes) -> None:
    with pytest.raises(Refusal) as refusal:
        _through(answer)
    assert refusal.value.status == 502


@pytest.mark.parametrize(
    ("listens", "below", "status"),
    [(False, "/7", 503), (True, "/7", 504), (True, "/../up", 400), (True, "/a%2F..", 400)],
)
def test_a_service_that_is_down_or_silent_and_a_path_out_of_its_base(below: str, status: int, *, listens: bool) -> None:
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        if listens:
            silent.listen()
        with pytest.raises(Refusal) as refusal:
            asyncio.run(_ask(silent.getsockname()[1], below, timeout_s=0.3 if listens else 30.0))
    assert refusal.value.status == status
