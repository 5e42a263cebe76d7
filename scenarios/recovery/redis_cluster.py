"""Takes nodes of the Redis cluster away while keys are written."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass
from functools import partial

from sim.checks import operations as ops
from sim.checks.durability import CONTROL_MARK
from sim.documented.servers.redis_cluster.plan import KIND, NODE_TIMEOUT_S
from sim.documented.servers.redis_cluster.protocol import CacheCluster
from sim.documented.servers.redis_cluster.write_mode import WriteMode
from sim.errors import RigError
from sim.faults.fault import ActiveFaultHandle, EffectCheck, Fault, FaultStep, fault_handle
from sim.faults.kill import Kill
from sim.faults.partition import Partition
from sim.faults.recovery import all_serving
from sim.faults.together import Together
from sim.history import Outcome
from sim.load.writing import Entries, put, writing
from sim.scenario import Control, Scenario, ScenarioContext
from sim.servers.redis.membership import Shard, slot_of
from sim.stacks.undo import UndoStep, apply_all

from ..failover.broker.broker_drills import wait
from ..failover.durability import DrillLoad, StorageServer, clear, take_inventory
from .checks.cluster_drill import Check, ClusterPromise, Writes, judge_cluster
from .checks.redis_cluster import check_promotion, check_replacement, check_retries_sufficed, note_loss_without_wait
from .cluster_drill import disrupt_under_load

_LOAD = DrillLoad("key", 40.0, 2, steady_s=1.0)
_CONTROL_KEYS = 10
_DEADLINE_S = 30.0
_PLAIN = WriteMode()
_WAITING = WriteMode(waits=True)
_RETRYING = WriteMode(waits=True, retry_s=20.0)

_ONE_COPY = "a master was killed with keys that its replica had not received"
_REPLICA_DOWN = ClusterPromise("keys", _ONE_COPY, Writes.UNINTERRUPTED)
_MASTER_DOWN = ClusterPromise("keys", _ONE_COPY, Writes.RESUME)
_TWO_DOWN = ClusterPromise("keys", _ONE_COPY, Writes.RESUME, injections=2)
_MAJORITY_DOWN = ClusterPromise("keys", _ONE_COPY, Writes.REFUSED)
_CUT_OFF = ClusterPromise("keys", "another client wrote without WAIT during the same partition", Writes.RESUME)


@dataclass(frozen=True, slots=True)
class _Drill:
    """One run. ``shards`` are in random order, with the roles that the nodes had when it began."""

    context: ScenarioContext
    cluster: CacheCluster
    shards: tuple[Shard, ...]
    prefix: str

    @property
    def control_prefix(self) -> str:
        return f"{self.prefix}control."

    def ledger(self, mode: WriteMode) -> StorageServer:
        return self._storage(f"{self.prefix}drill.", mode)

    def control_ledger(self) -> StorageServer:
        return self._storage(self.control_prefix, _PLAIN)

    def _storage(self, prefix: str, mode: WriteMode) -> StorageServer:
        cluster = self.cluster
        return StorageServer(cluster.name, partial(cluster.ledger_store, prefix, mode), lambda: not cluster.problem())

    def kill(self, node: str, name: str = "kill -9") -> Kill:
        return Kill(node, partial(self.context.control.ready, node), name=name)

    def disrupt(self, promise: ClusterPromise, mode: WriteMode, fault: Callable[[], Fault]) -> None:
        """Where writes are to resume, the fault lasts until a replica has taken over the first shard."""
        meanwhile = self.observe_promotion if promise.writes is Writes.RESUME else lambda: None
        disrupt_under_load(self.context, self.ledger(mode), promise, _LOAD, fault=fault, meanwhile=meanwhile)

    def observe_promotion(self) -> None:
        shard = self.shards[0]
        outcome = Outcome.OK if self.wait_for_master(shard.replicas) else Outcome.FAILED
        self.context.record(ops.PROMOTION, shard.master, outcome, deadline_s=_DEADLINE_S)

    def wait_for_master(self, among: tuple[str, ...], deadline_s: float = _DEADLINE_S) -> bool:
        return wait(self.context, lambda: any(shard.master in among for shard in self.cluster.shards()), deadline_s)

    def fail_over_to(self, replica: str) -> None:
        self.cluster.promote(replica)
        done = self.wait_for_master((replica,), _DEADLINE_S / 2)
        self.context.record(ops.FAILBACK, replica, Outcome.OK if done else Outcome.FAILED)

    def lose_the_only_copy(self) -> None:
        """The control. The master still reaches the other masters, so it accepts writes for as long as it takes."""
        context, storage = self.context, self.control_ledger()
        # Another shard than the drill's: a replica stands for election only once in four node timeouts.
        shard = next(shard for shard in self.cluster.shards() if shard.slots == self.shards[-1].slots)
        entries = Entries(ops.CONTROL_WRITE, storage.server, "control", 1.0)
        names = (entries.id(0, number) for number in range(_CONTROL_KEYS * 100 * len(self.shards)))
        own = (name for name in names if shard.holds(slot_of(f"{self.control_prefix}{name}")))
        # The partition outlasts the election: the kernel would deliver what the dead master had sent.
        with Partition((shard.master,), shard.replicas, name=f"partition {CONTROL_MARK}").inject(context):
            with closing(storage.ledger_store()) as store:
                for _ in range(_CONTROL_KEYS):
                    put(context, entries, store, next(own), context.clock.now_s())
            with self.kill(shard.master, f"kill -9 {CONTROL_MARK}").inject(context):
                self.wait_for_master(shard.replicas)
        self.cluster.join_nodes()
        take_inventory(context, storage, ops.CONTROL_INVENTORY)


@contextmanager
def _drill_on(context: ScenarioContext) -> Iterator[_Drill]:
    """The cluster is complete before the block, and complete and without the drill's keys after it."""
    cluster: CacheCluster = context.servers.client(context.plan.of_kind(KIND)[0].name)
    cluster.join_nodes()
    shards = cluster.shards()
    prefix = f"sim.ledger.{context.rng.getrandbits(48):012x}."
    drill = _Drill(context, cluster, tuple(context.rng.sample(shards, len(shards))), prefix)
    with ExitStack() as cleanup:
        cleanup.callback(clear, drill.ledger(_PLAIN))
        cleanup.callback(clear, drill.control_ledger())
        cleanup.callback(cluster.join_nodes)
        yield drill


