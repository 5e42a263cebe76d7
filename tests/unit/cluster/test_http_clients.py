"""The relay's HTTP clients, against a server on loopback that misbehaves as each path says."""

from __future__ import annotations

import socket
import threading
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import pytest

from sim.clock import SystemClock
from sim.cluster.probing.http_clients import HttpClient, RequestOutcome, all_answers
from sim.cluster.probing.in_pod import relay
from sim.errors import RigError

_OK = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"
_REPLIES = {
    "/": _OK,
    "/then-closes": _OK,
    "/moved": b"HTTP/1.1 302 Found\r\nLocation: /cut\r\nContent-Length: 0\r\n\r\n",
    "/cut": b"",
    "/half": _OK[:-1],
    "/redis": b"-ERR unknown command\r\n",
}


class InProcess:
    """The relay's program, without its pod."""

    def __init__(self, *, works: bool = True) -> None:
        self._works = works

    def line(self) -> socket.socket:
        near, far = socket.socketpair()
        threading.Thread(target=relay._serve if self._works else socket.socket.close, args=(far,), daemon=True).start()
        return near

    def find_pod(self) -> None:
        """It has none."""


@pytest.fixture
def port() -> Iterator[int]:
    def answer(connection: socket.socket) -> None:
        with connection, suppress(OSError):
            while request := connection.recv(4096):
                if (path := request.split()[1].decode()) in _REPLIES:
                    connection.sendall(_REPLIES[path])
                    if path != "/":
                        return

    def accept() -> None:
        with suppress(OSError):
            while True:
                threading.Thread(target=answer, args=(listener.accept()[0],), daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield listener.getsockname()[1]
        listener.shutdown(socket.SHUT_RDWR)


def get(port: int, *paths: str, works: bool = True, **more: Any) -> list[RequestOutcome]:
    program: Any = InProcess(works=works)
    client = HttpClient("127.0.0.1", port, [("web", each) for each in paths], len(paths), **more)
    return all_answers(program, [client], SystemClock())


def test_each_kind_of_failure_has_its_name_and_no_redirect_is_followed(port: int) -> None:
    answers = get(port, "/", "/moved", "/cut", "/half", "/redis")
    assert [(each.status, each.failure) for each in answers] == [
        (200, ""),
        (302, ""),
        (0, "cut"),
        (200, "cut"),
        (0, "not HTTP"),
    ]
    assert not any(each.kept_alive or each.retried for each in answers)


def test_silence_is_a_time_out_and_a_closed_port_a_refusal(port: int) -> None:
    assert get(port, "/silent", timeout_s=0.02)[0].failure == "timeout"
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        assert get(bound.getsockname()[1], "/")[0].failure == "refused"


def test_a_kept_connection_that_the_server_has_closed_is_no_failure(port: int) -> None:
    answers = get(port, "/", "/then-closes", "/", keeps_alive=True)
    assert [(each.status, each.kept_alive, each.retried) for each in answers] == [
        (200, False, False),
        (200, True, False),
        (200, False, True),
    ]


def test_a_relay_that_fails_gives_no_answers_but_an_error(port: int) -> None:
    with pytest.raises(RigError, match="relay"):
        get(port, "/", works=False)


@pytest.mark.parametrize(("greeting", "answer"), [(b"secret\n", b"\n"), (b"guess!\n", b""), (b"", b"")])
def test_a_relay_with_a_published_port_serves_only_those_who_have_its_token(port, greeting, answer) -> None:
    near, far = socket.socketpair()
    near.sendall(greeting + f"try 127.0.0.1 {port}\n".encode())
    near.shutdown(socket.SHUT_WR)

    relay._serve(far, b"secret")

    received = b""
    with near, suppress(ConnectionResetError):
        received = near.recv(100)
    assert received == answer
