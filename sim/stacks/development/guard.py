"""Cleans up after ``sim dev``, also when it is killed: the kernel then closes a pipe that a shell waits on."""

from __future__ import annotations

import subprocess
from collections.abc import Sequence

from sim.support.pipes import child_environment

_WAITING = "trap '' INT TERM HUP; read -r _ && exit; "


def start_guard(script: str, *arguments: str, inherited: Sequence[int] = ()) -> subprocess.Popen[bytes]:
    """Runs the script once its ``stdin`` is closed without a line. It leads a process group of its own."""
    return subprocess.Popen(
        ["sh", "-c", _WAITING + script, "sh", *arguments],
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        env=child_environment(),
        pass_fds=inherited,
        process_group=0,
    )
