"""For each drill of the distributed object store, sabotages that must make it FAIL."""

from __future__ import annotations

from collections.abc import Mapping

from sim.documented.servers.object_store_cluster.plan import KIND
from tests.fake.drill_rehearsal import Sabotage
from tests.memory.platform import FakePlatform


def _set_on_every_node(platform: FakePlatform, **settings: object) -> None:
    for server in platform.plan.of_kind(KIND):
        vars(platform.servers.client(server.name)).update(settings)


def one_parity_shard(platform: FakePlatform) -> None:
    _set_on_every_node(platform, parity=1)


def no_parity(platform: FakePlatform) -> None:
    _set_on_every_node(platform, parity=0)


def writes_without_quorum(platform: FakePlatform) -> None:
    _set_on_every_node(platform, write_quorum=2)


def no_healing(platform: FakePlatform) -> None:
    _set_on_every_node(platform, heals=False)


def no_checksums(platform: FakePlatform) -> None:
    _set_on_every_node(platform, verifies_checksums=False)


STORE_CLUSTER_SABOTAGES: Mapping[str, tuple[Sabotage, ...]] = {
    "recovery/store-node-killed": (no_parity,),
    "recovery/store-node-cut-off": (no_parity,),
    "recovery/store-two-nodes-down": (one_parity_shard, writes_without_quorum),
    "recovery/store-node-replaced": (no_healing, one_parity_shard),
    "recovery/store-shards-damaged": (no_checksums, no_healing),
    "recovery/store-small-shards-damaged": (no_checksums,),
}
