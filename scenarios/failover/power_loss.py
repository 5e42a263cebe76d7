"""Cuts the power of a MySQL server, and of all RabbitMQ nodes: unlike after a kill, what was not synced is gone."""

from __future__ import annotations

from contextlib import ExitStack
from dataclasses import replace

from sim.checks import operations as ops
from sim.checks.durability import DurabilityPromise, judge_durability
from sim.faults.power_loss import on_volatile_disks
from sim.load.writing import Entries, writing
from sim.scenario import Capability, Scenario, ScenarioContext
from sim.servers.mysql.discovered.tuning import FLUSH

from .broker.broker_drills import (
    ASYNC,
    Drill,
    broker_drill,
    no_trouble,
    run_broker_drill,
    wait_for_confirms,
    wait_under_load,
)
from .broker.partition_observations import record_members
from .checks.broker_drills import Promise
from .checks.partitions import cluster_is_complete, with_checks
from .durability import STEADY_S, clear, database_and_control, mysql_storage, recover, take_inventory
from .mysql_crash import take_control_inventory

_RATE_PER_S, _WRITERS = 100.0, 4
_CONFIRMS_BEFORE = 10
_CACHED_S = 2.0
"""For how long Mnesia keeps an entry of its log before it writes it."""


def _mysql(context: ScenarioContext) -> None:
    """The control loses power at the same moment. It writes its log at each commit, so a kill would take nothing."""
    table = f"sim_ledger_{context.rng.getrandbits(48):012x}"
    storage, unsynced = (mysql_storage(context, each, table) for each in database_and_control(context))
    ready = {each.server: each.ready for each in (storage, unsynced)}
    entries = Entries(ops.WRITE, storage.server, "row", _RATE_PER_S, _WRITERS)
    control = Entries(ops.CONTROL_WRITE, unsynced.server, "control", _RATE_PER_S, 2)
    with ExitStack() as cleanup:
        for one in (storage, unsynced):
            cleanup.callback(clear, one)
        with on_volatile_disks(context, tuple(ready), lambda server: ready[server]()) as power_loss:
            context.servers.sql(unsynced.server).set_global(FLUSH, "2")
            with (
                writing(context, entries, storage.ledger_store) as progress,
                writing(context, control, unsynced.ledger_store) as control_progress,
            ):
                wait_under_load(context, progress, STEADY_S)
                for each in (progress, control_progress):
                    wait_for_confirms(context, each, _CONFIRMS_BEFORE, since_s=each.began_s)
                with power_loss.inject(context):
                    control_progress.stop.set()
                recover(context, progress)
        take_inventory(context, storage, ops.INVENTORY)
        take_control_inventory(context, unsynced)


def _brokers(context: ScenarioContext) -> None:
    broker = context.servers.broker()

    def has_joined(node: str) -> bool:
        return set(broker.running_nodes(node)) == set(broker.nodes)

    with on_volatile_disks(context, broker.nodes, has_joined) as power_loss:

        def cut(drill: Drill) -> None:
            # Mnesia does not sync a declaration on every node, so a queue this new could be lost as a whole.
            drill.wait_under_load(_CACHED_S)
            power_loss.disks.sync()
            drill.wait_under_load(STEADY_S)
            with power_loss.inject(context):
                pass
            drill.recover(at_least_s=0.0)
            record_members(context, broker)

        run_broker_drill(context, cut, ASYNC, control="")


_BROKERS = broker_drill(
    "broker-power-loss",
    "When all nodes lose power at once, the cluster forms again by itself and no confirmed message is lost.",
    no_trouble,
    Promise(all_down=True),
    source="RabbitMQ documentation, Quorum Queues (data safety)",
    capabilities=(Capability.POWER_LOSS,),
)

SCENARIOS: tuple[Scenario, ...] = (
    Scenario(
        name="failover/mysql-power-loss",
        claim="When a database loses power during commits, every committed transaction survives.",
        section="5",
        needs=("mysql",),
        run=_mysql,
        judge=judge_durability(
            DurabilityPromise("transactions", control=f"with {FLUSH}=2, another database lost power too")
        ),
        essential=False,
        source=f"MySQL 8.0 manual, {FLUSH}",
        parameters={"rate_per_s": _RATE_PER_S, "writers": float(_WRITERS)},
        capabilities=(Capability.POWER_LOSS,),
    ),
    replace(_BROKERS, run=_brokers, judge=with_checks(_BROKERS.judge, cluster_is_complete)),
)
