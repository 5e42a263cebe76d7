"""Whether a server listens behind a published port."""

from __future__ import annotations

import socket
from contextlib import suppress

from sim.servers.endpoint import Endpoint

NO_GREETING = "no greeting yet"
"""The reason for a server that accepts a connection and stays silent: it is starting, or only short of CPU time."""
_STAYS_OPEN_S = 1.0


def why_not_listening(endpoint: Endpoint) -> str | None:
    """A published port always accepts a connection, and closes it at once when nothing listens behind it."""
    try:
        with socket.create_connection((endpoint.host, endpoint.port), timeout=_STAYS_OPEN_S) as line:
            with suppress(TimeoutError):
                return None if line.recv(1) else "nothing listens on its port"
            return None
    except OSError as error:
        return (error.strerror or str(error)).lower()
