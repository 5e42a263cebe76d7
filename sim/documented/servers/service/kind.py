"""The microservices: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, Kind

COMPONENT = "service"
"""The image that all stand-ins share."""

SERVICE = Kind(
    name="service",
    package=__package__,
    image=COMPONENT,
    memory_bytes=48 * MIB,
    own_software="sim-service",
    logs_requests=True,
    on_kubernetes="overlay",
)
