"""A program that resets those TCP connections of its network namespace which a filter of ``ss`` selects."""

from __future__ import annotations

import ctypes
import os
import re
import socket
import subprocess
import sys
from contextlib import suppress

_PIDFD_OPEN, _PIDFD_GETFD = 434, 438
"""The numbers of these system calls, on x86-64 and on Arm."""
_NO_ADDRESS = bytes(16)


def _run_ss(selection: str, *options: str) -> str:
    command = ["ss", *options, "--no-header", "--tcp", "--numeric", "state", "connected", selection]
    return subprocess.run(command, capture_output=True, text=True, errors="replace", check=False).stdout


def reset_through_owners(selection: str) -> None:
    """Borrows each socket from its process and disconnects it; see ``AF_UNSPEC`` in connect(2)."""
    libc = ctypes.CDLL(None)
    for pid, descriptor in re.findall(r",pid=(\d+),fd=(\d+)\)", _run_ss(selection, "--processes")):
        if (process := libc.syscall(_PIDFD_OPEN, int(pid), 0)) < 0:
            continue
        borrowed = libc.syscall(_PIDFD_GETFD, process, int(descriptor), 0)
        os.close(process)
        with suppress(OSError, ValueError), socket.socket(fileno=borrowed) as connection:
            if libc.connect(borrowed, _NO_ADDRESS, len(_NO_ADDRESS)):  # some kernels refuse while a thread reads
                connection.shutdown(socket.SHUT_RDWR)


def reset(selection: str) -> bool:
    """Returns whether they are gone."""
    _run_ss(selection, "--kill")
    if _run_ss(selection):  # the kernel lacks CONFIG_INET_DIAG_DESTROY, as that of WSL does
        reset_through_owners(selection)
        return not _run_ss(selection)
    return True


if __name__ == "__main__":
    reset(sys.argv[1])
