"""Starts the prober's process and talks to it: a child process for root, else a container of the tools image."""

from __future__ import annotations

import json
import os
import socket
import struct
import subprocess
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import IO, Any, Protocol

import docker
from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.errors import RigError
from sim.support.pipes import close_pipes

PROGRAM = ("-S", "-m", "sim.services.prober")
_SOURCES = Path(__file__).parents[3]
_STOP_TIMEOUT_S = 5.0
_ANSWER_TIMEOUT_S = 120.0
_FRAME = struct.Struct(">BxxxI")
_STDOUT = 1
_HOST_OPTIONS: Mapping[str, Any] = {
    "pid_mode": "host",
    "network_mode": "host",
    "cap_drop": ["ALL"],
    # Needed to enter a namespace, to find it under /proc, and to add the pods' link-layer addresses in it.
    "cap_add": ["SYS_ADMIN", "SYS_PTRACE", "NET_ADMIN"],
    "security_opt": ["apparmor=unconfined", "seccomp=unconfined"],
}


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


class ChildProcessConnection:
    """The prober as a child process. Needs root to enter the pods' namespaces."""

    def __init__(self) -> None:
        environment = {"PATH": os.environ.get("PATH", ""), "PYTHONPATH": str(_SOURCES), "PYTHONDONTWRITEBYTECODE": "1"}
        self._process = subprocess.Popen(
            [sys.executable, *PROGRAM],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,  # it replies with its errors; Ctrl-C would print its traceback
            env=environment,
            cwd="/",
        )

    @property
    def pid(self) -> int:
        return self._process.pid

    def send(self, line: bytes) -> None:
        _write(self._process.stdin, line)

    def receive(self) -> bytes:
        assert self._process.stdout is not None  # noqa: S101 - asked for as a pipe
        return self._process.stdout.readline()

    def close(self) -> None:
        close_pipes(self._process)
        try:
            self._process.wait(_STOP_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()


def _write(pipe: IO[bytes] | None, line: bytes) -> None:
    assert pipe is not None  # noqa: S101 - asked for as a pipe
    pipe.write(line)
    pipe.flush()


class ContainerConnection:
    """The prober in a container of the tools image that sees the host's processes.

    The container is removed on close, or by the sweep. ``program``: Python's arguments, for another such program,
    and ``host_options`` the engine's, for one that needs others.
    """

    def __init__(
        self,
        client: docker.DockerClient,
        image: str,
        stack_labels: Mapping[str, str],
        program: Sequence[str] = PROGRAM,
        host_options: Mapping[str, Any] = _HOST_OPTIONS,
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
        self._attached.close()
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
