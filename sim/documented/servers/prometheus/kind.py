"""Prometheus: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind

PROMETHEUS = Kind(
    name="prometheus",
    package=__package__,
    has_documented_settings=True,
    image="prometheus",
    memory_bytes=80 * MIB,
    readiness=HttpReadiness("http", "/-/ready"),
    console=("prometheus", "http"),
    workload="StatefulSet",
    on_kubernetes="overlay",
)
