"""Prometheus: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind
from sim.documented.servers.prometheus.plan import plan_prometheuses

PROMETHEUS = Kind(
    name="prometheus",
    package=__package__,
    plan=plan_prometheuses,
    has_documented_settings=True,
    image="prometheus",
    memory_bytes=80 * MIB,
    readiness=HttpReadiness("http", "/-/ready"),
    console=("prometheus", "http"),
    workload="StatefulSet",
    on_kubernetes="overlay",
)
