"""Tests the documented backups: each is restored into an empty server, and compared with what was written."""

from __future__ import annotations

from sim.scenario import Scenario

from . import backup_storage, mysql_cluster, point_in_time, redis_cluster, store_cluster

SCENARIOS: tuple[Scenario, ...] = (
    *backup_storage.SCENARIOS,
    *point_in_time.SCENARIOS,
    *redis_cluster.SCENARIOS,
    *mysql_cluster.SCENARIOS,
    *store_cluster.SCENARIOS,
)
