"""For each failover, alert and dashboard scenario, a sabotage that must make it FAIL."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from tests.fake.drill_rehearsal import Sabotage
from tests.memory.platform import FakePlatform
from tests.memory.servers.rabbitmq.fake.queues import FakeMessage, FakeQueue


def loses_message_with_node(platform: FakePlatform) -> None:
    """Each quorum queue loses its newest message when a node dies."""

    def drop_newest(_: str) -> None:
        for queue in platform.broker.queues.values():
            if queue.type == "quorum":
                del queue.messages[-1:]

    platform.processes.died.append(drop_newest)


def drops_every(every: int) -> Sabotage:
    """The broker confirms every ``every``-th message without storing it."""

    def sabotage(platform: FakePlatform) -> None:
        enqueue, count = platform.broker.enqueue, iter(range(1, 1_000_000))

        def enqueue_most(queue: FakeQueue, message: FakeMessage) -> None:
            if not queue.name.startswith("sim.") or next(count) % every:
                enqueue(queue, message)

        platform.broker.enqueue = enqueue_most  # type: ignore[method-assign]

    return sabotage


def any_death_stops_all_leaders(platform: FakePlatform) -> None:
    """Every queue's leader steps down for three seconds whenever any node dies."""
    platform.broker.election_s = 3.0

    def step_down(_: str) -> None:
        for queue in platform.broker.queues.values():
            queue.leader, queue.vacant_since_s = None, platform.processes.clock.now_s()

    platform.processes.died.append(step_down)


def confirms_without_majority(platform: FakePlatform) -> None:
    """Queues go on confirming without a majority of their members."""
    platform.broker._has_majority = lambda *_: True  # type: ignore[method-assign]


def alert_always_fires(platform: FakePlatform) -> None:
    """An alert has a condition that always holds."""
    for state in platform.metrics.values():
        state.rules["RabbitMQBacklog"] |= {"expr": "vector(1) > 0", "state": "firing"}


def no_redelivered_flag(platform: FakePlatform) -> None:
    """Redelivered messages do not have the ``redelivered`` flag."""
    hand_back = platform.broker.hand_back

    def forgetful(queue: FakeQueue) -> None:
        hand_back(queue)
        queue.messages[0].returned = 0

    platform.broker.hand_back = forgetful  # type: ignore[method-assign]


def doubles_delivery_limit(platform: FakePlatform) -> None:
    """Queues redeliver a message twice as often as their delivery limit says."""
    setting = platform.broker._setting

    def doubled(queue: FakeQueue, name: str) -> Any:
        found = setting(queue, name)
        return 2 * found if name == "delivery-limit" and found is not None else found

    platform.broker._setting = doubled  # type: ignore[method-assign]


def drops_dead_letters(platform: FakePlatform) -> None:
    """Dead-lettered messages are dropped."""
    platform.broker.dead_letter = lambda *_: None  # type: ignore[method-assign]


def does_not_sync_commits(platform: FakePlatform) -> None:
    """Every database writes its log at each commit without syncing it, which no kill shows."""
    for state in platform.databases.values():
        state.variables["innodb_flush_log_at_trx_commit"] = state.booted["innodb_flush_log_at_trx_commit"] = "2"


def loses_latest_writes(seconds: float) -> Sabotage:
    """A killed server loses the writes of its last ``seconds``, whatever its durability settings."""

    def sabotage(platform: FakePlatform) -> None:
        for states in (platform.databases, platform.caches, platform.objects):
            for state in states.values():
                state.entries.forgets_s = lambda: seconds

    return sabotage


def truncates_latest_object(platform: FakePlatform) -> None:
    """A killed object store keeps a truncated copy of the object it was storing."""

    def truncate(server: str) -> None:
        if server in platform.objects:
            entries = platform.objects[server].entries
            entries.halves |= {entry for ledger_store in entries.ledgers.values() for entry in list(ledger_store)[-1:]}

    platform.processes.died.append(truncate)


def requires_every_database(platform: FakePlatform) -> None:
    """Every service needs every database to work."""
    platform.shop.availability.has_database = lambda _: all(map(platform.processes.answers, platform.databases))  # type: ignore[method-assign]


def repeats_first_scrape(platform: FakePlatform) -> None:
    """Prometheus keeps returning the first values it scraped."""
    scrape, kept = platform.scrape, {}

    def first_page(*arguments: str) -> str | None:
        page = scrape(*arguments)
        return kept.setdefault(arguments, page)  # type: ignore[no-any-return]

    platform.scrape = first_page  # type: ignore[method-assign]


def lacks_rule(name: str) -> Sabotage:
    def remove(platform: FakePlatform) -> None:
        for prometheus in platform.metrics.values():
            del prometheus.rules[name]

    return remove


def loses_event(name: str) -> Sabotage:
    """Services never publish the event ``name``."""
    return lambda platform: setattr(platform.shop.switches, "loses_event", {name})


FAILOVER_SABOTAGES: Mapping[str, Sabotage] = {
    "failover/broker-leader": loses_message_with_node,
    "failover/broker-leader-polling": loses_message_with_node,
    "failover/broker-leader-mixed": loses_message_with_node,
    "failover/broker-no-fault-async": drops_every(50),
    "failover/broker-no-fault-polling": drops_every(50),
    "failover/broker-no-fault-mixed": drops_every(50),
    "failover/broker-follower": any_death_stops_all_leaders,
    "failover/broker-majority": confirms_without_majority,
    "failover/consumer-dies": no_redelivered_flag,
    "failover/consumer-dies-mixed": drops_every(50),
    "failover/consumer-crash-loop": doubles_delivery_limit,
    "failover/consumer-nack-loop": drops_dead_letters,
    "failover/mysql-commits": loses_latest_writes(0.5),
    "failover/mysql-power-loss": does_not_sync_commits,
    "failover/broker-power-loss": loses_message_with_node,
    "failover/cache-entries": loses_latest_writes(3.0),
    "failover/object-store-puts": truncates_latest_object,
    "failover/shop-orders-database": requires_every_database,
    "failover/shop-catalogue-database": requires_every_database,
    "failover/shop-broker-node": loses_event("stock.committed"),
    "failover/shop-cache": lambda p: setattr(p.shop.switches, "requires_redis", True),
    "failover/shop-orders-service": loses_event("order.placed"),
    "failover/shop-gateway": loses_event("delivery.created"),
    **dict.fromkeys(
        (
            "failover/database-alert",
            "alerts/at-once",
            "alerts/outages",
            "alerts/crash-loop",
            "alerts/broker-backlog",
            "alerts/slow-answers",
        ),
        lambda p: setattr(p.rules, "deaf", True),
    ),
    "alerts/incidents": lacks_rule("RabbitMQPublishersBlocked"),
    "alerts/calm": alert_always_fires,
    **dict.fromkeys(
        (f"observability/board-{name}" for name in ("overview", "services", "rabbitmq", "mysql", "infrastructure")),
        repeats_first_scrape,
    ),
    "failover/game-day": drops_every(50),
    "failover/broker-unroutable": lambda p: setattr(p.broker, "return_unroutable", False),
}
