"""The in-memory RabbitMQ cluster: leader elections, connections, and what happens to messages when nodes die."""

from __future__ import annotations

import pytest

from sim.documented.servers.planning.pods import build_plan
from sim.errors import Refused, RigError, Unreachable
from sim.history import Outcome
from sim.servers.protocols.messaging_protocol import BrokerCluster
from sim.topology.load import load_topology
from tests.memory.images import fake_images
from tests.memory.platform import FakePlatform


class _Clock:
    def __init__(self) -> None:
        self.at_s = 0.0

    def now_s(self) -> float:
        return self.at_s

    def sleep_s(self, seconds: float) -> None:
        self.at_s += seconds


@pytest.fixture
def clock() -> _Clock:
    return _Clock()


@pytest.fixture
def platform(clock: _Clock) -> FakePlatform:
    topology = load_topology()
    plan = build_plan(topology, "development", fake_images(topology), "192.0.2.0/24", only=["rabbitmq"])
    return FakePlatform(topology, plan, clock, seed=7, election_s=0.5, boot_s=1.0)


@pytest.fixture
def cluster(platform: FakePlatform) -> BrokerCluster:
    return platform.servers.broker()


def _leader(cluster: BrokerCluster, queue: str) -> str:
    seen = cluster.queue(queue)
    assert seen is not None
    return str(seen["leader"])


def test_queue_of_a_killed_leader_elects_another_node_and_keeps_its_messages(
    platform: FakePlatform, cluster: BrokerCluster, clock: _Clock
) -> None:
    cluster.declare_queue("orders", node=cluster.nodes[0])
    assert cluster.publisher(1).publish("", "orders", b"kept").outcome is Outcome.OK
    platform.control.kill(cluster.nodes[0])
    assert _leader(cluster, "orders") == ""
    clock.sleep_s(0.6)
    assert _leader(cluster, "orders") in cluster.nodes[1:]
    assert cluster.get("orders") == b"kept"


def test_publish_during_an_election_is_confirmed_by_the_new_leader(
    platform: FakePlatform, cluster: BrokerCluster, clock: _Clock
) -> None:
    cluster.declare_queue("orders", node=cluster.nodes[0])
    publisher = cluster.publisher(1)
    publisher.publish("", "orders", b"first")
    platform.control.kill(cluster.nodes[0])
    began_s = clock.now_s()
    confirms = [publisher.publish("", "orders", b"second") for _ in range(2)]
    assert confirms[-1].outcome is Outcome.OK
    assert 0.4 < clock.now_s() - began_s < 1.5


