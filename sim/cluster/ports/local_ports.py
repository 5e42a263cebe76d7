"""Where a Service of type LoadBalancer or NodePort listens on this machine's loopback address."""

from __future__ import annotations

from sim.cluster.resources import Object

ANNOTATION_PREFIX = "sim.local/port-"
"""Followed by a port of the Service; the value is the port on 127.0.0.1."""
WANTED_PREFIX = "sim.local/wanted-port-"
"""Likewise, for the port that the user has asked for."""
USUAL_PREFIX = "sim.local/usual-port-"
"""Likewise, for the port that clients assume. The agent also listens there, on a loopback address of its own."""
ALIAS_PREFIX = f"{ANNOTATION_PREFIX}alias-"
"""Likewise, for that address and port. macOS has no such addresses."""
ROUTES_ANNOTATION, ROUTES_PORT = "sim.local/routes", 80
"""The value is a route table. That port of the Service then leads to a proxy which follows it, and not to pods."""


def local_port(service: Object, port: int, prefix: str = ANNOTATION_PREFIX) -> int | None:
    """The port on 127.0.0.1 that leads to the Service's TCP ``port``; None until the agent listens there."""
    written = str((service["metadata"].get("annotations") or {}).get(f"{prefix}{port}", ""))
    return int(written) if written.isdecimal() and 0 < int(written) <= 65535 else None
