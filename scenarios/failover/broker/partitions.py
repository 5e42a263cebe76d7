"""Partitions of the RabbitMQ cluster: halves, a ring, one node alone, one-way; shorter and longer than the net tick.

Two mechanisms detect silent nodes. Erlang's net tick considers a peer down after 60 s of silence, plus or minus a
quarter (the RabbitMQ default; the document sets none), and only then does the documented autoheal act. A quorum queue
does not wait for that: a publish needs the answer of a majority at once, and Ra's own failure detector, which polls
once a second, makes the majority elect another leader within seconds. So queues must survive a partition of 12 s, which
autoheal does not notice. During the partition each member is asked twice for its log position. If every log grew, the
partition had no effect, and the run proves nothing. Autoheal is tested with a partition that is longer than a shortened
net tick (``broker-autoheal``).

rabbitmq/jepsen tests both cases in similar proportions: its net tick is 15 s, its partitions last 10 s (two thirds of
it) and 30 s (twice it), and Ra polls every second, as here.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from sim.checks import operations as ops
from sim.errors import SimError
from sim.faults.fault import Fault
from sim.faults.partition import Partition
from sim.faults.partition_shapes import MajoritiesRing, Sides, fixed_halves, halves, isolated
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext

from ..checks.broker_drills import Promise
from ..checks.metadata_store import judge_minority_declare, of_mnesia
from ..checks.partitions import (
    auto_healed,
    confirmed_before_heal,
    led_by_majority,
    partition_took_effect,
    publisher_was_affected,
    with_checks,
)
from .broker_drills import ASYNC, MIXED, POLLING, Drill, broker_drill, wait
from .partition_observations import (
    record_log_positions,
    record_members,
    record_metadata_store,
    shorter_tick,
    uses_khepri,
    watching_logs,
)

CUT_S = 12.0
"""Shorter than the net tick, and several times the detection time of Ra."""
BLIP_S = 3.0
_POSITION_REFRESH_S = 5.5
"""A node updates its reported log position every 5 s, so after 5.5 s the value is from within the partition."""
TICK_S = 8
LONG_CUT_S = 16.0
"""Twice a net tick shortened to 8 s, as in Jepsen's longer partition, so that the net tick detects it."""

_JEPSEN = "rabbitmq/jepsen, partition nemeses; Jepsen total-queue (jepsen.checker)"
_PARTITIONS = "RabbitMQ documentation, Clustering and Network Partitions"
_QUORUM = "RabbitMQ documentation, Quorum Queues"
_CUT = {"cut_s": CUT_S}


def cut(drill: Drill, fault: Fault, for_s: float = CUT_S, *, splits: bool = False) -> None:
    """Keep the fault this long, then wait for new confirms. With ``splits`` record the members' log positions, too."""
    with fault.inject(drill.context) as effective:
        if effective and splits:
            _record_log_positions(drill, lambda: drill.wait_under_load(for_s - _POSITION_REFRESH_S))
        elif effective:
            drill.wait_under_load(for_s)
    drill.recover(at_least_s=0.0)


def _record_log_positions(drill: Drill, meanwhile: Callable[[], object]) -> None:
    """Record the members' log positions at the beginning and at the end of the partition.

    A busy node may not answer, or update its position late, so that the first one is from before the partition. Then
    the partition lasts for a third reading.
    """
    drill.wait_under_load(_POSITION_REFRESH_S)
    first = record_log_positions(drill.context, drill.broker, drill.queue)
    meanwhile()
    second = record_log_positions(drill.context, drill.broker, drill.queue)
    all_answered = len(first) == len(second) == len(drill.broker.nodes)
    if not all_answered or all(first[node] != second[node] for node in first):
        drill.wait_under_load(CUT_S - _POSITION_REFRESH_S)
        record_log_positions(drill.context, drill.broker, drill.queue)


