"""Runs local programs that help to build an image."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Callable, Mapping, Sequence

from sim.engine.images.resolution import ImageUnavailableError

_TAIL = 600
_PROGRESS_INTERVAL_S = 15.0
_RUNNING: set[subprocess.Popen[str]] = set()


def run_tool(
    command: Sequence[str],
    deadline_s: int,
    failure: str,
    environment: Mapping[str, str] | None = None,
    *,
    on_progress: Callable[[str], None] = lambda _errors: None,
    tail: int = _TAIL,
) -> str:
    """The program's output. Raises ImageUnavailableError: ``failure``, and the last ``tail`` characters of it.

    ``on_progress`` gets its standard error so far, now and then.
    """
    try:
        process = subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, errors="replace", env=environment
        )
    except OSError as error:
        raise ImageUnavailableError(f"{failure}: {error}") from error
    with process:
        _RUNNING.add(process)
        try:
            output, errors = _communicate(process, deadline_s, on_progress)
        except subprocess.TimeoutExpired as error:
            raise ImageUnavailableError(f"{failure} within {deadline_s} s") from error
        finally:
            _RUNNING.discard(process)
            process.kill()
    if process.returncode:
        raise ImageUnavailableError(failure, (errors or output)[-tail:])
    return output


def _communicate(
    process: subprocess.Popen[str], deadline_s: int, on_progress: Callable[[str], None]
) -> tuple[str, str]:
    ends_s = time.monotonic() + deadline_s
    while True:
        try:
            return process.communicate(timeout=min(_PROGRESS_INTERVAL_S, ends_s - time.monotonic()))
        except subprocess.TimeoutExpired as waited:
            if time.monotonic() >= ends_s:
                raise
            on_progress((waited.stderr or b"").decode(errors="replace"))


def stop_tools() -> None:
    """Ends those that other threads wait for. Ctrl-C reaches them by itself; a SIGTERM to sim does not."""
    for process in tuple(_RUNNING):
        process.terminate()