def test_confirmed_messages_survive_killing_each_node_in_turn(
    platform: FakePlatform, cluster: BrokerCluster, clock: _Clock
) -> None:
    cluster.declare_queue("ledger")
    publisher = cluster.publisher(3)
    confirmed: set[bytes] = set()
    for number in range(60):
        if number % 20 == 10:
            platform.control.kill(cluster.nodes[number // 20])
        body = str(number).encode()
        if publisher.publish("", "ledger", body).outcome is Outcome.OK:
            confirmed.add(body)
        if number % 20 == 19:
            platform.control.start(cluster.nodes[number // 20])
            clock.sleep_s(2.0)
    assert len(confirmed) >= 55
    assert confirmed <= set(cluster.drain("ledger", 1.0, 30.0))


def test_quorum_queue_without_majority_confirms_nothing_and_loses_nothing(
    platform: FakePlatform, cluster: BrokerCluster, clock: _Clock
) -> None:
    """The unconfirmed message may appear once the majority is back, so its outcome is unknown until then."""
    cluster.declare_queue("orders", node=cluster.nodes[2])
    assert cluster.publisher(1).publish("", "orders", b"before").outcome is Outcome.OK
    for node in cluster.nodes[:2]:
        platform.control.kill(node)
    late = cluster.publisher(1).publish("", "orders", b"late", timeout_s=2.0)
    assert late.outcome is Outcome.INDETERMINATE
    with pytest.raises(Unreachable):
        cluster.get("orders")
    platform.control.start(cluster.nodes[0])
    clock.sleep_s(2.0)
    assert cluster.drain("orders", 1.0, 10.0) == (b"before", b"late")


def test_publish_while_all_nodes_are_down_is_failed_not_indeterminate(
    platform: FakePlatform, cluster: BrokerCluster
) -> None:
    """It was never sent, so it cannot appear later."""
    for node in cluster.nodes:
        platform.control.kill(node)
    assert cluster.publisher(1).publish("", "orders", b"x", timeout_s=1.0).outcome is Outcome.FAILED
    with pytest.raises(Unreachable):
        cluster.vhosts()


def test_classic_queue_is_down_with_its_node_and_keeps_only_persistent_messages(
    platform: FakePlatform, cluster: BrokerCluster, clock: _Clock
) -> None:
    cluster.declare_queue("classic", {"x-queue-type": "classic"}, node=cluster.nodes[0])
    publisher = cluster.publisher(1)
    publisher.publish("", "classic", b"kept")
    publisher.publish("", "classic", b"lost", persistent=False)
    platform.control.kill(cluster.nodes[0])
    assert cluster.publisher(2).publish("", "classic", b"nowhere").outcome is Outcome.FAILED
    platform.control.start(cluster.nodes[0])
    clock.sleep_s(2.0)
    assert cluster.drain("classic", 1.0, 10.0) == (b"kept",)


def test_paused_leader_is_replaced_only_after_failure_detection(
    platform: FakePlatform, cluster: BrokerCluster, clock: _Clock
) -> None:
    """Its sockets stay open, so the other nodes notice it only by their timeout."""
    cluster.declare_queue("orders", node=cluster.nodes[0])
    platform.control.pause(cluster.nodes[0])
    clock.sleep_s(1.0)
    assert _leader(cluster, "orders") == ""
    clock.sleep_s(5.0)
    assert _leader(cluster, "orders") in cluster.nodes[1:]


def test_stopped_node_is_unreachable_and_missing_from_running_nodes(
    platform: FakePlatform, cluster: BrokerCluster
) -> None:
    platform.control.stop(cluster.nodes[0])
    with pytest.raises(Unreachable):
        cluster.handshake(cluster.nodes[0], "x", "y", "z")
    assert cluster.running_nodes(cluster.nodes[1]) == cluster.nodes[1:]


def test_started_node_is_unreachable_until_it_has_booted(
    platform: FakePlatform, cluster: BrokerCluster, clock: _Clock
) -> None:
    platform.control.kill(cluster.nodes[0])
    platform.control.start(cluster.nodes[0])
    with pytest.raises(Unreachable):
        cluster.version(cluster.nodes[0])
    clock.sleep_s(1.0)
    assert cluster.version(cluster.nodes[0])


def test_policy_dead_letters_rejected_messages_of_a_queue_without_own_arguments(cluster: BrokerCluster) -> None:
    cluster.declare_queue("orders")
    cluster.publisher(1).publish("", "orders", b"bad")
    assert cluster.get("orders", acknowledge=False) == b"bad"
    assert cluster.get("ecommerce.dead-letter.queue") == b"bad"


def test_unknown_queues_and_exchanges_are_refused(cluster: BrokerCluster) -> None:
    assert cluster.queue("none") is None
    with pytest.raises(Refused):
        cluster.get("none")
    with pytest.raises(Refused):
        cluster.bind_queue("none", "none", "")
    assert cluster.publisher(1).publish("none", "", b"x").outcome is Outcome.FAILED


def test_unknown_signal_and_killing_a_dead_node_are_errors(platform: FakePlatform, cluster: BrokerCluster) -> None:
    with pytest.raises(RigError, match="SIGHUP"):
        platform.control.kill(cluster.nodes[0], "SIGHUP")
    platform.control.kill(cluster.nodes[0], "SIGTERM")
    assert platform.control.state(cluster.nodes[0]).exit_code == 143
    with pytest.raises(RigError, match="not running"):
        platform.control.kill(cluster.nodes[0])
