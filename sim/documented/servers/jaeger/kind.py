"""Jaeger: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind

JAEGER = Kind(
    name="jaeger",
    package=__package__,
    image="jaeger",
    memory_bytes=40 * MIB,
    readiness=HttpReadiness("http", "/api/services"),
    console=("jaeger", "http"),
    on_kubernetes="beside",
    stores_traces=True,
)
