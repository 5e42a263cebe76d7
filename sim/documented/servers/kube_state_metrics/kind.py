"""kube-state-metrics: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind
from sim.documented.servers.kube_state_metrics.plan import plan_kube_state_metrics

KUBE_STATE_METRICS = Kind(
    name="kube-state-metrics",
    package=__package__,
    plan=plan_kube_state_metrics,
    image="kube-state-metrics",
    memory_bytes=32 * MIB,
    readiness=HttpReadiness("metrics", "/healthz"),
    on_request=True,
)