def _replica_down(drill: _Drill) -> None:
    drill.disrupt(_REPLICA_DOWN, _PLAIN, lambda: drill.kill(drill.shards[0].replicas[0]))
    drill.lose_the_only_copy()


def _master_killed(drill: _Drill) -> None:
    drill.disrupt(_MASTER_DOWN, _RETRYING, lambda: drill.kill(drill.shards[0].master))
    drill.lose_the_only_copy()


def _master_cut_off(drill: _Drill) -> None:
    context, master, control = drill.context, drill.shards[0].master, drill.control_ledger()
    others = tuple(node.name for node in context.plan.of_kind(KIND) if node.name != master)
    with writing(
        context, Entries(ops.CONTROL_WRITE, control.server, "control", _LOAD.rate_per_s), control.ledger_store
    ):
        drill.disrupt(_CUT_OFF, _RETRYING, lambda: Partition((master,), others))
    take_inventory(context, control, ops.CONTROL_INVENTORY)


def _two_nodes_down(drill: _Drill) -> None:
    first, second, *_ = drill.shards
    drill.disrupt(_TWO_DOWN, _RETRYING, lambda: Together((drill.kill(first.master), drill.kill(second.replicas[0]))))
    drill.lose_the_only_copy()


@dataclass(frozen=True, slots=True)
class _MajorityLoss:
    """Kills the masters of ``shards``. It has taken effect once the ``remaining`` masters have noticed.

    Healing promotes the replicas first, as an operator should. A master that came back first would keep its role, and
    overwrite its replica with an append-only file that may lack the last two seconds.
    """

    cluster: CacheCluster
    shards: tuple[Shard, ...]
    remaining: tuple[Shard, ...]
    name: str = "kill -9"

    @property
    def target(self) -> str:
        return ",".join(shard.master for shard in self.shards)

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        masters = [shard.master for shard in self.shards]
        undo_steps = [UndoStep("start", master) for master in masters]

        def kill(control: Control) -> None:
            for master in masters:
                control.kill(master)

        def noticed(_control: Control) -> EffectCheck:
            unaware = [shard.master for shard in self.remaining if self.cluster.accepts_writes(shard.master)]
            return EffectCheck(not unaware, f"masters that report cluster_state:ok: {', '.join(unaware) or 'none'}")

        def take_over(control: Control) -> None:
            try:
                for shard in self.shards:
                    self.cluster.promote(shard.replicas[0], without_election=True)
            finally:
                apply_all(undo_steps, control)

        healing = FaultStep(take_over, lambda control: all_serving(control, masters, control.ready), _DEADLINE_S)
        return fault_handle(context, self.name, self.target, FaultStep(kill, noticed, _DEADLINE_S), healing, undo_steps)


