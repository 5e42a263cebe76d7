"""Connections to a program or a container's Unix socket, through :mod:`.host_helper`."""

from __future__ import annotations

from contextlib import suppress
from typing import Self

import docker

from sim.engine.host_helper import HostHelper, ask_host, host_helper
from sim.engine.on_host import channels
from sim.errors import RigError

_READ_TIMEOUT_S = 120.0
_CHUNK_BYTES = 1 << 18


class Channel:
    """Has what PyMySQL uses of a socket and of its file. It raises OSError, as they do."""

    def __init__(self, helper: HostHelper, number: int) -> None:
        self._helper = helper
        self._number = number
        self._timeout_s = _READ_TIMEOUT_S
        self._unread = bytearray()
        self._is_open = True

    def settimeout(self, timeout_s: float | None) -> None:
        self._timeout_s = timeout_s or _READ_TIMEOUT_S

    def makefile(self, _mode: str) -> Self:
        return self

    def sendall(self, content: bytes) -> None:
        try:
            self._helper.call(channels.send, self._number, content.decode("latin-1"))
        except RigError as error:
            raise OSError(error.evidence) from error

    def read(self, size: int) -> bytes:
        while len(self._unread) < size:
            self._receive()
        content = bytes(self._unread[:size])
        del self._unread[:size]
        return content

    def readline(self) -> bytes:
        while b"\n" not in self._unread:
            self._receive()
        return self.read(self._unread.index(b"\n") + 1)

    def _receive(self) -> None:
        try:
            text = self._helper.call(channels.receive, self._number, _CHUNK_BYTES, self._timeout_s)
        except RigError as error:
            raise OSError(error.evidence) from error
        if not text:
            raise OSError("the connection has ended")
        self._unread += text.encode("latin-1")

    def close(self) -> None:
        if self._is_open:
            self._is_open = False
            with suppress(RigError):  # it has gone with the helper
                self._helper.call(channels.close, self._number)


def open_program(client: docker.DockerClient, *arguments: str) -> Channel:
    """Starts Python on the engine's host. Raises RigError."""
    helper = host_helper(client)
    return Channel(helper, helper.call(channels.open_program, arguments))


def open_socket(client: docker.DockerClient, container_id: str, pid: int, path: str) -> Channel | None:
    """Connects to a Unix socket in a container. Returns None if that fails."""
    number = ask_host(client, channels.open_socket, container_id, pid, path)
    return Channel(host_helper(client), number) if number else None
