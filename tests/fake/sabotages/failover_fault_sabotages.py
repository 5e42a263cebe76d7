"""For each drill with a fault other than one server's death, a sabotage that must make the scenario FAIL."""

from __future__ import annotations

from collections.abc import Mapping

from sim.topology.plan.zones import zones
from tests.fake.drill_rehearsal import Sabotage, topology
from tests.fake.sabotages.failover_sabotages import (
    confirms_without_majority,
    drops_dead_letters,
    drops_every,
    loses_message_with_node,
)
from tests.memory.platform import FakePlatform
from tests.memory.servers.rabbitmq.fake.queues import FakeQueue


def loses_message_with_leader(platform: FakePlatform) -> None:
    """A queue loses its newest message whenever it loses its leader."""
    elect = platform.broker._hold_election

    def elect_and_drop(queue: FakeQueue) -> None:
        previous_leader = queue.leader
        elect(queue)
        if previous_leader is not None and queue.leader is None:
            del queue.messages[-1:]

    platform.broker._hold_election = elect_and_drop  # type: ignore[method-assign]


def ignores_partitions(platform: FakePlatform) -> None:
    """Every node has ``cluster_partition_handling`` set to ``ignore``."""
    for node in platform.broker.nodes.values():
        node.settings["cluster_partition_handling"] = "ignore"


def one_second_net_ticktime(platform: FakePlatform) -> None:
    """Nodes declare each other down after one second."""
    for node in platform.broker.nodes.values():
        node.settings["net_ticktime"] = 1


def changes_leader_every_second(platform: FakePlatform) -> None:
    """Each quorum queue gets another leader every second."""
    settle, clock = platform.broker.settle, platform.processes.clock

    def rotating() -> None:
        settle()
        for queue in platform.broker.queues.values():
            next_one = queue.members[int(clock.now_s()) % len(queue.members)]
            if queue.type == "quorum" and queue.leader not in {None, next_one}:
                platform.broker.elect(queue, next_one)

    platform.broker.settle = rotating  # type: ignore[method-assign]


def restarted_node_takes_leadership(platform: FakePlatform) -> None:
    """A restarted node immediately becomes the leader of all its queues."""
    start = platform.processes.start

    def takes_over(server: str) -> None:
        start(server)
        for queue in platform.broker.queues.values():
            if server in queue.members and queue.type == "quorum":
                platform.broker.elect(queue, server)

    platform.processes.start = takes_over  # type: ignore[method-assign]


def with_khepri(platform: FakePlatform) -> None:
    """Khepri, the metadata store of RabbitMQ 4.3, which the documented version does not have."""
    platform.broker.net.khepri = True


def declares_without_majority(platform: FakePlatform) -> None:
    """Khepri is enabled, but a minority of the nodes still accepts declarations."""
    with_khepri(platform)
    platform.processes.talk = lambda *_: True  # type: ignore[method-assign]


def fails_with_any_broker(victim: str) -> Sabotage:
    """The server ``victim`` exits whenever a broker node dies."""

    def sabotage(platform: FakePlatform) -> None:
        def follow(server: str) -> None:
            if server in platform.broker.nodes and platform.processes.answers(victim):
                platform.processes.end(victim, 1)

        platform.processes.died.append(follow)

    return sabotage


def database_fails_with_another_zone(platform: FakePlatform) -> None:
    """A database exits whenever a broker node in another zone dies."""
    where = {s: zone for zone, servers in zones(platform.plan, topology().spread).items() for s in servers}

    def fall(server: str) -> None:
        others = [s.name for s in platform.plan.of_kind("mysql") if where[s.name] != where[server]]
        if server in platform.broker.nodes and platform.processes.answers(others[0]):
            platform.processes.end(others[0], 1)

    platform.processes.died.append(fall)


def alertmanagers_lose_channels(platform: FakePlatform) -> None:
    """When one Alertmanager dies, none of them has a notification channel any more."""

    def remove_channels(server: str) -> None:
        if server in platform.alertmanagers:
            for state in platform.alertmanagers.values():
                state.channels.clear()

    platform.processes.died.append(remove_channels)


PREPARATIONS: Mapping[str, Sabotage] = {"failover/broker-minority-declare": with_khepri}
"""Changes to the documented platform without which the scenario can only be UNKNOWN."""

FAULT_SABOTAGES: Mapping[str, Sabotage] = {
    "failover/broker-halves-async": drops_every(50),
    "failover/broker-halves-polling": drops_every(50),
    "failover/broker-halves-mixed": drops_every(50),
    "failover/broker-fixed-halves": drops_every(50),
    "failover/broker-majorities-ring": confirms_without_majority,
    "failover/broker-isolated-node": drops_every(50),
    "failover/broker-one-way": loses_message_with_leader,
    "failover/broker-isolated-leader": loses_message_with_leader,
    "failover/broker-minority-publisher": drops_every(50),
    "failover/broker-short-partition": one_second_net_ticktime,
    "failover/broker-autoheal": ignores_partitions,
    "failover/broker-minority-declare": declares_without_majority,
    "failover/broker-paused-leader-short": drops_every(50),
    "failover/broker-paused-leader": loses_message_with_leader,
    "failover/broker-delay": changes_leader_every_second,
    "failover/broker-packet-loss": changes_leader_every_second,
    "failover/broker-cpu-squeeze": drops_every(50),
    "failover/broker-disk-full": drops_every(50),
    "failover/broker-rolling-restart": loses_message_with_node,
    "failover/broker-rejoin": restarted_node_takes_leadership,
    "failover/broker-all-nodes": loses_message_with_node,
    "failover/broker-dead-letters": drops_dead_letters,
    "failover/zone-loss": database_fails_with_another_zone,
    "failover/drain-budget": fails_with_any_broker("auth-service"),
    "failover/monitoring-replicas": alertmanagers_lose_channels,
}
