"""The API gateway: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.gateway.variables import variables
from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.service.kind import COMPONENT

GATEWAY = Kind(
    name="gateway",
    package=__package__,
    probed_like="service",
    image=COMPONENT,
    memory_bytes=40 * MIB,
    variables=variables,
    web_page=("http", "/docs"),
    logs_requests=True,
    on_kubernetes="overlay",
)
