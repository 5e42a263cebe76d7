"""The downtime that Kubernetes would add to a drill's: a restarted pod gets no traffic before its readiness probe."""

from __future__ import annotations

from sim.checks import operations as ops
from sim.history import Outcome, only
from sim.scenario import Evidence

_RESTARTING_FAULTS = ("kill -9", "SIGTERM", "restart", "power loss", "drain", "zone loss")
"""How their names begin."""


def probe_delay_s(evidence: Evidence) -> float:
    """Finds the longest documented initial delay among the servers that a fault restarted, and that have no replica."""
    topology = evidence.topology
    probes = {
        database.deployment: topology.database_server.probes.readiness for database in topology.databases.values()
    }
    if topology.cache:
        probes[topology.cache.name] = topology.cache.probes.readiness
    delays_s = [0.0]
    for fault in only(evidence.observations, ops.FAULT):
        probe = probes.get(fault.target)
        if probe and fault.outcome is Outcome.OK and str(fault.detail.get("name")).startswith(_RESTARTING_FAULTS):
            delays_s.append(float(probe.initial_delay_s))
    return max(delays_s)
