"""The fix of each rule: one function and one row."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from sim.run.verify.fixing.change import Change, Finding
from sim.run.verify.fixing.rules import availability, lifecycle, settings, storage, wiring


@dataclass(frozen=True, slots=True)
class Row:
    """``fix`` raises NoPatchError with its advice, or returns None if the finding's own says it all.

    ``drills`` measure the finding again, unless its aspect names a drill.
    """

    fix: Callable[[Finding], Change | None]
    drills: tuple[str, ...] = ()


_REPLACING = ("delete", "rollout")

FIXES: Mapping[str, Row] = {
    "data-not-persistent": Row(storage.keep_data),
    "writes-lost": Row(storage.keep_data, ("delete",)),
    "rollout-stops-all": Row(availability.surge_first),
    "single-writer-volume": Row(availability.recreate),
    "does-not-recover": Row(availability.release_volume),
    "drain-blocked": Row(availability.allow_eviction, ("drain",)),
    "budget-without-pods": Row(availability.aim_budget),
    "affinity-without-pods": Row(availability.aim_spreading),
    "service-interrupted": Row(availability.keep_a_pod),
    "single-point-of-failure": Row(availability.second_replica),
    "liveness-before-start": Row(lifecycle.startup_probe),
    "traffic-before-ready": Row(lifecycle.readiness_probe, _REPLACING),
    "liveness-cascades": Row(lifecycle.own_liveness, ("outage", "hang")),
    "variable-not-expanded": Row(lifecycle.expand_in_shell),
    "requests-dropped": Row(lifecycle.pause_before_stop, ("drain", *_REPLACING)),
    "sigterm-ignored": Row(lifecycle.exec_program, _REPLACING),
    "restart-deadlock": Row(lifecycle.start_in_parallel, ("full-stop",)),
    "job-gives-up": Row(lifecycle.retry_job, ("cold-start",)),
    "service-port-unknown": Row(wiring.service_port),
    "service-port-dead": Row(wiring.service_port),
    "port-undeclared": Row(wiring.declared_port),
    "probe-port-unknown": Row(wiring.probe_port),
    "backend-port-unknown": Row(wiring.backend_port),
    "service-without-pods": Row(wiring.service_selector),
    "writes-reach-replicas": Row(wiring.select_primary, ("delete",)),
    "unsafe-flush": Row(settings.sync_writes, ("power-loss",)),
    "cache-outgrows-limit": Row(settings.bound_memory, ("memory",)),
    "log-fills-volume": Row(settings.bound_log),
    "split-brain": Row(settings.heal_partitions, ("partition",)),
    "no-failover": Row(settings.reachable_quorum, ("delete", "kill")),
    "pools-exceed-connections": Row(settings.smaller_pool),
}
