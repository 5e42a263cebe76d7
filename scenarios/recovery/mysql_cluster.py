"""The planned InnoDB cluster loses its primary or its majority, while clients commit through MySQL Router."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass, replace
from functools import partial

from sim.checks import operations as ops
from sim.documented.servers.mysql_cluster.plan import NODE_KIND, ROUTER_KIND
from sim.documented.servers.mysql_cluster.protocol import SqlCluster
from sim.faults.fault import Fault
from sim.faults.kill import Kill
from sim.faults.partition import Partition
from sim.faults.pause import Pause
from sim.faults.rolling import Rolling
from sim.faults.together import Together
from sim.history import Outcome, only
from sim.load.writing import Entries, put, writing
from sim.scenario import Scenario, ScenarioContext

from ..failover.broker.broker_drills import wait, wait_for_confirms
from ..failover.durability import DrillLoad, StorageServer, take_inventory
from .checks import mysql_cluster as checks
from .checks.cluster_drill import BEFORE, Check, ClusterPromise, judge_cluster
from .checks.mysql_cluster import DURING, FAILS_OVER, REFUSES
from .cluster_drill import disrupt_under_load, wait_until_complete
from .mysql_ledger import (
    CATCH_UP_DEADLINE_S,
    cluster_of,
    empty_ledger,
    record_primary,
    run_control,
    storage,
    wait_for_entries,
)

_TABLE, _DIRECT_TABLE = "sim_cluster_ledger", "sim_cluster_direct"
_LOAD = DrillLoad("row", rate_per_s=20.0, writers=2)
_DIRECT_PER_S = 5.0
_DEFAULT_EXPEL_TIMEOUT_S = 5.0
_REJOIN_DEADLINE_S = 120.0
_STEADY_S = 3.0


@dataclass(frozen=True, slots=True)
class _Drill:
    """A complete cluster with an empty ledger, and its ``primary`` before the fault."""

    context: ScenarioContext
    cluster: SqlCluster
    ledger: StorageServer
    promise: ClusterPromise
    primary: str

    @property
    def secondaries(self) -> tuple[str, ...]:
        return tuple(member for member in self.cluster.members if member != self.primary)

    def disrupt(self, fault: Fault, meanwhile: Callable[[], None] = lambda: None) -> None:
        disrupt_under_load(self.context, self.ledger, self.promise, _LOAD, fault=lambda: fault, meanwhile=meanwhile)

    def fail_over(self, fault: Fault, then: Callable[[str], None] = lambda _: None) -> None:
        """``then`` gets the new primary while the fault is still active."""
        self.context.record(ops.EXPEL_TIMEOUT, self.primary, Outcome.OK, seconds=self.cluster.expel_timeout_s())
        self.disrupt(fault, lambda: then(record_primary(self.context, self.cluster, DURING)))

    def kill_primary(self) -> Kill:
        return Kill(self.primary, partial(self.cluster.is_online, self.primary), _REJOIN_DEADLINE_S)


def _run(procedure: Callable[[_Drill], None], promise: ClusterPromise, context: ScenarioContext) -> None:
    cluster = cluster_of(context)
    if not wait_until_complete(context, storage(cluster, _TABLE), BEFORE):
        return
    run_control(context, cluster)
    with empty_ledger(cluster, _TABLE) as ledger:
        procedure(_Drill(context, cluster, ledger, promise, record_primary(context, cluster, BEFORE)))


def _kill(drill: _Drill) -> None:
    drill.fail_over(drill.kill_primary())


def _kill_with_default_timeout(drill: _Drill) -> None:
    planned_s = drill.cluster.expel_timeout_s()
    try:
        drill.cluster.set_expel_timeout(_DEFAULT_EXPEL_TIMEOUT_S)
        _kill(drill)
    finally:
        drill.cluster.set_expel_timeout(planned_s)


def _freeze(drill: _Drill) -> None:
    drill.fail_over(Pause(drill.primary))


def _cut_off(drill: _Drill) -> None:
    """Only the other members lose the primary: the router and a client of its own still reach it."""
    context = drill.context
    entries = Entries(ops.DIRECT_WRITE, drill.primary, "direct", _DIRECT_PER_S)
    direct = storage(drill.cluster, _DIRECT_TABLE, drill.primary)
    with empty_ledger(drill.cluster, _DIRECT_TABLE) as ledger:
        with writing(context, entries, direct.ledger_store) as progress:

            def try_beside_the_new_primary(_: str) -> None:
                # The first of these two attempts may have begun before the election.
                attempts = progress.attempted + 2
                wait(context, lambda: progress.attempted >= attempts, CATCH_UP_DEADLINE_S)
                progress.stop.set()

            wait_for_confirms(context, progress, 1, since_s=progress.began_s)
            drill.fail_over(Partition((drill.primary,), drill.secondaries), try_beside_the_new_primary)
        take_inventory(context, ledger, ops.DIRECT_INVENTORY)


def _upgrade(drill: _Drill) -> None:
    context, cluster = drill.context, drill.cluster

    def step_down(member: str) -> bool:
        """A primary that gets SIGTERM during a commit can hang until its grace period is over."""
        if cluster.primary() == member:
            cluster.switch_primary(next(other for other in cluster.members if other != member))
        return cluster.primary() not in {member, ""}

    def roll_back() -> None:
        """The fault's own healing would replace each container without stopping it first."""
        primary = cluster.primary()
        for member in sorted(cluster.members, key=lambda member: member == primary):
            if not wait(context, partial(step_down, member), _REJOIN_DEADLINE_S):
                return
            context.control.stop(member)
            context.control.replace(member, "")
            if not wait(context, partial(cluster.is_online, member), _REJOIN_DEADLINE_S):
                return

    # The primary comes last, so that it changes once each way.
    order = (*drill.secondaries, drill.primary)
    upgrade = Rolling(
        order, cluster.is_online, step_down, change_image=True, deadline_s=_REJOIN_DEADLINE_S, name="image change"
    )
    drill.disrupt(upgrade, roll_back)


