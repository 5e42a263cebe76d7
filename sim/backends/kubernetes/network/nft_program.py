"""Loads nftables rules into the network namespaces of containers.

Root calls it directly. For other users it runs in a container without sim's packages, and reads one batch per line as
JSON: standard library only.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

GONE = "gone"
"""The answer for a container that has ended."""
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

Write = tuple[str, int, str]
"""A container's id, its process id, and the input for ``nft -f -``."""

_PARALLEL = 8  # nft mostly waits for the kernel
_DEADLINE_S = 60


def write_all(batch: Sequence[Write]) -> list[str]:
    """For each write: nothing if it succeeded, ``GONE``, or the error."""
    with ThreadPoolExecutor(_PARALLEL, thread_name_prefix="nft") as pool:
        return list(pool.map(lambda write: _write(*write), batch))


def _write(container: str, pid: int, text: str) -> str:
    try:
        with Path(f"/proc/{pid}/ns/net").open("rb") as namespace:
            # Checked once the namespace is held: a process id can have passed to another process of the machine.
            if container not in Path(f"/proc/{pid}/cgroup").read_text():
                return GONE
            if os.path.samestat(os.fstat(namespace.fileno()), Path("/proc/self/ns/net").stat()):
                return "this is the machine's own network, whose rules are never changed"
            return _load(namespace.fileno(), text)
    except (FileNotFoundError, ProcessLookupError):
        return GONE
    except OSError as error:
        return str(error)


def _load(namespace: int, text: str) -> str:
    try:
        done = subprocess.run(
            ["nsenter", f"--net=/proc/self/fd/{namespace}", "nft", "-f", "-"],
            input=text,
            capture_output=True,
            text=True,
            errors="replace",
            env={"PATH": PATH},
            pass_fds=[namespace],
            timeout=_DEADLINE_S,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        return str(error)
    return "" if done.returncode == 0 else done.stderr[:400] or f"nft ended with code {done.returncode}"


if __name__ == "__main__":
    for _line in sys.stdin:
        sys.stdout.write(json.dumps(write_all(json.loads(_line))) + "\n")
        sys.stdout.flush()
