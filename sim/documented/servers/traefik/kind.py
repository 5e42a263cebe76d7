"""Traefik: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind
from sim.documented.servers.traefik.variables import variables
from sim.servers.traefik.entry_points import PING_PATH

TRAEFIK = Kind(
    name="traefik",
    package=__package__,
    image="traefik",
    memory_bytes=40 * MIB,
    readiness=HttpReadiness("metrics", PING_PATH),
    variables=variables,
    logs_requests=True,
    on_kubernetes="overlay",
)
