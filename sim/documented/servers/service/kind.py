"""The microservices: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.service.plan import COMPONENT, plan_services

SERVICE = Kind(
    name="service",
    package=__package__,
    plan=plan_services,
    image=COMPONENT,
    memory_bytes=48 * MIB,
    own_software="sim-service",
    logs_requests=True,
    on_kubernetes="overlay",
)
