"""Takes nodes and drives away from the distributed object store, and reads every object back."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial

from sim.checks import operations as ops
from sim.documented.servers.object_store_cluster.failover import FailoverClient
from sim.documented.servers.object_store_cluster.plan import KIND, NO_PARITY, parity_of
from sim.documented.servers.object_store_cluster.protocol import StoreNode
from sim.errors import SimError
from sim.faults.fault import Fault
from sim.faults.kill import Kill
from sim.faults.partition import Partition
from sim.faults.together import Together
from sim.history import Outcome
from sim.load.writing import Entries, put
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.servers.object_store.ledger_store import OBJECT_BYTES, ObjectLedgerStore
from sim.support.waiting import poll
from sim.verdict import Verdict

from ..failover.durability import DrillLoad, StorageServer, take_inventory
from .checks.cluster_drill import AFTER, BEFORE, ClusterPromise, Writes, judge_cluster
from .checks.store_cluster import DAMAGED, REPAIRED, Reads, judge_repair
from .cluster_drill import disrupt_under_load, wait_until_complete

# Little, because each node has the single store's CPU limit.
_LOAD = DrillLoad("object", 8.0, 2)
_OBJECTS = 20
_LARGE_BYTES = 512 * 1024
"""MinIO keeps a shard of more than 128 KiB in a file of its own, and a smaller one in the object's metadata."""
_PATIENT_S = 20.0
_IMPATIENT_S = 3.0
"""As long as the services wait for the store. For drills in which writes are expected to hang."""
_REPAIR_DEADLINE_S = 120.0
_REPAIR_POLL_S = 0.5

_ERASED = "objects without parity, whose shards on one node were erased"
_ROTTEN = "objects without parity, whose shards on one node were damaged"
_KILLED = ClusterPromise("objects", _ERASED, Writes.UNINTERRUPTED)
_CUT_OFF = ClusterPromise("objects", _ERASED, Writes.RESUME)
_TWO_DOWN = ClusterPromise("objects", _ERASED, Writes.REFUSED, injections=2)


@dataclass(frozen=True, slots=True)
class LedgerBucket:
    """A bucket that exists for one drill, and its ledger."""

    name: str
    ledger: StorageServer


def shuffled_nodes(context: ScenarioContext) -> list[StoreNode]:
    """No node has a special role, so a drill takes the first ones."""
    nodes: list[StoreNode] = [context.servers.client(server.name) for server in context.plan.of_kind(KIND)]
    context.rng.shuffle(nodes)
    return nodes


def _is_complete(nodes: Sequence[StoreNode], bucket: str) -> bool:
    if any(node.unusable_drives() for node in nodes):
        return False
    return all(node.writes_to_every_drive(bucket) for node in nodes)


@contextmanager
def ledger_bucket(
    context: ScenarioContext,
    nodes: Sequence[StoreNode],
    *,
    timeout_s: float = _PATIENT_S,
    storage_class: str = "",
    size_bytes: int = OBJECT_BYTES,
) -> Iterator[LedgerBucket]:
    name = f"sim-ledger-{context.rng.getrandbits(48):012x}"
    client = FailoverClient(nodes, context.clock, timeout_s=timeout_s, storage_class=storage_class)
    store = partial(ObjectLedgerStore, client, name, "", size_bytes)
    cluster = context.plan.server(nodes[0].name).app
    ledger = StorageServer(cluster, store, partial(_is_complete, nodes, name))
    nodes[-1].make_bucket(name)
    try:
        yield LedgerBucket(name, ledger)
    finally:
        with suppress(SimError):
            nodes[-1].discard_bucket(name)


def _fill(context: ScenarioContext, bucket: LedgerBucket, op: str) -> None:
    entries, store = Entries(op, bucket.ledger.server, "object", 1.0), bucket.ledger.ledger_store()
    for number in range(_OBJECTS):
        put(context, entries, store, entries.id(0, number), context.clock.now_s())


def _run_control(
    context: ScenarioContext, nodes: Sequence[StoreNode], harm: Callable[[str], None], size_bytes: int = OBJECT_BYTES
) -> None:
    """Lose objects that have no parity. Their bucket goes at once: MinIO keeps retrying what it cannot heal."""
    with ledger_bucket(context, nodes, storage_class=NO_PARITY, size_bytes=size_bytes) as bucket:
        _fill(context, bucket, ops.CONTROL_WRITE)
        harm(bucket.name)
        take_inventory(context, bucket.ledger, ops.CONTROL_INVENTORY)


def _kill(nodes: Sequence[StoreNode]) -> Fault:
    return Together(tuple(Kill(node.name, ready=node.has_read_quorum) for node in nodes))


def _cut_off_first(nodes: Sequence[StoreNode]) -> Fault:
    return Partition((nodes[0].name,), tuple(node.name for node in nodes[1:]))


def _lose_nodes(
    context: ScenarioContext, promise: ClusterPromise, fault: Callable[[Sequence[StoreNode]], Fault]
) -> None:
    nodes = shuffled_nodes(context)
    timeout_s = _PATIENT_S if promise.writes is Writes.UNINTERRUPTED else _IMPATIENT_S
    with ledger_bucket(context, nodes, timeout_s=timeout_s) as bucket:
        disrupt_under_load(context, bucket.ledger, promise, _LOAD, fault=partial(fault, nodes))
    _run_control(context, nodes, nodes[0].erase_shards)


