"""kube-state-metrics: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind

KUBE_STATE_METRICS = Kind(
    name="kube-state-metrics",
    package=__package__,
    image="kube-state-metrics",
    memory_bytes=32 * MIB,
    readiness=HttpReadiness("metrics", "/healthz"),
    on_request=True,
)
