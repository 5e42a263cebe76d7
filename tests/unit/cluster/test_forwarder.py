"""The forwarder behind a load balancer's port, with servers on loopback as endpoints."""

from __future__ import annotations

import asyncio
import socket
import struct
import threading
from collections.abc import Iterator
from contextlib import suppress

import pytest

from sim.cluster.ports.endpoints import Endpoint
from sim.cluster.ports.forwarder import Forwarder
from sim.topology.plan.model import LOOPBACK
from tests.unit.samples.reserved_ports import reserved_port

_DEADLINE_S = 30


@pytest.fixture
def loop() -> Iterator[asyncio.AbstractEventLoop]:
    made = asyncio.new_event_loop()
    thread = threading.Thread(target=made.run_forever)
    thread.start()
    yield made
    asyncio.run_coroutine_threadsafe(_connections_ended(), made).result(_DEADLINE_S)
    made.call_soon_threadsafe(made.stop)
    thread.join()
    made.close()


async def _connections_ended() -> None:
    await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()})


@pytest.fixture
def forwarder(loop: asyncio.AbstractEventLoop) -> Iterator[Forwarder]:
    made = Forwarder(loop)
    made.listen([])
    yield made
    made.close()


@pytest.fixture
def servers() -> Iterator[list[socket.socket]]:
    with socket.create_server((LOOPBACK, 0)) as one, socket.create_server((LOOPBACK, 0)) as other:
        one.settimeout(_DEADLINE_S)
        other.settimeout(_DEADLINE_S)
        yield [one, other]


def _endpoints(servers: list[socket.socket]) -> list[Endpoint]:
    return [Endpoint(*server.getsockname()) for server in servers]


def _connect(forwarder: Forwarder) -> socket.socket:
    return socket.create_connection((LOOPBACK, forwarder.port), _DEADLINE_S)


def test_connections_take_turns(forwarder: Forwarder, servers: list[socket.socket]) -> None:
    forwarder.lead_to(_endpoints(servers))
    with _connect(forwarder) as first, _connect(forwarder) as second:
        for server, answer in zip(servers, (b"a", b"b"), strict=True):
            with server.accept()[0] as accepted:
                accepted.sendall(answer)
        assert {first.recv(1), second.recv(1)} == {b"a", b"b"}


def test_session_affinity_keeps_its_endpoint(forwarder: Forwarder, servers: list[socket.socket]) -> None:
    forwarder.lead_to(_endpoints(servers[1:]), sticky=True)
    forwarder.lead_to(_endpoints(servers), sticky=True)
    for _ in range(2):
        with _connect(forwarder) as client, servers[1].accept()[0] as accepted:
            accepted.sendall(b"b")
            assert client.recv(1) == b"b"


def test_a_client_is_reset_without_an_endpoint_that_answers(forwarder: Forwarder) -> None:
    with reserved_port() as closed:
        for endpoints in ([], [Endpoint(LOOPBACK, closed)]):
            forwarder.lead_to(endpoints)
            with pytest.raises(ConnectionResetError), _connect(forwarder) as client:
                client.recv(1)


def test_a_client_does_not_wait_for_a_pod_that_was_killed(forwarder: Forwarder, servers: list[socket.socket]) -> None:
    forwarder.lead_to(_endpoints(servers[:1]))
    with _connect(forwarder) as client:
        client.sendall(b"?")
        with servers[0].accept()[0] as accepted:
            assert accepted.recv(1) == b"?"
            accepted.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        with suppress(ConnectionResetError):
            assert client.recv(1) == b""


def test_a_port_in_use_is_passed_over(loop: asyncio.AbstractEventLoop, forwarder: Forwarder) -> None:
    second = Forwarder(loop)
    with reserved_port() as free:
        second.listen([forwarder.port, free])
        second.close()
    assert second.port == free
