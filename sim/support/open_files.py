"""How many files and sockets a process may have open.

Left to the host, the limit is 1024 in a login shell and with Docker 29, and about 10⁹ with Debian 13's Docker. The
first is too low under load. Programs that size a table by the second run out of memory.
"""

from __future__ import annotations

import resource
from contextlib import suppress

OPEN_FILES = 16_384
"""For a server, and for sim as their client. Redis wants the most: 10 032."""
NODE_OPEN_FILES = 1_048_576
"""For a Kubernetes node, whose pods inherit it: what most clusters give theirs."""


def own_hard_limit() -> int:
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    return NODE_OPEN_FILES if hard == resource.RLIM_INFINITY else hard


def raise_own_limit() -> None:
    """To ``OPEN_FILES``, as far as the hard limit allows; never lowers it."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if 0 <= soft < OPEN_FILES:
        with suppress(OSError, ValueError):  # macOS has a ceiling below its hard limit
            resource.setrlimit(resource.RLIMIT_NOFILE, (min(OPEN_FILES, own_hard_limit()), hard))
