"""One round of a game day: random faults, one after another, under load; then everything is read back."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import partial

from sim.checks import operations as ops
from sim.documented.load.consuming import ConsumerSpec, consuming
from sim.documented.load.new_connections import new_connections
from sim.documented.load.publishing import PublishSpec, pipelining
from sim.faults.fault import Fault
from sim.faults.kill import Kill
from sim.faults.partition import Partition
from sim.faults.partition_shapes import isolated
from sim.faults.pause import Pause
from sim.faults.terminate import Terminate
from sim.history import Outcome
from sim.load.pacing import Progress
from sim.load.writing import Entries, writing
from sim.scenario import ScenarioContext

from ...platform.buying import buying
from ...platform.selling import Sale
from ...platform.shoppers import enrol
from ...recovery.backups import LedgerTable
from ..broker.broker_drills import (
    LATE_S,
    MAIN_QUEUE_ARGUMENTS,
    MEMBERS_DEADLINE_S,
    MIXED,
    fully_online_queue,
    newcomers,
    wait,
)
from ..broker.draining import drain_to_the_end
from ..broker.leader_watch import watching
from ..durability import (
    StorageServer,
    bucket_storage,
    clear,
    mysql_storage,
    redis_storage,
    running_databases,
    take_inventory,
)

_SHOPPERS = 2
_STOCK = 100_000
_SETTLED_S = 90.0
_HOLD_S = (3.0, 6.0)
_RECOVERED_S = 62.0
_CONFIRMS_AFTER = 4


Move = Callable[[], None]
"""Injects one fault and heals it."""


@dataclass(frozen=True, slots=True)
class Pace:
    """``writes_per_s`` by operation. ``watches_broker``: the queue's leader and new connections are observed, too."""

    messages_per_s: float
    read_per_s: float
    writes_per_s: Mapping[str, float]
    writers: int
    between_faults_s: tuple[float, float]
    between_orders_s: float = 0.0
    watches_broker: bool = True


@dataclass(frozen=True, slots=True)
class Additions:
    """What a long game adds to a round: ledgers by their operation, faults, and a step during one last fault."""

    storages: Mapping[str, StorageServer] = field(default_factory=dict)
    moves: Sequence[Move] = ()
    during_last_fault: Callable[[], object] | None = None


@dataclass(frozen=True, slots=True)
class Targets:
    """The targets of the faults. ``restart_deadline_s``: how long one that was ended may take to serve again."""

    context: ScenarioContext
    queue: str
    table: LedgerTable
    storages: dict[str, StorageServer]
    restart_deadline_s: float

    @classmethod
    def of(cls, context: ScenarioContext, restart_deadline_s: float = 90.0) -> Targets:
        """A new queue and new ledgers; one of the databases, chosen by the seed."""
        mark = f"{context.rng.getrandbits(48):012x}"
        database = context.rng.choice(running_databases(context))
        table = LedgerTable(database.deployment, database.schema_name, f"sim_ledger_{mark}")
        storages = {
            ops.ROW: mysql_storage(context, database, table.name),
            ops.ENTRY: redis_storage(context, f"sim.ledger.{mark}."),
            ops.OBJECT: bucket_storage(context, f"sim.ledger/{mark}/"),
        }
        return cls(context, f"sim.failover.{mark}.game", table, storages, restart_deadline_s)

    def kill_node(self) -> Fault:
        broker = self.context.servers.broker()
        victim = self.context.rng.choice(broker.nodes)
        return Kill(victim, lambda: victim in broker.running_nodes(victim), self.restart_deadline_s)

    def faults(self) -> tuple[Callable[[], Fault], ...]:
        """The possible faults: each function creates one for a newly drawn target."""
        context = self.context
        broker = context.servers.broker()

        def node() -> str:
            return context.rng.choice(broker.nodes)

        def end_node() -> Fault:
            victim = node()
            return Terminate(victim, lambda: victim in broker.running_nodes(victim), self.restart_deadline_s)

        def cut_off_node() -> Fault:
            side, others = isolated(broker.nodes, node())
            return Partition(side, others)

        def kill_pod() -> Fault:
            pods = (*context.plan.of_kind("service"), *context.plan.of_kind("gateway"))
            pod = context.rng.choice([server.name for server in pods if server.keeps_contract])
            endpoint = context.servers.service(pod)
            return Kill(pod, lambda: endpoint.health("ready").accepted, self.restart_deadline_s)

        def kill_storage(kept: str) -> Callable[[], Fault]:
            storage = self.storages[kept]
            return lambda: Kill(storage.server, storage.ready, self.restart_deadline_s)

        storages = tuple(kill_storage(kept) for kept in self.storages)
        return (self.kill_node, lambda: Pause(node()), end_node, cut_off_node, kill_pod, *storages)


