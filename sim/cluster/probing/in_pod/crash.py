"""Kills the container whose processes it shares. It says whose they are, and waits for a line before it does."""

from __future__ import annotations

import json
import os
import resource
import signal
import sys
import time
from contextlib import suppress
from pathlib import Path

_PATIENCE_S = 60


def main() -> None:
    status = dict(line.split(":", 1) for line in Path("/proc/1/status").read_text().splitlines())
    owner = [int(status[field].split()[0]) for field in ("Uid", "Gid")]
    shares = os.getpid() != 1
    sys.stdout.write(json.dumps({"owner": owner, "shares": shares}) + "\n")
    sys.stdout.flush()
    if shares and sys.stdin.readline():
        # Process 1 ignores a SIGKILL from its own namespace, but not the kernel's for having used up its CPU time.
        resource.prlimit(1, resource.RLIMIT_CPU, (0, 0))
        with suppress(ProcessLookupError):
            os.kill(-1, signal.SIGKILL)
        time.sleep(_PATIENCE_S)  # this process ends with the other's namespace
