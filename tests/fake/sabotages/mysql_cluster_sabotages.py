"""For each drill of the InnoDB cluster, sabotages that must make it FAIL."""

from __future__ import annotations

from collections.abc import Mapping

from tests.fake.drill_rehearsal import Sabotage
from tests.memory.platform import FakePlatform
from tests.memory.servers.mysql_cluster.fake import FakeSqlCluster


def _cluster(platform: FakePlatform) -> FakeSqlCluster:
    cluster: FakeSqlCluster = platform.servers.client("mysql-cluster-router")
    return cluster


def asynchronous_secondaries(platform: FakePlatform) -> None:
    _cluster(platform).lost_at_failover = 3


def primary_that_needs_no_majority(platform: FakePlatform) -> None:
    _cluster(platform).commits_alone = True


def replica_with_a_fixed_source(platform: FakePlatform) -> None:
    _cluster(platform).replicas_follow = False


def writable_replica(platform: FakePlatform) -> None:
    _cluster(platform).replicas_are_read_only = False


MYSQL_CLUSTER_SABOTAGES: Mapping[str, tuple[Sabotage, ...]] = {
    "recovery/mysql-primary-killed": (asynchronous_secondaries,),
    "recovery/mysql-default-timeout": (asynchronous_secondaries,),
    "recovery/mysql-primary-cut-off": (primary_that_needs_no_majority,),
    "recovery/mysql-primary-frozen": (asynchronous_secondaries,),
    "recovery/mysql-rolling-upgrade": (asynchronous_secondaries,),
    "recovery/mysql-majority-lost": (primary_that_needs_no_majority,),
    "recovery/mysql-read-replica": (replica_with_a_fixed_source, writable_replica),
}
