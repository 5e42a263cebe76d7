"""Where a Service of type LoadBalancer or NodePort listens on this machine's loopback address."""

from __future__ import annotations

from sim.backends.kubernetes.resources import Object

ANNOTATION_PREFIX = "sim.local/port-"
"""Followed by a port of the Service; the value is the port on 127.0.0.1."""


def local_port(service: Object, port: int) -> int | None:
    """The port on 127.0.0.1 that leads to the Service's TCP ``port``; None until the agent listens there."""
    written = str((service["metadata"].get("annotations") or {}).get(f"{ANNOTATION_PREFIX}{port}", ""))
    return int(written) if written.isdecimal() and 0 < int(written) <= 65535 else None
