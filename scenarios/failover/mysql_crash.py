"""Kills MySQL during commits. The control is another server that does not flush its log at each commit."""

from __future__ import annotations

from contextlib import ExitStack

from sim.checks import operations as ops
from sim.checks.durability import CONTROL_MARK, DurabilityPromise, judge_durability
from sim.faults.kill import Kill
from sim.history import Outcome, only
from sim.load.writing import Entries, writing
from sim.scenario import Scenario, ScenarioContext
from sim.servers.mysql.discovered.tuning import FLUSH

from .broker.broker_drills import wait_under_load
from .durability import (
    OUTAGE_S,
    STEADY_S,
    DrillLoad,
    StorageServer,
    clear,
    database_and_control,
    kill_under_load,
    mysql_storage,
    take_inventory,
)

_LOAD = DrillLoad("row", 100.0, 4, unfinished=3)
_CONTROL_PER_S = 100.0
_CUT = 5


def _run(context: ScenarioContext) -> None:
    chosen, other = database_and_control(context)
    table = f"sim_ledger_{context.rng.getrandbits(48):012x}"
    storage, unsynced = mysql_storage(context, chosen, table), mysql_storage(context, other, table)
    with ExitStack() as cleanup:
        for one in (storage, unsynced):
            cleanup.callback(clear, one)
        _run_control(context, unsynced)
        kill_under_load(context, storage, _LOAD)
        take_control_inventory(context, unsynced)


def take_control_inventory(context: ScenarioContext, unsynced: StorageServer) -> None:
    """A fault just after a flush takes nothing. The latest entries are then left out, which the report says."""
    take_inventory(context, unsynced, ops.CONTROL_INVENTORY)
    if acknowledged := _all_there(context):
        take_inventory(context, unsynced, ops.CONTROL_INVENTORY, without=frozenset(acknowledged[-_CUT:]))


def _run_control(context: ScenarioContext, storage: StorageServer) -> None:
    """The control: kill a server that flushes its log only once a second."""
    context.servers.sql(storage.server).set_global(FLUSH, "0")
    entries = Entries(ops.CONTROL_WRITE, storage.server, "control", _CONTROL_PER_S, 2)
    with writing(context, entries, storage.ledger_store) as progress:
        wait_under_load(context, progress, STEADY_S)
        fault = Kill(storage.server, ready=storage.ready, name=f"kill -9 {CONTROL_MARK}")
        with fault.inject(context):
            progress.stop.set()


def _all_there(context: ScenarioContext) -> list[str]:
    """The control's acknowledged entries in order, if none of them was lost; otherwise nothing."""
    seen = context.history.of(context.scenario)
    acknowledged = [str(o.detail["id"]) for o in only(seen, ops.CONTROL_WRITE) if o.outcome is Outcome.OK]
    found = next((o for o in reversed(only(seen, ops.CONTROL_INVENTORY)) if o.outcome is Outcome.OK), None)
    whole = set(found.detail["whole"]) if found else set()
    return acknowledged if whole.issuperset(acknowledged) else []


SCENARIOS: tuple[Scenario, ...] = (
    Scenario(
        name="failover/mysql-commits",
        claim="When a database is killed during commits, every committed transaction survives and no "
        "uncommitted one appears.",
        section="5",
        needs=("mysql",),
        run=_run,
        judge=judge_durability(
            DurabilityPromise(
                "transactions",
                control=f"with {FLUSH} off, kill -9 of another database",
                unfinished=True,
            )
        ),
        source="MySQL 8.0 manual, innodb_flush_log_at_trx_commit; Jepsen on indeterminate outcomes",
        parameters={"rate_per_s": _LOAD.rate_per_s, "writers": float(_LOAD.writers), "outage_s": OUTAGE_S},
    ),
)
