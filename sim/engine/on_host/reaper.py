"""Removes the stacks of a sim process that is gone together with its watchdog, as when a CI job is cancelled."""

from __future__ import annotations

import http.client
import json
import os
import socket
import time
from contextlib import closing, suppress
from typing import Any
from urllib.parse import quote

_ROUNDS = 3
"""The engine may still complete a creation whose client has died."""
_PAUSE_S = 1.0
_labels_by_stack: dict[str, list[str]] = {}


def arm(stack_id: str, labels: list[str]) -> None:
    """Whatever has all these labels is removed when the helper's input ends."""
    _labels_by_stack[stack_id] = labels


def disarm(stack_id: str) -> None:
    _labels_by_stack.pop(stack_id, None)


def reap() -> None:
    for _ in range(_ROUNDS if _labels_by_stack else 0):
        for labels in _labels_by_stack.values():
            with suppress(OSError, ValueError, http.client.HTTPException):
                _remove(f"filters={quote(json.dumps({'label': labels}))}")
        time.sleep(_PAUSE_S)


def _remove(filters: str) -> None:
    for container in _ask("GET", f"/containers/json?all=1&{filters}"):
        _ask("DELETE", f"/containers/{container['Id']}?force=1&v=1")
    for volume in _ask("GET", f"/volumes?{filters}")["Volumes"] or ():
        _ask("DELETE", f"/volumes/{volume['Name']}")
    for network in _ask("GET", f"/networks?{filters}"):
        _ask("DELETE", f"/networks/{network['Id']}")


def _ask(method: str, path: str) -> Any:
    """The helper's parent is the engine's runtime, which sees its socket."""
    with closing(http.client.HTTPConnection("localhost")) as connection:
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.connect(f"/proc/{os.getppid()}/root/run/docker.sock")
        connection.request(method, path)
        return json.loads(connection.getresponse().read() or "null")
