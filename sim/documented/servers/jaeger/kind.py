"""Jaeger: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.jaeger.plan import plan_jaeger
from sim.documented.servers.kind import MIB, HttpReadiness, Kind

JAEGER = Kind(
    name="jaeger",
    package=__package__,
    plan=plan_jaeger,
    image="jaeger",
    memory_bytes=40 * MIB,
    readiness=HttpReadiness("http", "/api/services"),
    console=("jaeger", "http"),
    on_kubernetes="beside",
    stores_traces=True,
)
