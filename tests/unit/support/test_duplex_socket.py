"""A connection that threads share, with TLS and without."""

from __future__ import annotations

import random
import select
import socket
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from types import SimpleNamespace

import pytest
import trustme

from sim.support.duplex_socket import DuplexSocket

_DEADLINE_S = 60
_MORE_THAN_BUFFERS_HOLD = random.Random(1).randbytes(3_000_000)  # noqa: S311 - test data


@pytest.fixture
def pool():
    with ThreadPoolExecutor(2) as threads:
        yield threads


@pytest.fixture(params=["plain", "tls"])
def ends(request, pool):
    near, far = socket.socketpair()
    near.settimeout(_DEADLINE_S)
    if request.param == "tls":
        authority = trustme.CA()
        client, server = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        authority.configure_trust(client)
        authority.issue_cert("api.test").configure_cert(server)
        accepted = pool.submit(server.wrap_socket, far, server_side=True)
        near, far = client.wrap_socket(near, server_hostname="api.test"), accepted.result()
    with near, far:
        yield near, far


def _send_all(shared: DuplexSocket) -> None:
    sent = 0
    while sent < len(_MORE_THAN_BUFFERS_HOLD):
        sent += shared.send(_MORE_THAN_BUFFERS_HOLD[sent : sent + 1000])


def _echo(far: socket.socket) -> None:
    with suppress(OSError):
        while data := far.recv(1000):
            far.sendall(data)


class _Watched:
    """Counts the calls that begin while another is under way."""

    def __init__(self, connection: socket.socket) -> None:
        self._connection = connection
        self._calls: list[str] = []
        self.overlaps = 0

    def __getattr__(self, name: str):
        method = getattr(self._connection, name)

        def watched(*arguments):
            self.overlaps += len(self._calls)
            self._calls.append(name)
            try:
                return method(*arguments)
            finally:
                self._calls.remove(name)

        return watched if name in {"recv", "send"} else method


def test_both_directions_flow_at_once_and_their_calls_take_turns(ends, pool) -> None:
    watched, heard = _Watched(ends[0]), bytearray()
    pool.submit(_echo, ends[1])
    with closing(DuplexSocket(watched)) as shared:
        sending = pool.submit(_send_all, shared)
        while len(heard) < len(_MORE_THAN_BUFFERS_HOLD) and (data := shared.recv(1000)):
            heard += data
    sending.result()
    assert (heard == _MORE_THAN_BUFFERS_HOLD, watched.overlaps) == (True, 0)


def test_silence_is_a_timeout_and_only_the_other_sides_end_is_an_end(ends) -> None:
    shared = DuplexSocket(ends[0])
    shared.settimeout(0.01)
    with pytest.raises(TimeoutError):
        shared.recv(10)
    ends[1].sendall(b"last")
    ends[1].shutdown(socket.SHUT_WR)
    assert (shared.recv(10), shared.recv(10)) == (b"last", b"")


def _read_until_closed(shared: DuplexSocket) -> None:
    assert shared.recv(1) == b""


def _write_until_closed(shared: DuplexSocket) -> None:
    with pytest.raises(BrokenPipeError):
        _send_all(shared)


@pytest.mark.parametrize("use", [_read_until_closed, _write_until_closed])
def test_the_descriptor_is_not_freed_for_another_connection_while_a_thread_waits(ends, pool, monkeypatch, use) -> None:
    entered, may_go_on = threading.Event(), threading.Event()

    def late_poll():
        entered.set()
        assert may_go_on.wait(_DEADLINE_S)
        return select.poll()

    monkeypatch.setattr("sim.support.duplex_socket.select", SimpleNamespace(**vars(select) | {"poll": late_poll}))
    shared = DuplexSocket(ends[0])
    using = pool.submit(use, shared)
    assert entered.wait(_DEADLINE_S)
    shared.close()
    was_kept = ends[0].fileno() >= 0
    may_go_on.set()
    using.result()
    assert (was_kept, ends[0].fileno()) == (True, -1)


def test_an_idle_connection_frees_its_descriptor_at_once(ends) -> None:
    DuplexSocket(ends[0]).close()
    assert ends[0].fileno() == -1
