"""What the drills of the InnoDB cluster share: their ledgers, the control, and the record of who is the primary."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, contextmanager
from functools import partial

from sim.checks import operations as ops
from sim.checks.durability import CONTROL_MARK
from sim.documented.servers.mysql_cluster.plan import ROUTER_KIND
from sim.documented.servers.mysql_cluster.protocol import SqlCluster
from sim.faults.partition import Partition
from sim.history import Outcome
from sim.load.writing import Entries, put
from sim.scenario import ScenarioContext
from sim.support.waiting import poll

from ..failover.broker.broker_drills import wait
from ..failover.durability import StorageServer, clear, take_inventory

CATCH_UP_DEADLINE_S = 60.0

_CONTROL_TABLE = "sim_cluster_control"
_CONTROL_COMMITS = 10


def cluster_of(context: ScenarioContext) -> SqlCluster:
    cluster: SqlCluster = context.servers.client(context.plan.of_kind(ROUTER_KIND)[0].name)
    return cluster


def storage(cluster: SqlCluster, table: str, node: str = "") -> StorageServer:
    """A ledger as clients of the router see it, or those of one node."""
    return StorageServer(node or cluster.name, partial(cluster.ledger_store, table, node), cluster.is_complete)


@contextmanager
def empty_ledger(cluster: SqlCluster, table: str) -> Iterator[StorageServer]:
    ledger = storage(cluster, table)
    clear(ledger)  # an interrupted run may have left it
    cluster.create_ledger(table)
    try:
        yield ledger
    finally:
        clear(ledger)


def record_primary(context: ScenarioContext, cluster: SqlCluster, phase: str) -> str:
    primary = poll(cluster.primary, context.clock, deadline_s=CATCH_UP_DEADLINE_S)
    context.record(ops.PRIMARY, primary, Outcome.OK if primary else Outcome.FAILED, phase=phase)
    return primary


def wait_for_entries(context: ScenarioContext, ledger: StorageServer, entries: set[str]) -> None:
    """Wait until that node has them. If it never does, its inventory shows it."""

    def has_all() -> bool:
        with closing(ledger.ledger_store()) as store:
            return entries <= store.inventory().keys()

    wait(context, has_all, CATCH_UP_DEADLINE_S)


def run_control(context: ScenarioContext, cluster: SqlCluster) -> None:
    """Cut a read replica off before the last commits, and read it as if it had been promoted."""
    copy = storage(cluster, _CONTROL_TABLE, cluster.replicas[0])
    with empty_ledger(cluster, _CONTROL_TABLE) as ledger:
        wait_for_entries(context, copy, _commit(context, ledger, "replicated"))
        with Partition((copy.server,), cluster.members, name=f"partition {CONTROL_MARK}").inject(context) as effective:
            if effective:
                _commit(context, ledger, "last")
                take_inventory(context, copy, ops.CONTROL_INVENTORY)


def _commit(context: ScenarioContext, ledger: StorageServer, prefix: str) -> set[str]:
    """Returns the entries that were acknowledged."""
    entries = Entries(ops.CONTROL_WRITE, ledger.server, prefix, rate_per_s=0.0)
    names = [entries.id(0, number) for number in range(_CONTROL_COMMITS)]
    with closing(ledger.ledger_store()) as store:
        return {name for name in names if put(context, entries, store, name, context.clock.now_s())}
