"""Labels the helper containers of image builds, and removes those of interrupted builds."""

from __future__ import annotations

import os
import socket

import docker
from docker.errors import APIError, NotFound

from sim.engine.images.store import LABEL_TASK

_LABEL_OWNER = f"{LABEL_TASK}.owner"


def task_labels(task: str) -> dict[str, str]:
    """The labels of a helper container that this process will remove itself."""
    return {LABEL_TASK: task, _LABEL_OWNER: f"{socket.gethostname()}:{os.getpid()}"}


def remove_finished_tasks(client: docker.DockerClient) -> int:
    """Remove those that no longer run and whose process has ended; returns how many.

    A process that lives may be about to start its container, or be copying files out of it.
    """
    finished = {"label": LABEL_TASK, "status": ["created", "exited", "dead"]}
    removed = 0
    for container in client.api.containers(all=True, filters=finished):
        if _lives(container["Labels"].get(_LABEL_OWNER, "")):
            continue
        try:
            client.api.remove_container(container["Id"], v=True, force=True)
        except (NotFound, APIError):
            # Another sim process has already removed it.
            continue
        removed += 1
    return removed


def _lives(owner: str) -> bool:
    """Whether that is a process on this machine."""
    host, _, pid = owner.rpartition(":")
    if host != socket.gethostname() or not pid.isdecimal():
        return False
    try:
        os.kill(int(pid), 0)
    except ProcessLookupError:
        return False
    except PermissionError:
        pass  # another user's
    return True
