"""Connections that stay open between calls, by number. Their bytes travel as Latin-1 text."""

from __future__ import annotations

import itertools
import socket
import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress

from sim.engine.on_host.processes import folder_of

_STOP_TIMEOUT_S = 5.0
_numbers = itertools.count(1)
_sockets: dict[int, socket.socket] = {}
_programs: dict[int, subprocess.Popen[bytes]] = {}


def open_socket(container_id: str, pid: int, path: str) -> int | None:
    """Connects to a Unix socket in a container. Returns None if nothing listens there."""
    if (folder := folder_of(container_id, pid)) is None:
        return None
    connection = socket.socket(socket.AF_UNIX)
    if connection.connect_ex(f"{folder}/root{path}"):
        connection.close()
        return None
    number = next(_numbers)
    _sockets[number] = connection
    return number


def open_program(arguments: Sequence[str]) -> int:
    """Starts Python with these arguments, and connects to its input and output."""
    number = next(_numbers)
    _sockets[number], far = socket.socketpair()
    with far:
        _programs[number] = subprocess.Popen([sys.executable, *arguments], stdin=far.fileno(), stdout=far.fileno())
    return number


def send(number: int, text: str) -> None:
    _sockets[number].sendall(text.encode("latin-1"))


def receive(number: int, max_bytes: int, timeout_s: float) -> str:
    _sockets[number].settimeout(timeout_s)
    return _sockets[number].recv(max_bytes).decode("latin-1")


def close(number: int) -> None:
    """Waits until a program has cleaned up."""
    with suppress(KeyError, OSError), _sockets.pop(number) as connection:
        connection.shutdown(socket.SHUT_RDWR)
    if program := _programs.pop(number, None):
        with suppress(subprocess.TimeoutExpired):
            program.wait(_STOP_TIMEOUT_S)
        program.kill()
        program.wait()


def close_all() -> None:
    for number in list(_sockets):
        close(number)
