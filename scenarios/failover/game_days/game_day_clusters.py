"""The clusters in a long game day: a ledger in each that the stack has, and the loss of one node at a time."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from functools import partial

from sim.checks import operations as ops
from sim.documented.servers.mysql_cluster.plan import NODE_KIND, ROUTER_KIND
from sim.documented.servers.object_store_cluster.plan import KIND as STORE_KIND
from sim.documented.servers.redis_cluster.plan import KIND as CACHE_KIND
from sim.documented.servers.redis_cluster.protocol import CacheCluster
from sim.documented.servers.redis_cluster.write_mode import WriteMode
from sim.faults.fault import Fault
from sim.faults.kill import Kill
from sim.faults.partition import Partition
from sim.faults.partition_shapes import isolated
from sim.faults.pause import Pause
from sim.scenario import ScenarioContext
from sim.topology.plan.model import ServerKind

from ...recovery.checks.cluster_drill import AFTER, BEFORE
from ...recovery.cluster_drill import wait_until_complete
from ...recovery.mysql_ledger import cluster_of, empty_ledger
from ...recovery.store_cluster import ledger_bucket, shuffled_nodes
from ..broker.broker_drills import wait
from ..durability import StorageServer, clear
from .game_day_round import Additions, Move

CLUSTER_KINDS: tuple[ServerKind, ...] = (NODE_KIND, ROUTER_KIND, CACHE_KIND, STORE_KIND)

_SHORTEST_FAULT_S = 4.0
_TAKEOVER_DEADLINE_S = 60.0
_REJOIN_DEADLINE_S = 180.0
_CONFIRMED_BY_A_REPLICA = WriteMode(waits=True, retry_s=20.0)

_Joined = tuple[StorageServer, Move]


def cluster_writes(context: ScenarioContext) -> tuple[str, ...]:
    """The operations of those clusters that the stack has."""
    return tuple(op for op, (kind, _) in _CLUSTERS.items() if context.plan.of_kind(kind))


@contextmanager
def cluster_ledgers(context: ScenarioContext) -> Iterator[Additions]:
    """An empty ledger and a fault for each cluster. The ledgers are deleted afterwards."""
    with ExitStack() as cleanup:
        joined = {op: _CLUSTERS[op][1](context, cleanup) for op in cluster_writes(context)}
        yield Additions({op: ledger for op, (ledger, _) in joined.items()}, [move for _, move in joined.values()])


def restart_lost_members(context: ScenarioContext) -> None:
    """MySQL gives up rejoining after three attempts, five minutes apart. A restart is what an operator would try."""
    if not context.plan.of_kind(ROUTER_KIND):
        return
    cluster = cluster_of(context)
    for member in cluster.members:
        is_online = partial(cluster.is_online, member)
        if not wait(context, is_online, _TAKEOVER_DEADLINE_S) and cluster.primary():
            context.control.stop(member)
            context.control.start(member)
            wait(context, is_online, _REJOIN_DEADLINE_S)


def _lose_node(
    context: ScenarioContext, ledger: StorageServer, draw: Callable[[], tuple[Fault, Callable[[], bool]]]
) -> None:
    """``draw`` gives a fault, and whether the others have taken over. No cluster is to survive two faults at once."""
    if not wait_until_complete(context, ledger, BEFORE):
        return
    fault, taken_over = draw()
    with fault.inject(context) as in_force:
        if in_force:
            context.clock.sleep_s(_SHORTEST_FAULT_S)
            wait(context, taken_over, _TAKEOVER_DEADLINE_S)
    wait_until_complete(context, ledger, AFTER)


def _mysql(context: ScenarioContext, cleanup: ExitStack) -> _Joined:
    cluster = cluster_of(context)
    ledger = cleanup.enter_context(empty_ledger(cluster, "sim_game_ledger"))

    def draw() -> tuple[Fault, Callable[[], bool]]:
        victim = cluster.primary() or cluster.members[0]
        kill = Kill(victim, partial(cluster.is_online, victim), _REJOIN_DEADLINE_S)
        fault = context.rng.choice((kill, Pause(victim), Partition(*isolated(cluster.members, victim))))
        return fault, lambda: cluster.primary() not in {victim, ""}

    return ledger, partial(_lose_node, context, ledger, draw)


def _redis(context: ScenarioContext, cleanup: ExitStack) -> _Joined:
    cluster: CacheCluster = context.servers.client(context.plan.of_kind(CACHE_KIND)[0].name)
    store = partial(cluster.ledger_store, f"sim.ledger.{context.rng.getrandbits(48):012x}.", _CONFIRMED_BY_A_REPLICA)
    ledger = StorageServer(cluster.name, store, lambda: not cluster.problem())
    cleanup.callback(clear, ledger)

    def draw() -> tuple[Fault, Callable[[], bool]]:
        shard = context.rng.choice(cluster.shards())
        kill = Kill(shard.master, partial(context.control.ready, shard.master))
        return kill, lambda: any(one.master in shard.replicas for one in cluster.shards())

    return ledger, partial(_lose_node, context, ledger, draw)


def _store(context: ScenarioContext, cleanup: ExitStack) -> _Joined:
    nodes = shuffled_nodes(context)
    ledger = cleanup.enter_context(ledger_bucket(context, nodes)).ledger

    def draw() -> tuple[Fault, Callable[[], bool]]:
        node = context.rng.choice(nodes)
        return Kill(node.name, node.has_read_quorum), lambda: True

    return ledger, partial(_lose_node, context, ledger, draw)


_CLUSTERS: Mapping[str, tuple[ServerKind, Callable[[ScenarioContext, ExitStack], _Joined]]] = {
    ops.CLUSTER_ROW: (ROUTER_KIND, _mysql),
    ops.CLUSTER_ENTRY: (CACHE_KIND, _redis),
    ops.CLUSTER_OBJECT: (STORE_KIND, _store),
}
