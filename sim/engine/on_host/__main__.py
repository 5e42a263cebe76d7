"""Answers calls until its input ends: ``[number, module, function, arguments]`` with ``[number, result, error]``."""

from __future__ import annotations

import ctypes
import importlib
import json
import os
import resource
import sys
import threading
from contextlib import suppress
from typing import Any

from sim.engine.on_host import channels, reaper

_PR_SET_CHILD_SUBREAPER = 36
_OPEN_FILES = 16_384
"""For the prober. Docker 29 gives 1024."""
_WRITING = threading.Lock()


def _answer(number: int, module: str, function: str, arguments: list[Any]) -> None:
    try:
        answer = [number, getattr(importlib.import_module(module), function)(*arguments), ""]
    except Exception as error:  # noqa: BLE001 - the caller gets it
        answer = [number, None, f"{type(error).__name__}: {error}"]
    with _WRITING, suppress(OSError):
        sys.stdout.write(json.dumps(answer) + "\n")
        sys.stdout.flush()


def main() -> None:
    ctypes.CDLL(None).prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    most_files = min(resource.getrlimit(resource.RLIMIT_NOFILE)[1], _OPEN_FILES)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    os.environ["ENGINE_MOUNTS"] = f"/proc/{os.getppid()}/ns/mnt"
    os.environ["ENGINE_NETWORK"] = f"/proc/{os.getpid()}/ns/net"
    for line in sys.stdin:
        with suppress(ValueError):  # Ctrl-C has cut it short
            threading.Thread(target=_answer, args=json.loads(line), daemon=True).start()
    channels.close_all()
    reaper.reap()
    # The process that delays a pod's packets outlives ``sim fault``, and would end with this container.
    with suppress(ChildProcessError):
        while True:
            os.wait()
    os._exit(0)


if __name__ == "__main__":
    main()
