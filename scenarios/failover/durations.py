"""About how long each drill takes on two cores, without the start of its stack.

``sim drill`` shows these until it has measured a drill itself. ``sim run`` prefers ``sim.documented.run.durations``.
"""

from __future__ import annotations

from collections.abc import Mapping

_FROM_RUNS_S = {
    "broker-leader": 25,
    "broker-no-fault-async": 10,
    "broker-no-fault-polling": 10,
    "broker-no-fault-mixed": 10,
    "broker-follower": 25,
    "broker-unroutable": 3,
    "broker-halves-async": 25,
    "broker-halves-polling": 35,
    "broker-halves-mixed": 40,
    "broker-fixed-halves": 25,
    "broker-majorities-ring": 25,
    "broker-isolated-node": 25,
    "broker-one-way": 25,
    "broker-isolated-leader": 20,
    "broker-minority-publisher": 20,
    "broker-short-partition": 20,
    "broker-minority-declare": 30,
    "broker-paused-leader-short": 10,
    "broker-paused-leader": 20,
    "broker-delay": 30,
    "broker-packet-loss": 20,
    "broker-cpu-squeeze": 15,
    "broker-disk-full": 30,
    "broker-dead-letters": 35,
    "mysql-commits": 15,
    "cache-entries": 10,
    "object-store-puts": 15,
    "shop-broker-node": 45,
}
"""Rounded from runs on real servers."""

_FROM_SHARED_RUNS_S = {
    "broker-leader-polling": 25,
    "broker-leader-mixed": 25,
    "broker-majority": 40,
    "broker-autoheal": 40,
    "broker-rolling-restart": 90,
    "broker-rejoin": 30,
    "broker-all-nodes": 50,
}
"""Half of what they took beside a second stack, which about doubles the time of drills that restart RabbitMQ."""

_ESTIMATED_S = {
    "consumer-dies": 10,
    "consumer-dies-mixed": 10,
    "consumer-crash-loop": 3,
    "consumer-nack-loop": 3,
    "mysql-power-loss": 30,
    "broker-power-loss": 80,
    "shop-orders-database": 20,
    "shop-catalogue-database": 20,
    "shop-cache": 15,
    "shop-orders-service": 15,
    "shop-gateway": 15,
    "zone-loss": 35,
    "drain-budget": 30,
    "monitoring-replicas": 25,
    "database-alert": 130,
    "game-day": 110,
}
"""The drill's own waits, plus the restart of what it kills and the intervals of Prometheus and Alertmanager."""

DURATIONS_S: Mapping[str, float] = {
    f"failover/{name}": float(seconds) for name, seconds in (_FROM_RUNS_S | _FROM_SHARED_RUNS_S | _ESTIMATED_S).items()
}
