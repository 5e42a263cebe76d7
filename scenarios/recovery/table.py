"""Tests the documented backups: each is restored into an empty server, and compared with what was written."""

from __future__ import annotations

from sim.scenario import Capability, Scenario

from ..declaring import in_lane, needing
from . import backup_storage, mysql_cluster, point_in_time, redis_cluster, store_cluster

_FAULTS = (Capability.FAULTS, Capability.PLANNED_SERVERS)
_OF_BACKUPS = (*backup_storage.SCENARIOS, *point_in_time.SCENARIOS)
_OF_CLUSTERS = (
    *in_lane("redis-cluster", redis_cluster.SCENARIOS, disrupts=("redis-cluster",)),
    *in_lane("mysql-cluster", mysql_cluster.SCENARIOS, disrupts=("mysql-cluster", "mysql-router")),
    *in_lane("object-store-cluster", store_cluster.SCENARIOS, disrupts=("object-store-cluster",)),
)

SCENARIOS: tuple[Scenario, ...] = (
    *needing(_OF_BACKUPS, Capability.SPARE_CONTAINERS, *_FAULTS),
    *needing(_OF_CLUSTERS, Capability.PACKET_FAULTS, Capability.POD_CHANGES, *_FAULTS),
)
