"""A game day: random faults from a seed, one after another, while messages, entries and orders are checked for loss."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass

from sim import operations as ops
from sim.faults.fault import Fault
from sim.faults.kill import Kill
from sim.faults.partition import Partition
from sim.faults.partition_shapes import isolated
from sim.faults.pause import Pause
from sim.faults.terminate import Terminate
from sim.history import Outcome
from sim.load.consuming import ConsumerSpec, consuming
from sim.load.new_connections import new_connections
from sim.load.pacing import Progress
from sim.load.publishing import PublishSpec, pipelining
from sim.load.writing import Entries, writing
from sim.scenario import Scenario, ScenarioContext

from ..platform.buying import buying
from ..platform.selling import Sale
from ..platform.shoppers import enrol
from .broker_drills import (
    LATE_S,
    MAIN_QUEUE_ARGUMENTS,
    MEMBERS_DEADLINE_S,
    MIXED,
    fully_online_queue,
    newcomers,
    wait,
)
from .checks.game_day import judge_game_day
from .draining import drain_to_the_end
from .durability import (
    StorageServer,
    bucket_storage,
    clear,
    mysql_storage,
    redis_storage,
    running_databases,
    take_inventory,
)
from .leader_watch import watching

_MINUTES = 1.5
_MESSAGES_PER_S, _READ_PER_S = 50.0, 40.0
_RATES = {ops.ROW: 40.0, ops.ENTRY: 40.0, ops.OBJECT: 10.0}
"""Writes per second.

