"""The API gateway: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.gateway.variables import variables
from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.service.plan import COMPONENT, plan_gateway

GATEWAY = Kind(
    name="gateway",
    package=__package__,
    plan=plan_gateway,
    image=COMPONENT,
    memory_bytes=40 * MIB,
    variables=variables,
    web_page=("http", "/docs"),
    logs_requests=True,
    on_kubernetes="overlay",
)
