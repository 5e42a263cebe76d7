"""Runs commands in containers, with a deadline: probes, hooks and the preparation of volumes."""

from __future__ import annotations

import re
import secrets
import shlex
import socket
import struct
import time
from collections.abc import Sequence
from contextlib import closing

from sim.backends.kubernetes.node.engine import Engine, engine_call
from sim.errors import RigError

_HEADER = struct.Struct(">4xL")
_KEPT_BYTES = 2000
_SHELL_START_S = 60.0

Result = tuple[int, str]
"""The exit code, and the end of the output."""


class _Stream:
    """A command's input and its interleaved output."""

    def __init__(self, engine: Engine, container: str, argv: Sequence[str], *, user: str = "", stdin: bool = False):  # noqa: ANN204
        with engine_call("start a command"):
            self.id = engine.api.exec_create(container, list(argv), stdin=stdin, user=user)["Id"]
            self._response = engine.api.exec_start(self.id, socket=True)
        self.socket: socket.socket = getattr(self._response, "_sock", self._response)

    def read(self, deadline_s: float) -> bytes:
        """The next piece of output, empty at its end. Raises TimeoutError."""
        header = self._exactly(_HEADER.size, deadline_s)
        return self._exactly(_HEADER.unpack(header)[0], deadline_s) if len(header) == _HEADER.size else b""

    def close(self) -> None:
        self._response.close()
        self.socket.close()

    def _exactly(self, size: int, deadline_s: float) -> bytes:
        data = b""
        while len(data) < size:
            self.socket.settimeout(max(deadline_s - time.monotonic(), 0.001))
            try:
                piece = self.socket.recv(size - len(data))
            except ConnectionError:
                break
            if not piece:
                break
            data += piece
        return data


def run_command(engine: Engine, container: str, argv: Sequence[str], timeout_s: float, user: str = "") -> Result:
    """Raises TimeoutError, and RigError when the engine fails. The engine cannot end a command that is late."""
    with closing(_Stream(engine, container, argv, user=user)) as stream:
        deadline_s, output = time.monotonic() + timeout_s, b""
        while piece := stream.read(deadline_s):
            output = (output + piece)[-_KEPT_BYTES:]
    with engine_call("return a command's exit code"):
        code = engine.api.exec_inspect(stream.id)["ExitCode"]
    if code is None:
        raise RigError("The engine has no exit code for a command.")
    return code, output.decode(errors="replace").strip()


class ProbeShell:
    """Runs a probe's command again and again from one shell that stays in the container.

    A command through the engine costs far more CPU than most probes themselves. In an image without a shell, each
    goes through the engine. For one thread.
    """

    def __init__(self, engine: Engine, container: str) -> None:
        self._engine = engine
        self._container = container
        self._marker = secrets.token_hex(8)
        self._shell: _Stream | None = None
        self._has_shell = True

    def run(self, argv: Sequence[str], timeout_s: float) -> Result:
        """Raises as :func:`run_command` does."""
        if self._shell is None and self._has_shell:
            self._shell = _Stream(self._engine, self._container, ["sh"], stdin=True)
            self._has_shell = self._ask(self._shell, ":", _SHELL_START_S) is not None
        result = self._ask(self._shell, f"exec {shlex.join(argv)}", timeout_s) if self._shell else None
        return result or run_command(self._engine, self._container, argv, timeout_s)

    def close(self) -> None:
        if self._shell is not None:
            self._shell.close()
            self._shell = None

    def _ask(self, shell: _Stream, line: str, timeout_s: float) -> Result | None:
        """None when the shell has ended."""
        deadline_s, output = time.monotonic() + timeout_s, b""
        try:
            shell.socket.sendall(f'({line}) </dev/null 2>&1; echo "{self._marker} $?"\n'.encode())
            while piece := shell.read(deadline_s):
                output = (output + piece)[-_KEPT_BYTES:]
                if end := re.search(rf"{self._marker} (\d+)\n".encode(), output):
                    return int(end[1]), output[: end.start()].decode(errors="replace").strip()
        except TimeoutError:
            self.close()
            raise
        except ConnectionError:
            pass
        self.close()
        return None
