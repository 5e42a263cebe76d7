"""Starts the prober's process and talks to it. Other programs that answer lines of JSON are spoken to alike."""

from __future__ import annotations

import json
import socket
import struct
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Protocol

import docker
from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.engine.container.attached import close_attached
from sim.engine.host_channels import Channel
from sim.errors import RigError

PROGRAM = ("-S", "-m", "sim.services.prober")
_ANSWER_TIMEOUT_S = 120.0
_FRAME = struct.Struct(">BxxxI")
_STDOUT = 1


class ProberConnection(Protocol):
    """The connection to a prober."""

    def send(self, line: bytes) -> None: ...
    def receive(self) -> bytes:
        """One line; empty when the prober has closed the connection."""
        ...

    def close(self) -> None: ...


class Prober:
    """Sends requests to one prober. Raises RigError when the prober has died or its answer is invalid."""

    def __init__(self, line: ProberConnection) -> None:
        self._line = line

    def ask(self, operation: str, **request: Any) -> Mapping[str, Any]:
        try:
            self._line.send(json.dumps({"op": operation, **request}, separators=(",", ":")).encode() + b"\n")
            answer = self._line.receive()
            reply: dict[str, Any] = json.loads(answer)
        except (OSError, ValueError) as error:
            raise RigError("The prober has died.", evidence=str(error)[:200], next_step="run it again") from error
        if "error" in reply:
            raise RigError("The prober rejected a request.", evidence=str(reply["error"])[:300])
        return reply

    def close(self) -> None:
        with suppress(OSError):
            self._line.close()


class HostConnection:
    """A program on the engine's host."""

    def __init__(self, channel: Channel) -> None:
        self._channel = channel

    def send(self, line: bytes) -> None:
        self._channel.sendall(line)

    def receive(self) -> bytes:
        return self._channel.readline()

    def close(self) -> None:
        self._channel.close()


class ContainerConnection:
    """A program in a container of its own, which is removed on close, or by the sweep.

    ``program`` are Python's arguments, and ``host_options`` the engine's.
    """

    def __init__(
        self,
        client: docker.DockerClient,
        image: str,
        stack_labels: Mapping[str, str],
        program: Sequence[str],
        host_options: Mapping[str, Any],
    ) -> None:
        self._api = client.api
        options = self._api.create_host_config(**host_options)
        command = ["python3", *program]
        try:
            self._id = self._api.create_container(
                image, command, user="root", stdin_open=True, host_config=options, labels=dict(stack_labels)
            )["Id"]
            attached = self._api.attach_socket(self._id, params={"stdin": 1, "stdout": 1, "stream": 1})
            self._socket: socket.socket = getattr(attached, "_sock", attached)
            self._attached = attached  # the socket is closed when this object is garbage-collected
            self._api.start(self._id)
        except (DockerException, RequestException) as error:
            raise RigError("No prober could be started.", evidence=str(error)[:300], next_step="sim doctor") from error
        self._socket.settimeout(_ANSWER_TIMEOUT_S)
        self._heard = b""

    @property
    def container(self) -> str:
        return str(self._id)

    def send(self, line: bytes) -> None:
        self._socket.sendall(line)

    def receive(self) -> bytes:
        """Return one line of the prober's standard output.

        The engine frames both streams: type, three zero bytes, length, content.
        """
        while b"\n" not in self._heard:
            kind, size = _FRAME.unpack(self._exactly(_FRAME.size))
            said = self._exactly(size)
            if kind == _STDOUT:
                self._heard += said
        line, _, self._heard = self._heard.partition(b"\n")
        return line

    def _exactly(self, size: int) -> bytes:
        parts = []
        while size:
            part = self._socket.recv(min(size, 1 << 16))
            if not part:
                raise OSError("the container ended")
            parts.append(part)
            size -= len(part)
        return b"".join(parts)

    def close(self) -> None:
        close_attached(self._attached)
        with suppress(DockerException, RequestException):  # the sweep by label removes what is left
            self._api.remove_container(self._id, force=True)


def start(line: ProberConnection, pods: Mapping[str, int]) -> Prober:
    """Start a prober that holds the namespaces of ``pods`` open. Raises RigError naming one that it could not enter."""
    prober = Prober(line)
    try:
        missing = prober.ask("hold", pods=dict(pods))["missing"]
    except BaseException:
        prober.close()
        raise
    for pod, reason in missing.items():
        prober.close()
        raise RigError(f"The network of {pod} cannot be entered by the prober.", evidence=str(reason))
    return prober