def _replace_node(context: ScenarioContext) -> None:
    nodes = shuffled_nodes(context)
    with ledger_bucket(context, nodes) as bucket:
        if not _fill_complete_cluster(context, nodes[0], bucket):
            return
        context.control.renew(nodes[0].name)
        _record_shards(context, nodes[0], bucket, DAMAGED)
        # Nothing is read meanwhile, because a read would heal its object.
        _prove_repair(context, nodes, bucket)
    _run_control(context, nodes, nodes[0].erase_shards)


def _damage_shards(context: ScenarioContext, size_bytes: int) -> None:
    nodes = shuffled_nodes(context)
    with ledger_bucket(context, nodes, size_bytes=size_bytes) as bucket:
        if not _fill_complete_cluster(context, nodes[0], bucket):
            return
        nodes[0].damage_shards(bucket.name)
        _record_shards(context, nodes[0], bucket, DAMAGED)
        take_inventory(context, bucket.ledger, ops.INVENTORY)
        nodes[0].start_deep_scan(bucket.name)
        _prove_repair(context, nodes, bucket)
    _run_control(context, nodes, nodes[0].damage_shards, size_bytes)


def _fill_complete_cluster(context: ScenarioContext, node: StoreNode, bucket: LedgerBucket) -> bool:
    if not wait_until_complete(context, bucket.ledger, BEFORE):
        return False
    _fill(context, bucket, ops.WRITE)
    _record_shards(context, node, bucket, BEFORE)
    return True


def _prove_repair(context: ScenarioContext, nodes: Sequence[StoreNode], bucket: LedgerBucket) -> None:
    """Wait until the first node has its shards back. Then kill so many others that every read needs those shards."""
    _record_shards(context, nodes[0], bucket, REPAIRED, deadline_s=_REPAIR_DEADLINE_S)
    if not wait_until_complete(context, bucket.ledger, REPAIRED):
        return
    with _kill(nodes[1 : 1 + parity_of(context.topology.object_store)]).inject(context) as effective:
        if effective:
            take_inventory(context, bucket.ledger, ops.SURVIVORS_INVENTORY)
    wait_until_complete(context, bucket.ledger, AFTER)


def _record_shards(
    context: ScenarioContext, node: StoreNode, bucket: LedgerBucket, phase: str, *, deadline_s: float = 0.0
) -> None:
    """Record how many intact shards the node's drive has; wait up to ``deadline_s`` for all of them."""
    began_s = context.clock.now_s()
    intact = poll(
        lambda: sum(node.shards(bucket.name).values()),
        context.clock,
        deadline_s=deadline_s,
        satisfied=lambda count: count >= _OBJECTS or not deadline_s,
        poll_s=_REPAIR_POLL_S,
    )
    waited_s = round(context.clock.now_s() - began_s, 3)
    context.record(ops.SHARDS, node.name, Outcome.OK, phase=phase, intact=intact, waited_s=waited_s)


def _scenario(
    name: str, claim: str, run: Callable[[ScenarioContext], None], judge: Callable[[Evidence], Verdict], takes_s: float
) -> Scenario:
    return Scenario(
        name=f"recovery/{name}",
        claim=claim,
        section="7",
        needs=(KIND,),
        run=run,
        judge=judge,
        product_claim=True,
        essential=False,
        expected_duration_s=takes_s,
        own_stack=True,
        source="MinIO, docs/erasure/README.md and docs/distributed/README.md",
    )


SCENARIOS: tuple[Scenario, ...] = (
    _scenario(
        "store-node-killed",
        "When a node of the distributed object store is killed, no object is lost, and no upload fails for a client "
        "that retries on another node under a new key.",
        partial(_lose_nodes, promise=_KILLED, fault=lambda nodes: _kill(nodes[:1])),
        judge_cluster(_KILLED),
        25.0,
    ),
    _scenario(
        "store-node-cut-off",
        "When a node of the distributed object store is cut off, uploads resume on the others within a minute, and "
        "every object is read from them by a client that waits 45 s.",
        partial(_lose_nodes, promise=_CUT_OFF, fault=_cut_off_first),
        judge_cluster(_CUT_OFF),
        70.0,
    ),
    _scenario(
        "store-two-nodes-down",
        "With two of its four nodes down, the distributed object store returns every object that was written to the "
        "complete cluster, and acknowledges no upload.",
        partial(_lose_nodes, promise=_TWO_DOWN, fault=lambda nodes: _kill(nodes[:2])),
        judge_cluster(_TWO_DOWN),
        30.0,
    ),
    _scenario(
        "store-node-replaced",
        "A node of the distributed object store that is replaced by an empty one heals by itself: afterwards every "
        "object is read with as many other nodes down as there are parity shards.",
        _replace_node,
        judge_repair(_ERASED, Reads.NOT_TRIED),
        25.0,
    ),
    _scenario(
        "store-shards-damaged",
        "When the shards of large objects are damaged on one node of the distributed object store, every object is "
        "still read whole, and a deep scan rebuilds them.",
        partial(_damage_shards, size_bytes=_LARGE_BYTES),
        judge_repair(_ROTTEN, Reads.WHOLE),
        25.0,
    ),
    _scenario(
        "store-small-shards-damaged",
        "When the shards of small objects are damaged on one node of the distributed object store, a read may be "
        "refused but never returns wrong content, and a deep scan rebuilds them.",
        partial(_damage_shards, size_bytes=OBJECT_BYTES),
        judge_repair(_ROTTEN, Reads.WHOLE_OR_REFUSED),
        25.0,
    ),
)