def _until_confirmed(drill: Drill, sides: Sides, at_least_s: float) -> None:
    """Keep the partition until the majority confirms messages again, and at least this long."""
    with Partition(*sides).inject(drill.context) as effective:
        if effective:
            _record_log_positions(drill, lambda: drill.recover(at_least_s=at_least_s - _POSITION_REFRESH_S))
    drill.recover(at_least_s=0.0)


def _isolate_leader(drill: Drill) -> None:
    _until_confirmed(drill, _leader_alone(drill), CUT_S)


def _split(sides: Callable[[Drill], Sides], *, one_way: bool = False) -> Callable[[Drill], None]:
    def trouble(drill: Drill) -> None:
        side, other = sides(drill)
        cut(drill, Partition(side, other, one_way=one_way), CUT_S, splits=True)

    return trouble


def _random_halves(drill: Drill) -> Sides:
    return halves(drill.broker.nodes, drill.context.rng)


def _leader_alone(drill: Drill) -> Sides:
    return isolated(drill.broker.nodes, drill.leader)


def _ring(drill: Drill) -> None:
    cut(drill, MajoritiesRing(drill.broker.nodes, drill.context.rng.getrandbits(32)), splits=True)


def _blip(drill: Drill) -> None:
    with watching_logs(drill.context, drill.broker):
        cut(drill, Partition(*_random_halves(drill)), BLIP_S)
        drill.wait_for_members()
    record_members(drill.context, drill.broker)


def _longer_than_the_tick(drill: Drill) -> None:
    if uses_khepri(drill.broker):
        # Recorded only with Khepri, where it changes what this drill can prove.
        record_metadata_store(drill.context, drill.broker, drill.broker.nodes[0])
    with (
        shorter_tick(drill.context, drill.broker, TICK_S),
        watching_logs(drill.context, drill.broker),
    ):
        _until_confirmed(drill, _leader_alone(drill), LONG_CUT_S)
        wait(drill.context, lambda: any(map(drill.broker.partitions, drill.broker.nodes)), 10.0)
    record_members(drill.context, drill.broker)


def _publisher_alone(drill: Drill) -> Sides:
    return isolated(drill.broker.nodes, drill.pipeline.node or drill.leader)


_PLAIN_PARTITIONS = (
    *(
        broker_drill(
            f"broker-halves-{name}",
            f"When the cluster is partitioned into two random halves under {who}, no acknowledged message is lost.",
            _split(_random_halves),
            Promise(),
            consumers=consumers,
            source=_JEPSEN,
            parameters=_CUT,
        )
        for name, who, consumers in (
            ("async", "subscribed consumers", ASYNC),
            ("polling", "polling consumers", POLLING),
            ("mixed", "subscribed and polling consumers", MIXED),
        )
    ),
    broker_drill(
        "broker-fixed-halves",
        "When one fixed node is partitioned from the others, no acknowledged message is lost.",
        _split(lambda drill: fixed_halves(drill.broker.nodes)),
        Promise(),
        consumers=MIXED,
        source=_JEPSEN,
        parameters=_CUT,
    ),
    broker_drill(
        "broker-majorities-ring",
        "In a ring partition, where each node sees a different majority, nothing is confirmed or lost, and "
        "confirms resume afterwards.",
        _ring,
        Promise(silent=True),
        consumers=MIXED,
        source=f"{_JEPSEN} (with three nodes a ring leaves no pair connected in both directions)",
        parameters=_CUT,
    ),
    broker_drill(
        "broker-isolated-node",
        "When one random node is partitioned from both others, no acknowledged message is lost.",
        _split(lambda drill: isolated(drill.broker.nodes, drill.context.rng.choice(drill.broker.nodes))),
        Promise(),
        consumers=ASYNC,
        source=_JEPSEN,
        parameters=_CUT,
    ),
    broker_drill(
        "broker-one-way",
        "In a one-way partition, where the leader receives packets but its own are dropped, no acknowledged "
        "message is lost.",
        _split(_leader_alone, one_way=True),
        Promise(),
        consumers=MIXED,
        source=f"{_QUORUM}; partial partitions: Alquraan et al., OSDI 2018",
        parameters=_CUT,
    ),
)