Objects are slow to write, and all of them are read back at the end. Their outage is therefore measured less precisely,
which the result states.
"""
_SHOPPERS = 2
_STOCK = 100_000
_SETTLED_S = 90.0
_HOLD_S = (3.0, 6.0)
_BETWEEN_FAULTS_S = (1.5, 3.0)
_RECOVERED_S = 62.0
_CONFIRMS_AFTER = 4


@dataclass(frozen=True, slots=True)
class _Targets:
    """The targets of the faults."""

    stage: ScenarioContext
    queue: str
    storages: dict[str, StorageServer]

    def faults(self) -> tuple[Callable[[], Fault], ...]:
        """The possible faults: each function creates one for a newly drawn target."""
        stage = self.stage
        broker = stage.servers.broker()

        def node() -> str:
            return stage.rng.choice(broker.nodes)

        def serves(name: str) -> Callable[[], bool]:
            return lambda: name in broker.running_nodes(name)

        def kill_node() -> Fault:
            victim = node()
            return Kill(victim, ready=serves(victim))

        def end_node() -> Fault:
            victim = node()
            return Terminate(victim, ready=serves(victim))

        def cut_off_node() -> Fault:
            side, others = isolated(broker.nodes, node())
            return Partition(side, others)

        def kill_pod() -> Fault:
            pod = stage.rng.choice([s.name for s in (*stage.plan.of_kind("service"), *stage.plan.of_kind("gateway"))])
            endpoint = stage.servers.service(pod)
            return Kill(pod, ready=lambda: endpoint.health("ready").accepted)

        def kill_storage(kept: str) -> Callable[[], Fault]:
            storage = self.storages[kept]
            return lambda: Kill(storage.server, ready=storage.ready)

        storages = tuple(kill_storage(kept) for kept in self.storages)
        return (kill_node, lambda: Pause(node()), end_node, cut_off_node, kill_pod, *storages)


def _run(stage: ScenarioContext) -> None:
    broker = stage.servers.broker()
    mark = f"{stage.rng.getrandbits(48):012x}"
    queue = f"sim.failover.{mark}.game"
    targets = _Targets(stage, queue, _storages(stage, mark))
    sale = Sale.of(stage, _STOCK)
    shoppers = [enrol(stage, stays=True) for _ in range(_SHOPPERS)]
    people = [(shopper, sale.equip(shopper)) for shopper in shoppers]
    with ExitStack() as cleanup:
        for storage in targets.storages.values():
            cleanup.callback(clear, storage)
        cleanup.callback(broker.delete_queue, queue)
        broker.declare_queue(queue, MAIN_QUEUE_ARGUMENTS)
        with ExitStack() as loads:
            loads.enter_context(watching(stage, broker, queue))
            loads.enter_context(consuming(stage, ConsumerSpec(ops.CONSUME, queue, MIXED, _READ_PER_S)))
            spec = PublishSpec(ops.PUBLISH, queue, "m", _MESSAGES_PER_S)
            under_way = [loads.enter_context(pipelining(stage, broker.pipeline(stage.rng.getrandbits(32)), spec))]
            loads.enter_context(new_connections(stage, newcomers(queue), under_way[0]))
            for kept, storage in targets.storages.items():
                entries = Entries(kept, storage.server, kept, _RATES[kept], 2)
                under_way.append(loads.enter_context(writing(stage, entries, storage.ledger_store)))
            loads.enter_context(buying(sale, people))
            _play(targets, under_way)
        for kept, storage in targets.storages.items():
            take_inventory(stage, storage, ops.inventory_of(kept))
        drain_to_the_end(stage, broker, queue, deadline_s=LATE_S)
        sale.see_ledger(shoppers, _SETTLED_S)
        sale.withdraw()


def _play(targets: _Targets, under_way: Sequence[Progress]) -> None:
    """Inject faults until the time is over; after each one, wait until all writers make progress again."""
    stage = targets.stage
    minutes = stage.parameters.get("minutes", _MINUTES)
    began_s = stage.clock.now_s()
    _pause_between_faults(stage)
    for make in _endless_shuffle(stage, targets.faults()):
        if stage.clock.now_s() >= began_s + 60 * minutes:
            break
        with make().inject(stage) as in_force:
            if in_force:
                stage.clock.sleep_s(stage.rng.uniform(*_HOLD_S))
        healed_s = stage.clock.now_s()
        wait(stage, lambda since_s=healed_s: _all_progressing(under_way, since_s), _RECOVERED_S)  # type: ignore[misc]
        wait(stage, lambda: fully_online_queue(stage.servers.broker(), targets.queue) is not None, MEMBERS_DEADLINE_S)
        _pause_between_faults(stage)
    played = round((stage.clock.now_s() - began_s) / 60, 3)
    stage.record(ops.GAME, targets.queue, Outcome.OK, minutes=minutes, played=played)


def _endless_shuffle(stage: ScenarioContext, menu: Sequence[Callable[[], Fault]]) -> Iterator[Callable[[], Fault]]:
    """All faults in random order, then again in another order, so that no kind is missing for long."""
    while True:
        yield from stage.rng.sample(menu, len(menu))


def _all_progressing(under_way: Sequence[Progress], since_s: float) -> bool:
    return all(one.failure or one.confirmed_since(since_s) >= _CONFIRMS_AFTER for one in under_way)


def _pause_between_faults(stage: ScenarioContext) -> None:
    stage.clock.sleep_s(stage.rng.uniform(*_BETWEEN_FAULTS_S))


def _storages(stage: ScenarioContext, mark: str) -> dict[str, StorageServer]:
    return {
        ops.ROW: mysql_storage(stage, stage.rng.choice(running_databases(stage)), f"sim_ledger_{mark}"),
        ops.ENTRY: redis_storage(stage, f"sim.ledger.{mark}."),
        ops.OBJECT: bucket_storage(stage, f"sim.ledger/{mark}/"),
    }


SCENARIOS: tuple[Scenario, ...] = (
    Scenario(
        name="failover/game-day",
        claim="Under a random series of kills, pauses and partitions, nothing that was acknowledged is lost or "
        "done twice.",
        section="12",
        needs=("gateway", "service", "mysql", "rabbitmq", "redis", "object-store"),
        needs_reset_after=True,
        run=_run,
        judge=judge_game_day,
        essential=False,
        source="Chaos Toolkit and the game days of Jesse Robbins; Jepsen total-queue; rabbitmq/jepsen",
        parameters={"minutes": _MINUTES, "messages_per_s": _MESSAGES_PER_S},
    ),
)
