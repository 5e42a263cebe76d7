"""Runs a command in a server's container with this terminal attached: input, output and window size."""

from __future__ import annotations

import os
import select
import shutil
import signal
import socket
import sys
import termios
import tty
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from docker.errors import DockerException
from docker.utils.socket import STDERR, next_frame_header, read

from sim.engine.container.attached import close_attached
from sim.errors import Unreachable

if TYPE_CHECKING:
    import docker

_CHUNK_BYTES = 32_768


def attach_terminal(
    client: docker.DockerClient, container: str, argv: Sequence[str], environment: Mapping[str, str]
) -> int:
    """Run ``argv`` until it exits and return its exit code. Without a terminal, the pipes are connected unchanged."""
    interactive = sys.stdin.isatty() and sys.stdout.isatty()
    try:
        command = client.api.exec_create(
            container, list(argv), stdin=True, tty=interactive, environment=dict(environment)
        )["Id"]
        stream = client.api.exec_start(command, tty=interactive, socket=True)
    except (DockerException, OSError) as error:
        raise Unreachable(
            f"{container} cannot run a command now.", evidence=str(error)[:300], next_step="sim status"
        ) from error
    connection: socket.socket = getattr(stream, "_sock", stream)
    with (
        _raw_terminal() if interactive else _unchanged(),
        _forward_window_size(client, command, interactive=interactive),
    ):
        try:
            _pump(stream, connection, interactive=interactive)
        finally:
            close_attached(stream)
    return int(client.api.exec_inspect(command)["ExitCode"] or 0)


def _pump(stream: Any, connection: socket.socket, *, interactive: bool) -> None:
    """Copy data in both directions until the command closes its output."""
    keyboard = sys.stdin.fileno()
    sources: list[Any] = [connection, keyboard]
    while True:
        ready, _, _ = select.select(sources, [], [])
        if keyboard in ready:
            typed = os.read(keyboard, _CHUNK_BYTES)
            if typed:
                connection.sendall(typed)
            else:
                sources.remove(keyboard)
                connection.shutdown(socket.SHUT_WR)
        if connection in ready and not _copy_output(stream, interactive=interactive):
            return


def _copy_output(stream: Any, *, interactive: bool) -> bool:
    """Copy available output to this process's standard output or error. False at the end."""
    if interactive:
        written = read(stream, _CHUNK_BYTES)
        os.write(sys.stdout.fileno(), written)
        return bool(written)
    kind, left = next_frame_header(stream)
    if left < 0:
        return False
    target = sys.stderr.fileno() if kind == STDERR else sys.stdout.fileno()
    while left > 0:
        written = read(stream, min(left, _CHUNK_BYTES))
        if not written:
            return False
        os.write(target, written)
        left -= len(written)
    return True


@contextmanager
def _raw_terminal() -> Iterator[None]:
    """Send every key to the command, including Ctrl-C; restore the terminal's settings afterwards."""
    keyboard = sys.stdin.fileno()
    before = termios.tcgetattr(keyboard)
    try:
        tty.setraw(keyboard, termios.TCSADRAIN)  # keeps input that was typed ahead
        yield
    finally:
        termios.tcsetattr(keyboard, termios.TCSADRAIN, before)


@contextmanager
def _unchanged() -> Iterator[None]:
    yield


@contextmanager
def _forward_window_size(client: docker.DockerClient, command: str, *, interactive: bool) -> Iterator[None]:
    """Pass the terminal's size to the command, now and whenever it changes."""

    def resize(*_: object) -> None:
        size = shutil.get_terminal_size()
        client.api.exec_resize(command, height=size.lines, width=size.columns)

    if not interactive:
        yield
        return
    resize()
    before = signal.signal(signal.SIGWINCH, resize)
    try:
        yield
    finally:
        signal.signal(signal.SIGWINCH, before)