def _lose_majority(drill: _Drill) -> None:
    def stays_complete() -> bool:
        """With its majority back, the group looks complete for a moment, and then expels a member that it suspected."""
        return drill.cluster.is_complete() and not wait(
            drill.context, lambda: not drill.cluster.is_complete(), _STEADY_S
        )

    steady = replace(drill, ledger=replace(drill.ledger, ready=stays_complete))
    steady.disrupt(Together(tuple(map(Pause, drill.secondaries))))


def _watch_replica(drill: _Drill) -> None:
    context, cluster, replica = drill.context, drill.cluster, drill.cluster.replicas[0]
    copy = storage(cluster, _TABLE, replica)

    def examine(new_primary: str) -> None:
        wait(context, lambda: cluster.source_of(replica) == new_primary, CATCH_UP_DEADLINE_S)
        writes = only(context.history.of(context.scenario), ops.WRITE)
        context.record(ops.REPLICA_SOURCE, replica, Outcome.OK, source=cluster.source_of(replica))
        wait_for_entries(context, copy, {str(o.detail["id"]) for o in writes if o.outcome is Outcome.OK})
        take_inventory(context, copy, ops.REPLICA_INVENTORY)
        with closing(copy.ledger_store()) as store:
            put(context, Entries(ops.DIRECT_WRITE, replica, "", 0.0), store, "on-the-replica", context.clock.now_s())

    drill.fail_over(drill.kill_primary(), examine)


def _scenario(
    name: str,
    claim: str,
    procedure: Callable[[_Drill], None],
    *own_checks: Check,
    duration_s: float,
    promise: ClusterPromise = FAILS_OVER,
) -> Scenario:
    return Scenario(
        name=f"recovery/mysql-{name}",
        claim=claim,
        section="5",
        needs=(NODE_KIND, ROUTER_KIND),
        run=partial(_run, procedure, promise),
        judge=judge_cluster(promise, checks.check_primary_was_known, checks.measure_silence, *own_checks),
        essential=False,
        source="MySQL manual, Group Replication: Responses to Failure Detection and Network Partitioning",
        expected_duration_s=duration_s,
        own_stack=True,
    )


SCENARIOS: tuple[Scenario, ...] = (
    _scenario(
        "primary-killed",
        "When the InnoDB cluster's primary is killed, writes resume on a new one and no acknowledged commit is lost.",
        _kill,
        checks.check_failover,
        duration_s=30.0,
    ),
    _scenario(
        "default-timeout",
        "With MySQL's default group_replication_member_expel_timeout of 5 s a killed primary loses no commit either, "
        "but writes pause for that long beyond the 5 s that detection takes.",
        _kill_with_default_timeout,
        checks.check_failover,
        checks.check_default_pause,
        duration_s=45.0,
    ),
    _scenario(
        "primary-cut-off",
        "A primary that is cut off from its group acknowledges no commit, even to a client that still reaches it; "
        "the others elect a new one and lose nothing.",
        _cut_off,
        checks.check_failover,
        checks.check_no_split_brain,
        duration_s=30.0,
    ),
    _scenario(
        "primary-frozen",
        "A frozen primary is replaced without the loss of an acknowledged commit, and rejoins by itself.",
        _freeze,
        checks.check_failover,
        duration_s=30.0,
    ),
    _scenario(
        "rolling-upgrade",
        "The members get another image and then the old one again, one by one under load, and no acknowledged commit "
        "is lost.",
        _upgrade,
        checks.check_all_rolled,
        duration_s=100.0,
    ),
    _scenario(
        "majority-lost",
        "A primary whose secondaries are frozen acknowledges no commit. When they resume, the group recovers by itself "
        "and nothing is lost.",
        _lose_majority,
        duration_s=30.0,
        promise=REFUSES,
    ),
    _scenario(
        "read-replica",
        "A read replica follows a new primary by itself, receives every acknowledged commit, and refuses writes.",
        _watch_replica,
        checks.check_failover,
        checks.check_replica,
        duration_s=30.0,
    ),
)
