"""Ports on loopback for servers that bind them only seconds after they were chosen."""

from __future__ import annotations

import itertools
import secrets
import socket

# Below the range from which the kernel and the engine hand out ports, so neither takes one in the meantime. Each test
# process begins somewhere else, and never offers a port twice.
_CANDIDATES = itertools.count(10_000 + secrets.randbelow(20_000))


def free_port() -> int:
    while True:
        port = next(_CANDIDATES)
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        return port
