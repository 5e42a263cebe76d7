"""For each drill of the Redis cluster, sabotages that must make it FAIL."""

from __future__ import annotations

from collections.abc import Mapping

from tests.fake.drill_rehearsal import Sabotage
from tests.memory.platform import FakePlatform
from tests.memory.servers.redis_cluster.fake import Flaws


def _flaws(platform: FakePlatform) -> Flaws:
    flaws: Flaws = platform.servers.client("redis-cluster-0").flaws
    return flaws


def min_replicas_to_write(platform: FakePlatform) -> None:
    _flaws(platform).needs_a_replica = True


def cluster_replica_no_failover(platform: FakePlatform) -> None:
    _flaws(platform).never_elects = True


def wait_that_does_not_wait(platform: FakePlatform) -> None:
    _flaws(platform).wait_returns_at_once = True


def no_reads_when_down(platform: FakePlatform) -> None:
    """Redis' default."""
    _flaws(platform).refuses_reads_when_down = True


def replica_gets_only_new_keys(platform: FakePlatform) -> None:
    _flaws(platform).skips_full_sync = True


REDIS_CLUSTER_SABOTAGES: Mapping[str, tuple[Sabotage, ...]] = {
    "recovery/redis-replica-down": (min_replicas_to_write,),
    "recovery/redis-master-killed": (cluster_replica_no_failover,),
    "recovery/redis-master-cut-off": (wait_that_does_not_wait,),
    "recovery/redis-two-nodes-down": (min_replicas_to_write,),
    "recovery/redis-majority-down": (no_reads_when_down,),
    "recovery/redis-node-replaced": (replica_gets_only_new_keys,),
}
