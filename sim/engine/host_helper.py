"""Calls the functions of :mod:`.on_host` on the engine's host, which may be a VM.

Each process of sim starts one container for that when it first needs it. The container listens on no port, and ends
with its input: also after ``kill -9``.
"""

from __future__ import annotations

import itertools
import json
import os
import socket
import threading
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from contextlib import suppress
from pathlib import Path
from typing import Any, TypeVar, TypeVarTuple, cast

import docker
from docker.errors import DockerException
from docker.utils.socket import STDOUT, SocketError, frames_iter

from sim.engine.connection import address_of, engine_message
from sim.engine.container.attached import close_attached
from sim.engine.container.copying import copy_into
from sim.engine.images.leftovers import task_labels
from sim.engine.images.store import LABEL_TASK
from sim.errors import RigError

_TASK = "host-helper"
_IMAGE = "sim/network-tools"
_PACKAGE = Path(__file__).parents[1]
_SOURCES = (
    "engine/on_host/*.py",
    "services/prober/*.py",
    "services/alert_sink/memory.py",
    "faults/packet_delay.py",
    "faults/tap/*.py",
)
"""They are copied in, so that the image of any release serves."""
_IPTABLES = b'#!/bin/sh\nexec nsenter --mount="$ENGINE_MOUNTS" iptables "$@"\n'
"""The engine's own, which is of the variant that its kernel has."""
_ANSWER_TIMEOUT_S = 150.0
_HOST_OPTIONS = {
    "network_mode": "host",
    "userns_mode": "host",
    "cap_drop": ["ALL"],
    "log_config": {"type": "none"},  # its answers may have secrets
    "auto_remove": True,
}
_PRIVILEGES = {
    "pid_mode": "host",
    "cgroupns": "host",
    # To find a container's namespaces and files, to enter them, and to filter packets there.
    "cap_add": ["SYS_PTRACE", "DAC_OVERRIDE", "SYS_ADMIN", "SYS_CHROOT", "NET_ADMIN", "NET_RAW", "NET_BIND_SERVICE"],
    "security_opt": ["apparmor=unconfined", "seccomp=unconfined", "label=disable"],
}

_Arguments = TypeVarTuple("_Arguments")
_Result = TypeVar("_Result")


class HostHelper:
    """Safe to share between threads."""

    def __init__(self, stream: Any) -> None:
        self._stream = stream
        self._socket: socket.socket = getattr(stream, "_sock", stream)
        self._numbers = itertools.count()
        self._pending: dict[int, Future[tuple[Any, str]]] = {}
        self._sending = threading.Lock()
        self.has_ended = False

    def call(self, function: Callable[[*_Arguments], _Result], *arguments: *_Arguments) -> _Result:
        """A tuple comes back as a list. Raises RigError."""
        number = next(self._numbers)
        answer = self._pending[number] = Future()
        request = json.dumps([number, function.__module__, function.__name__, arguments])
        try:
            with self._sending:
                self._socket.sendall(f"\n{request}\n".encode())
            result, failure = answer.result(_ANSWER_TIMEOUT_S)
        except OSError as error:
            result, failure = None, str(error) or f"no answer in {_ANSWER_TIMEOUT_S:.0f} s"
        if failure:
            evidence = f"{function.__name__}: {failure}"[:400]
            raise RigError("sim's helper on the engine's host has failed.", evidence=evidence, next_step="sim doctor")
        return cast("_Result", result)

    def follow_answers(self) -> None:
        """Hands each answer to its caller, until the container ends."""
        unread, errors = b"", b""
        with suppress(OSError, ValueError, SocketError):
            for kind, chunk in frames_iter(self._stream, tty=False):
                if kind != STDOUT:
                    errors = (errors + chunk)[-300:]
                    continue
                *lines, unread = (unread + chunk).split(b"\n")
                for number, result, failure in map(json.loads, lines):
                    self._pending.pop(number).set_result((result, failure))
        self.has_ended = True
        with self._sending:
            close_attached(self._stream)
        for answer in list(self._pending.values()):
            answer.set_result((None, f"its container has ended. {errors.decode(errors='replace')}".strip()))


_helpers: dict[tuple[int, object], HostHelper] = {}
"""By process, since a forked one has no reading thread, and by engine."""
_starting: dict[int, threading.Lock] = {}


def host_helper(client: docker.DockerClient) -> HostHelper:
    """Returns this process's helper, which is started if need be. Raises RigError."""
    key = os.getpid(), address_of(client) or client
    with _starting.setdefault(os.getpid(), threading.Lock()):
        if key not in _helpers or _helpers[key].has_ended:
            try:
                _helpers[key] = _start(client)
            except (DockerException, OSError) as error:
                what = "sim's helper could not be started on the engine's host."
                raise RigError(what, evidence=engine_message(error), next_step="sim doctor") from error
        return _helpers[key]


def ask_host(
    client: docker.DockerClient, function: Callable[[*_Arguments], _Result], *arguments: *_Arguments
) -> _Result | None:
    """Calls a function whose answer sim can do without. Returns None if that fails, as before the images are built."""
    try:
        return host_helper(client).call(function, *arguments)
    except RigError:
        return None


def is_helper(labels: Mapping[str, str]) -> bool:
    return labels.get(LABEL_TASK) == _TASK


def helper_image(client: docker.DockerClient) -> str | None:
    """Returns the newest that the engine has. Raises the engine's errors."""
    return next(iter(client.api.images(_IMAGE, quiet=True)), None)


def _start(client: docker.DockerClient) -> HostHelper:
    helper = HostHelper(start_on_host(client, "sim.engine.on_host", is_privileged=True))
    threading.Thread(target=helper.follow_answers, name="host helper", daemon=True).start()
    return helper


def start_on_host(client: docker.DockerClient, module: str, *, is_privileged: bool) -> Any:
    """Runs a module of ``on_host`` until its input ends, and returns its stream. Raises the engine's errors."""
    api = client.api
    if (image := helper_image(client)) is None:
        raise RigError(f"The image {_IMAGE} is not present.", next_step="sim images ensure network-tools")
    sources = (path for pattern in _SOURCES for path in _PACKAGE.glob(pattern))
    files = {f"srv/sim/{path.relative_to(_PACKAGE)}": path.read_bytes() for path in sources}
    container = api.create_container(
        image,
        ["python3", "-S", "-m", module],
        stdin_open=True,
        environment={"PYTHONDONTWRITEBYTECODE": ""},
        labels=task_labels(_TASK),
        host_config=api.create_host_config(**_HOST_OPTIONS, **(_PRIVILEGES if is_privileged else {})),
    )["Id"]
    try:
        copy_into(client, container, "/", {**files, "usr/local/sbin/iptables": _IPTABLES}, 0o755)
        stream = api.attach_socket(container, params={"stdin": 1, "stdout": 1, "stderr": 1, "stream": 1})
        api.start(container)
    except BaseException:
        with suppress(DockerException, OSError):
            api.remove_container(container, force=True)
        raise
    return stream
