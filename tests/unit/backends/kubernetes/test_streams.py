"""A stream that one thread closes while another uses it."""

from __future__ import annotations

import socket
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import Mock

import pytest

from sim.backends.kubernetes.streams import Channels

_POD = {"metadata": {"name": "relay", "namespace": "sim"}}


def _channels(connection: socket.socket, **methods: object) -> Channels:
    websocket = Mock(sock=connection, shutdown=connection.close, **methods)
    return Channels(Mock(server="https://api", persisting=lambda _connect: websocket), _POD, "portforward", {})


@pytest.mark.parametrize("use", [lambda channels: channels.receive(None), lambda channels: channels.send(b"")])
def test_its_descriptor_is_not_freed_for_another_connection_before_that_thread_has_left(use) -> None:
    entered, may_leave = threading.Event(), threading.Event()

    def wait(*_data: bytes) -> None:
        entered.set()
        assert may_leave.wait(60)

    connection = socket.socket()
    channels = _channels(connection, recv=wait, send_binary=wait)
    with ThreadPoolExecutor(1) as pool:
        using = pool.submit(use, channels)
        assert entered.wait(60)
        channels.close()
        was_kept = connection.fileno() >= 0
        may_leave.set()
        using.result()
    assert (was_kept, connection.fileno()) == (True, -1)


def test_an_idle_stream_frees_its_descriptor_at_once() -> None:
    connection = socket.socket()
    _channels(connection).close()
    assert connection.fileno() == -1
