"""Runs a command in a container as part of a pipeline: input goes in while output comes out, of any length."""

from __future__ import annotations

import socket
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from threading import Thread
from typing import TYPE_CHECKING, Any

from docker.errors import DockerException
from docker.utils.socket import STDERR, frames_iter

from sim.engine.container.attached import close_attached
from sim.errors import RigError, Unreachable

if TYPE_CHECKING:
    import docker

_KEPT_ERROR_BYTES = 2000


def stream_command(
    client: docker.DockerClient,
    container: str,
    argv: Sequence[str],
    environment: Mapping[str, str],
    stdin: Iterable[bytes] = (),
) -> Iterator[bytes]:
    """The command's standard output, in chunks; ``stdin`` is read in another thread.

    Raises RigError with the end of standard error when the command fails, and whatever ``stdin`` raised. When the
    caller stops early, the command's input and output are closed.
    """
    try:
        command = client.api.exec_create(container, list(argv), stdin=True, environment=dict(environment))["Id"]
        stream = client.api.exec_start(command, socket=True)
    except (DockerException, OSError) as error:
        raise Unreachable(
            f"{container} cannot run a command now.", evidence=str(error)[:300], next_step="sim status"
        ) from error
    connection: socket.socket = getattr(stream, "_sock", stream)
    connection.settimeout(None)  # a long SQL statement reads no input until it has finished
    failures: list[BaseException] = []
    feeder = Thread(target=_feed, args=(connection, stdin, failures), name=f"input of {argv[0]}", daemon=True)
    feeder.start()
    said = b""
    try:
        for kind, chunk in frames_iter(stream, tty=False):
            if kind == STDERR:
                said = (said + chunk)[-_KEPT_ERROR_BYTES:]
            else:
                yield chunk
    finally:
        _shut_down(connection)
        feeder.join()
        close_attached(stream)
    if failures:
        raise failures[0]
    code = _exit_code(client, command)
    if code != 0:
        raise RigError(
            f"{argv[0]} failed in {container} (exit code {code}).", evidence=said.decode(errors="replace").strip()
        )


def _feed(connection: socket.socket, stdin: Iterable[bytes], failures: list[BaseException]) -> None:
    try:
        for chunk in stdin:
            connection.sendall(chunk)
        connection.shutdown(socket.SHUT_WR)
    except OSError:
        # The command ended before it read everything; its exit code tells why.
        return
    except BaseException as error:  # noqa: BLE001 - raised again in the thread that reads the output
        failures.append(error)
        _shut_down(connection)


def _shut_down(connection: socket.socket) -> None:
    with suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


def _exit_code(client: docker.DockerClient, command: str) -> Any:
    try:
        return client.api.exec_inspect(command)["ExitCode"]
    except (DockerException, OSError) as error:
        raise RigError("The engine returned no exit code for a command.", evidence=str(error)[:300]) from error
