"""Helpers for child processes that communicate over standard input and output."""

from __future__ import annotations

import os
import subprocess
from contextlib import suppress
from pathlib import Path
from typing import Any


def child_environment() -> dict[str, str]:
    """The environment in which a child process imports this same package, even from a folder that is not installed."""
    paths = (str(Path(__file__).resolve().parents[2]), os.environ.get("PYTHONPATH"))
    return {**os.environ, "PYTHONPATH": os.pathsep.join(filter(None, paths))}


def close_pipes(process: subprocess.Popen[Any]) -> None:
    """Close both pipes, so that a child that reads from them sees the end of its input.

    Closing also flushes pending output. Ignore the write error if the child is already dead.
    """
    for stream in (process.stdin, process.stdout):
        if stream is not None:
            with suppress(OSError):
                stream.close()