LEADER_ALONE = broker_drill(
    "broker-isolated-leader",
    "When the leader is isolated, the majority elects another, the old one steps down, and no acknowledged "
    "message is lost.",
    _isolate_leader,
    Promise(),
    consumers=MIXED,
    source=f"{_JEPSEN}; {_QUORUM}",
    essential=True,
    parameters=_CUT,
)
PUBLISHER_ALONE = broker_drill(
    "broker-minority-publisher",
    "A publish on an isolated node is delayed, refused or unanswered, and is never lost once acknowledged.",
    _split(_publisher_alone),
    Promise(),
    consumers=ASYNC,
    source=_QUORUM,
    parameters=_CUT,
)
BLIP = broker_drill(
    "broker-short-partition",
    "A partition shorter than the net tick restarts no node and loses nothing.",
    _blip,
    Promise(),
    consumers=MIXED,
    source=_PARTITIONS,
    parameters={"cut_s": BLIP_S},
)
AUTOHEAL = broker_drill(
    "broker-autoheal",
    "After a partition longer than the net tick, autoheal restarts the losing nodes; quorum queues recover "
    "before that and lose nothing (C9).",
    _longer_than_the_tick,
    Promise(),
    consumers=MIXED,
    source=f"{_PARTITIONS}; {_JEPSEN}",
    parameters={"cut_s": LONG_CUT_S, "tick_s": float(TICK_S)},
)


def _declare_alone(context: ScenarioContext) -> None:
    """Isolate a node for longer than the net tick, and declare a queue there. With Mnesia there is nothing to test."""
    broker = context.servers.broker()
    alone = context.rng.choice(broker.nodes)
    name = f"sim.failover.{context.rng.getrandbits(48):012x}.declared"
    if record_metadata_store(context, broker, alone) == "mnesia":
        return
    side, other = isolated(broker.nodes, alone)
    with shorter_tick(context, broker, TICK_S), watching_logs(context, broker):
        with Partition(side, other).inject(context) as effective:
            if effective:
                wait(context, lambda: broker.running_nodes(alone) == (alone,), 2.5 * TICK_S)
                try:
                    broker.declare_queue(name, {"x-expires": 60_000}, node=alone)
                except SimError as error:
                    context.record(ops.DECLARED, alone, Outcome.FAILED, message=error.what)
                else:
                    context.record(ops.DECLARED, alone, Outcome.OK)
        wait(context, lambda: broker.running_nodes(alone) == broker.nodes, 60.0)
    record_members(context, broker)
    broker.delete_queue(name)


MINORITY_DECLARE = Scenario(
    name="failover/broker-minority-declare",
    claim="With Khepri (RabbitMQ 4.3) an isolated node cannot declare a queue, and autoheal has nothing to do (C9).",
    section="6",
    needs=("rabbitmq",),
    run=_declare_alone,
    judge=judge_minority_declare,
    essential=False,
    source="RabbitMQ documentation, Metadata Store (Khepri)",
    parameters={"tick_s": float(TICK_S)},
)

SCENARIOS: tuple[Scenario, ...] = (
    *(replace(one, judge=with_checks(one.judge, partition_took_effect)) for one in _PLAIN_PARTITIONS),
    replace(
        LEADER_ALONE,
        judge=with_checks(LEADER_ALONE.judge, partition_took_effect, led_by_majority, confirmed_before_heal),
    ),
    replace(PUBLISHER_ALONE, judge=with_checks(PUBLISHER_ALONE.judge, partition_took_effect, publisher_was_affected)),
    replace(BLIP, judge=with_checks(BLIP.judge, auto_healed(wanted=False))),
    replace(
        AUTOHEAL,
        judge=of_mnesia(
            with_checks(AUTOHEAL.judge, partition_took_effect, auto_healed(wanted=True), confirmed_before_heal)
        ),
    ),
    MINORITY_DECLARE,
)
