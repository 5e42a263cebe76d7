"""For each throughput scenario, a sabotage that must make it FAIL."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from tests.fake.sabotages.failover_sabotages import drops_every
from tests.memory.platform import FakePlatform

Sabotage = Callable[[FakePlatform], None]


def _slow_products(platform: FakePlatform) -> None:
    """Every handler of the products service takes 0.6 s longer."""
    platform.shop.workload.slow_s["products"] = 0.6


def _slow_orders(platform: FakePlatform) -> None:
    platform.shop.workload.slow_s["orders"] = 1.2


def _very_slow_products(platform: FakePlatform) -> None:
    """Every products request takes longer than the gateway promises, even when no request has to queue."""
    platform.shop.workload.slow_s["products"] = 1.2


def _one_node_stops_the_cluster(platform: FakePlatform) -> None:
    """When one broker node is killed, all of them die."""
    control = platform.control
    kill = control.kill

    def kill_all(server: str, signal: str = "SIGKILL") -> None:
        for node in platform.broker.nodes if server in platform.broker.nodes else (server,):
            kill(node, signal)

    control.kill = kill_all  # type: ignore[method-assign]


def _slow_everywhere(platform: FakePlatform) -> None:
    """Every handler sleeps for 20 ms: the platform carries far less load while no CPU is busier."""
    platform.shop.workload.slow_s.update(dict.fromkeys(platform.shop.deployments, 0.02))


def _loses_rows(platform: FakePlatform) -> None:
    """Committed rows are missing."""
    for database in platform.databases.values():
        database.loses_rows = True


def _discards_objects(platform: FakePlatform) -> None:
    """The object store acknowledges objects without storing them."""
    for store in platform.objects.values():
        for bucket in store.buckets.values():
            bucket.objects = _DiscardingDict()


class _DiscardingDict(dict[str, Any]):
    def __setitem__(self, key: str, value: Any) -> None:
        """Discard the object."""


def _read_only(platform: FakePlatform) -> None:
    for cache in platform.caches.values():
        cache.read_only = True


def _one_replica_consumes(platform: FakePlatform) -> None:
    """One replica takes all messages, however many there are."""
    platform.shop.switches.one_replica_works = True


SABOTAGES: Mapping[str, Sabotage] = {
    "throughput/broker-delivery": drops_every(20),
    "throughput/mysql": _loses_rows,
    "throughput/object-store": _discards_objects,
    "throughput/redis": _read_only,
    "throughput/requests": _very_slow_products,
    "throughput/checkouts": _slow_orders,
    "throughput/gateway": _slow_products,
    "throughput/knee": _slow_products,
    "throughput/broker-loss": _one_node_stops_the_cluster,
    "throughput/autoscaling-live": _one_replica_consumes,
    "throughput/capacity-model": _slow_everywhere,
}