def _majority_down(drill: _Drill) -> None:
    lost = (len(drill.shards) + 1) // 2
    fault = _MajorityLoss(drill.cluster, drill.shards[:lost], drill.shards[lost:])
    drill.disrupt(_MAJORITY_DOWN, _WAITING, lambda: fault)
    drill.lose_the_only_copy()


def _node_replaced(drill: _Drill) -> None:
    context, cluster, node = drill.context, drill.cluster, drill.shards[0].master

    def join_once_started() -> bool:
        if not context.control.ready(node):
            return False
        began_s, was_empty = context.clock.now_s(), cluster.is_empty(node)
        with suppress(RigError):  # the drill goes on to record that the cluster is incomplete
            cluster.join_nodes()
        took_s = round(context.clock.now_s() - began_s, 3)
        context.record(ops.REPLACEMENT, node, Outcome.OK, was_empty=was_empty, took_s=took_s)
        return True

    def replace() -> Fault:
        cluster.erase_disk(node)
        return Kill(node, join_once_started, name="kill -9 with loss of the disk")

    drill.disrupt(_MASTER_DOWN, _RETRYING, replace)
    if not cluster.problem():
        # As the master, the new node is the one from which the last inventory reads its shard.
        drill.fail_over_to(node)
        cluster.join_nodes()
        take_inventory(context, drill.ledger(_PLAIN), ops.INVENTORY)
    drill.lose_the_only_copy()


def _scenario(
    name: str, claim: str, steps: Callable[[_Drill], None], promise: ClusterPromise, *checks: Check, duration_s: float
) -> Scenario:
    def run(context: ScenarioContext) -> None:
        with _drill_on(context) as drill:
            steps(drill)

    return Scenario(
        name=f"recovery/redis-{name}",
        claim=claim,
        section="8",
        needs=(KIND,),
        run=run,
        judge=judge_cluster(promise, *checks),
        essential=False,
        source="Redis cluster specification, Write safety and Availability; Redis documentation, WAIT",
        parameters={"rate_per_s": _LOAD.rate_per_s, "node_timeout_s": NODE_TIMEOUT_S},
        expected_duration_s=duration_s,
        own_stack=True,
    )


_FAILOVER = (check_promotion, check_retries_sufficed)

SCENARIOS: tuple[Scenario, ...] = (
    _scenario(
        "replica-down",
        "While a replica of the Redis cluster is down, no write fails, even without retries, and no key is lost.",
        _replica_down,
        _REPLICA_DOWN,
        duration_s=15,
    ),
    _scenario(
        "master-killed",
        "When a master of the Redis cluster is killed, its replica takes over; a client that retries and confirms with "
        "WAIT has no failed write and loses no key.",
        _master_killed,
        _MASTER_DOWN,
        *_FAILOVER,
        duration_s=20,
    ),
    _scenario(
        "master-cut-off",
        "When a master that clients still reach is cut off from the Redis cluster, its replica takes over and no write "
        "confirmed with WAIT is lost; writes without WAIT are lost.",
        _master_cut_off,
        _CUT_OFF,
        *_FAILOVER,
        note_loss_without_wait,
        duration_s=12,
    ),
    _scenario(
        "two-nodes-down",
        "With a master and another shard's replica down, every key of the Redis cluster that was confirmed with WAIT "
        "is readable, and writes resume.",
        _two_nodes_down,
        _TWO_DOWN,
        *_FAILOVER,
        duration_s=20,
    ),
    _scenario(
        "majority-down",
        "Without a majority of its masters (two of three down), the Redis cluster refuses writes; with "
        "cluster-allow-reads-when-down every key confirmed with WAIT is readable, and a manual takeover loses none.",
        _majority_down,
        _MAJORITY_DOWN,
        duration_s=22,
    ),
    _scenario(
        "node-replaced",
        "An empty node that replaces a master of the Redis cluster gets its shard's keys once an operator has added "
        "it, and serves them all after a failover to it.",
        _node_replaced,
        _MASTER_DOWN,
        *_FAILOVER,
        check_replacement,
        duration_s=25,
    ),
)
