"""Runs local programs that help to build an image."""

from __future__ import annotations

import subprocess
from collections.abc import Mapping, Sequence

from sim.backends.images.resolution import ImageUnavailableError

_TAIL = 600


def run_tool(
    command: Sequence[str], deadline_s: int, failure: str, environment: Mapping[str, str] | None = None
) -> str:
    """The program's output. Raises ImageUnavailableError: ``failure``, and the end of that output."""
    try:
        done = subprocess.run(
            command, capture_output=True, text=True, errors="replace", timeout=deadline_s, check=False, env=environment
        )
    except subprocess.TimeoutExpired as error:
        raise ImageUnavailableError(f"{failure} within {deadline_s} s") from error
    except OSError as error:
        raise ImageUnavailableError(f"{failure}: {error}") from error
    if done.returncode:
        raise ImageUnavailableError(failure, (done.stderr or done.stdout)[-_TAIL:])
    return done.stdout
