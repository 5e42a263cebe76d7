"""The fix of each rule: one function and one row."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from sim.verify.fixes.change import Change, Finding
from sim.verify.fixes.rules import availability, lifecycle, ports_and_selectors, settings, storage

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
    "service-port-unknown": ports_and_selectors.service_port,
    "service-port-dead": ports_and_selectors.service_port,
    "port-undeclared": ports_and_selectors.declared_port,
    "probe-port-unknown": ports_and_selectors.probe_port,
    "backend-port-unknown": ports_and_selectors.backend_port,
    "service-without-pods": ports_and_selectors.service_selector,
    "writes-reach-replicas": ports_and_selectors.select_primary,
    "unsafe-flush": settings.sync_writes,
    "cache-outgrows-limit": settings.bound_memory,
    "log-fills-volume": settings.bound_log,
    "split-brain": settings.heal_partitions,
    "no-failover": settings.reachable_quorum,
    "pools-exceed-connections": settings.smaller_pool,
}
"""Each raises NoPatchError with its advice, or returns None if the finding's own says it all."""
