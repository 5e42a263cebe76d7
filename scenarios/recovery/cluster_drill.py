"""The common procedure of the cluster drills: write entries while nodes are lost, then check which survived."""

from __future__ import annotations

from collections.abc import Callable

from sim.checks import operations as ops
from sim.checks.recovery import RECOVERY_DEADLINE_S
from sim.faults.fault import Fault
from sim.history import Outcome
from sim.load.pacing import Progress
from sim.load.writing import Entries, writing
from sim.scenario import ScenarioContext

from ..failover.broker.broker_drills import wait, wait_for_confirms, wait_under_load
from ..failover.durability import DrillLoad, StorageServer, recover, take_inventory
from .checks.cluster_drill import AFTER, BEFORE, LEAST_WRITES, ClusterPromise, Writes

_COMPLETE_DEADLINE_S = 120.0
_SILENT_WAIT_S = 20.0
"""Most nodes are back by then. The user is told of a longer wait."""
_SHORTEST_FAULT_S = 2.0


def disrupt_under_load(
    context: ScenarioContext,
    cluster: StorageServer,
    promise: ClusterPromise,
    load: DrillLoad,
    *,
    fault: Callable[[], Fault],
    meanwhile: Callable[[], None] = lambda: None,
) -> None:
    """Write before, during and after a fault, and list the entries while it is active and after it.

    ``cluster.ready`` tells whether every node is a working member. ``fault`` is called just before the injection,
    because roles change. ``meanwhile`` runs last while the fault is active.
    """
    if not wait_until_complete(context, cluster, BEFORE):
        return
    entries = Entries(ops.WRITE, cluster.server, load.prefix, load.rate_per_s, load.writers)
    with writing(context, entries, cluster.ledger_store) as progress:
        wait_under_load(context, progress, load.steady_s)
        wait_for_confirms(context, progress, LEAST_WRITES, since_s=progress.began_s)
        with fault().inject(context) as effective:
            if effective:
                _write_during_fault(context, progress, promise.writes, load.writers)
                if promise.readable:
                    take_inventory(context, cluster, ops.SURVIVORS_INVENTORY, reads=promise.read_attempts)
                meanwhile()
        wait_until_complete(context, cluster, AFTER)
        recover(context, progress)
    take_inventory(context, cluster, ops.INVENTORY)


def _write_during_fault(context: ScenarioContext, progress: Progress, expected: Writes, writers: int) -> None:
    effect_s, attempted = context.clock.now_s(), progress.attempted

    def has_evidence() -> bool:
        if expected is Writes.REFUSED:
            # Each writer may first end an attempt that it began before the fault.
            return progress.attempted - attempted > writers
        return progress.confirmed_since(effect_s) >= LEAST_WRITES

    wait_under_load(context, progress, _SHORTEST_FAULT_S)
    # A little longer than the deadline, so that the history shows that it was missed.
    wait(context, lambda: bool(progress.failure) or has_evidence(), RECOVERY_DEADLINE_S + 2.0)


def wait_until_complete(context: ScenarioContext, cluster: StorageServer, phase: str) -> bool:
    """Wait until every node is a working member, and record whether that happened."""
    began_s = context.clock.now_s()
    complete = wait(context, cluster.ready, _SILENT_WAIT_S)
    if not complete:
        left_s = _COMPLETE_DEADLINE_S - _SILENT_WAIT_S
        context.record(ops.WAITING, cluster.server, Outcome.OK, until="it has all its nodes", deadline_s=left_s)
        complete = wait(context, cluster.ready, left_s)
    outcome = Outcome.OK if complete else Outcome.FAILED
    context.record(
        ops.CLUSTER_COMPLETE, cluster.server, outcome, phase=phase, waited_s=round(context.clock.now_s() - began_s, 3)
    )
    return complete
