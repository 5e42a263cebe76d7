"""Runs local programs that help to build an image."""

from __future__ import annotations

import subprocess
from collections.abc import Mapping, Sequence

from sim.backends.images.resolution import ImageUnavailableError

_TAIL = 600
_RUNNING: set[subprocess.Popen[str]] = set()


def run_tool(
    command: Sequence[str], deadline_s: int, failure: str, environment: Mapping[str, str] | None = None
) -> str:
    """The program's output. Raises ImageUnavailableError: ``failure``, and the end of that output."""
    try:
        process = subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, errors="replace", env=environment
        )
    except OSError as error:
        raise ImageUnavailableError(f"{failure}: {error}") from error
    with process:
        _RUNNING.add(process)
        try:
            output, errors = process.communicate(timeout=deadline_s)
        except subprocess.TimeoutExpired as error:
            raise ImageUnavailableError(f"{failure} within {deadline_s} s") from error
        finally:
            _RUNNING.discard(process)
            process.kill()
    if process.returncode:
        raise ImageUnavailableError(failure, (errors or output)[-_TAIL:])
    return output


def stop_tools() -> None:
    """Ends those that other threads wait for. Ctrl-C reaches them by itself; a SIGTERM to sim does not."""
    for process in tuple(_RUNNING):
        process.terminate()
