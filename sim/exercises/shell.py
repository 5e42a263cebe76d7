"""Runs the lines of an incident's file, as its author would type them."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Mapping
from contextlib import suppress

from sim.errors import RigError
from sim.stacks.saved.exercise import BY_SIM_VARIABLE
from sim.support.pipes import child_environment
from sim.support.settings.project import STACK_VARIABLE

_TIMEOUT_S = 300.0
_PROGRAMS = """\
python() { "$SIM_PYTHON" -P "$@"; }
sim() { python -m sim "$@"; }
kubectl() { sim cluster kubectl --stack "$SIM_STACK" -- "$@"; }"""
"""Those of this process, whatever the PATH has. No line reaches the cluster of the user's own kubeconfig."""


def run_line(line: str, stack_id: str, variables: Mapping[str, str]) -> str:
    """Returns its standard output. Raises RigError unless it succeeds."""
    own = {STACK_VARIABLE: stack_id, "SIM_PYTHON": sys.executable, BY_SIM_VARIABLE: "1"}
    with subprocess.Popen(
        ["/bin/sh", "-c", f"{_PROGRAMS}\n{line}"],
        env=child_environment() | own | dict(variables),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        errors="replace",
        start_new_session=True,
    ) as shell:
        try:
            output, errors = shell.communicate(timeout=_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            raise RigError(f"This line of the incident has not ended in {_TIMEOUT_S:g} s: {line}") from None
        finally:
            with suppress(ProcessLookupError):  # nothing of it may reach the stack once that has its data back
                os.killpg(shell.pid, signal.SIGKILL)
    if shell.returncode:
        what = f"This line of the incident exited with {shell.returncode}: {line}"
        raise RigError(what, evidence=(errors or output)[-500:])
    return output
