"""The fix of each rule: one function and one row."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from sim.run.verify.fixing.change import Change, Finding
from sim.run.verify.fixing.rules import availability, lifecycle, settings, storage, wiring

FIXES: Mapping[str, Callable[[Finding], Change | None]] = {
    "data-not-persistent": storage.keep_data,
    "writes-lost": storage.keep_data,
    "rollout-stops-all": availability.surge_first,
    "single-writer-volume": availability.recreate,
    "does-not-recover": availability.release_volume,
    "drain-blocked": availability.allow_eviction,
    "budget-without-pods": availability.aim_budget,
    "affinity-without-pods": availability.aim_spreading,
    "service-interrupted": availability.keep_a_pod,
    "single-point-of-failure": availability.second_replica,
    "liveness-before-start": lifecycle.startup_probe,
    "traffic-before-ready": lifecycle.readiness_probe,
    "liveness-cascades": lifecycle.own_liveness,
    "variable-not-expanded": lifecycle.expand_in_shell,
    "requests-dropped": lifecycle.pause_before_stop,
    "sigterm-ignored": lifecycle.exec_program,
    "restart-deadlock": lifecycle.start_in_parallel,
    "job-gives-up": lifecycle.retry_job,
    "service-port-unknown": wiring.service_port,
    "service-port-dead": wiring.service_port,
    "port-undeclared": wiring.declared_port,
    "probe-port-unknown": wiring.probe_port,
    "backend-port-unknown": wiring.backend_port,
    "service-without-pods": wiring.service_selector,
    "writes-reach-replicas": wiring.select_primary,
    "unsafe-flush": settings.sync_writes,
    "cache-outgrows-limit": settings.bound_memory,
    "log-fills-volume": settings.bound_log,
    "split-brain": settings.heal_partitions,
    "no-failover": settings.reachable_quorum,
    "pools-exceed-connections": settings.smaller_pool,
}
"""Each raises NoPatchError with its advice, or returns None if the finding's own says it all."""
