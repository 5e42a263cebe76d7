"""Alertmanager: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind

ALERTMANAGER = Kind(
    name="alertmanager",
    package=__package__,
    has_documented_settings=True,
    image="alertmanager",
    memory_bytes=32 * MIB,
    readiness=HttpReadiness("http", "/-/ready"),
    console=("alertmanager", "http"),
    workload="StatefulSet",
    on_kubernetes="overlay",
)
