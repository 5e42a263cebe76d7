"""Finds a container's process, and runs programs in its network namespace."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Sequence
from pathlib import Path

_DEADLINE_S = 60


def folder_of(container_id: str, pid: int) -> Path | None:
    """Returns the process's folder in ``/proc``; None once its number is no longer that container's."""
    folder = Path(f"/proc/{pid}")
    try:
        return folder if container_id and container_id in (folder / "cgroup").read_text() else None
    except OSError:
        return None


def run_in_network(container_id: str, pid: int, argv: Sequence[str], stdin: str) -> tuple[int, str] | None:
    """Returns the exit code and the output; None if the container has ended."""
    if (folder := folder_of(container_id, pid)) is None:
        return None
    mounts = [] if shutil.which(argv[0]) else [f"--mount={os.environ['ENGINE_MOUNTS']}"]
    done = subprocess.run(
        ["nsenter", f"--net={folder}/ns/net", *mounts, *argv],
        input=stdin,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
        timeout=_DEADLINE_S,
        check=False,
    )
    return done.returncode, done.stdout