def play_round(targets: Targets, pace: Pace, minutes: float, additions: Additions) -> None:
    context, queue, broker = targets.context, targets.queue, targets.context.servers.broker()
    storages = {**targets.storages, **additions.storages}
    sale = Sale.of(context, _STOCK)
    shoppers = [enrol(context, stays=True) for _ in range(_SHOPPERS)]
    people = [(shopper, sale.equip(shopper)) for shopper in shoppers]
    with ExitStack() as cleanup:
        for storage in targets.storages.values():
            cleanup.callback(clear, storage)
        cleanup.callback(broker.delete_queue, queue)
        broker.declare_queue(queue, MAIN_QUEUE_ARGUMENTS)
        with ExitStack() as loads:
            if pace.watches_broker:
                loads.enter_context(watching(context, broker, queue))
            loads.enter_context(consuming(context, ConsumerSpec(ops.CONSUME, queue, MIXED, pace.read_per_s)))
            spec = PublishSpec(ops.PUBLISH, queue, "m", pace.messages_per_s)
            under_way = [loads.enter_context(pipelining(context, broker.pipeline(context.rng.getrandbits(32)), spec))]
            if pace.watches_broker:
                loads.enter_context(new_connections(context, newcomers(queue), under_way[0]))
            for kept, storage in storages.items():
                entries = Entries(kept, storage.server, kept, pace.writes_per_s[kept], pace.writers)
                under_way.append(loads.enter_context(writing(context, entries, storage.ledger_store)))
            loads.enter_context(buying(sale, people, pace.between_orders_s))
            _inject_faults(targets, pace, minutes, additions, under_way)
        for kept, storage in storages.items():
            take_inventory(context, storage, ops.inventory_of(kept))
        drain_to_the_end(context, broker, queue, deadline_s=LATE_S)
        sale.see_ledger(shoppers, _SETTLED_S)
        sale.withdraw()


def _inject_faults(
    targets: Targets, pace: Pace, minutes: float, additions: Additions, under_way: Sequence[Progress]
) -> None:
    """Until the time is over; after each fault, wait until all writers make progress again."""
    context = targets.context

    def pause() -> None:
        context.clock.sleep_s(context.rng.uniform(*pace.between_faults_s))

    def hold(make: Callable[[], Fault]) -> None:
        with make().inject(context) as in_force:
            if in_force:
                context.clock.sleep_s(context.rng.uniform(*_HOLD_S))

    def recover() -> None:
        wait(context, partial(_all_progressing, under_way, context.clock.now_s()), _RECOVERED_S)
        wait(
            context, lambda: fully_online_queue(context.servers.broker(), targets.queue) is not None, MEMBERS_DEADLINE_S
        )

    began_s = context.clock.now_s()
    pause()
    for move in _endless_shuffle(context, (*(partial(hold, make) for make in targets.faults()), *additions.moves)):
        if context.clock.now_s() >= began_s + 60 * minutes:
            break
        move()
        recover()
        pause()
    if additions.during_last_fault is not None:
        with targets.kill_node().inject(context):
            additions.during_last_fault()
        recover()
    played = round((context.clock.now_s() - began_s) / 60, 3)
    context.record(ops.GAME, targets.queue, Outcome.OK, minutes=minutes, played=played)


def _endless_shuffle(context: ScenarioContext, menu: Sequence[Move]) -> Iterator[Move]:
    """All faults in random order, then again in another order, so that no kind is missing for long."""
    while True:
        yield from context.rng.sample(menu, len(menu))


def _all_progressing(under_way: Sequence[Progress], since_s: float) -> bool:
    return all(one.failure or one.confirmed_since(since_s) >= _CONFIRMS_AFTER for one in under_way)
