"""RabbitMQ nodes that run but are impaired: paused, with delayed or lost packets, short of CPU or disk space."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from sim.faults.cpu_squeeze import CpuSqueeze
from sim.faults.disk_full import DiskFull
from sim.faults.fault import Fault
from sim.faults.latency import Latency
from sim.faults.loss import Loss
from sim.faults.pause import Pause
from sim.scenario import Scenario

from ..checks.broker_drills import Promise
from ..checks.partitions import elections_bounded, led_by_majority, with_checks
from .broker_drills import ASYNC, MIXED, Drill, broker_drill
from .partitions import cut

_QUORUM = "RabbitMQ documentation, Quorum Queues"
SLOW_S = 8.0
SHORT_PAUSE_S = 2.0
DELAY_S, JITTER_S = 0.2, 0.05
LOSS_PERCENT = 5.0
_MOST_ELECTIONS = 2


def _frozen_leader(drill: Drill) -> None:
    """Pause the leader until another one is elected and confirms messages, then resume it: it must step down."""
    victim = drill.leader
    with Pause(victim).inject(drill.context) as frozen:
        if frozen:
            drill.recover()
    drill.recover(at_least_s=0.0)


def _with(fault: Callable[[Drill], Fault], for_s: float = SLOW_S) -> Callable[[Drill], None]:
    return lambda drill: cut(drill, fault(drill), for_s)


FROZEN = broker_drill(
    "broker-paused-leader",
    "When the leader is paused another is elected; once resumed, the old one steps down and no acknowledged "
    "message is lost.",
    _frozen_leader,
    Promise(),
    consumers=MIXED,
    source=_QUORUM,
)
DELAY = broker_drill(
    "broker-delay",
    "With 200 ms of added latency each way between the nodes, no message is lost and leadership stays stable.",
    _with(lambda drill: Latency(drill.broker.nodes, DELAY_S, JITTER_S, drill.broker.nodes)),
    Promise(),
    consumers=MIXED,
    source=_QUORUM,
    parameters={"delay_s": DELAY_S, "jitter_s": JITTER_S, "slow_s": SLOW_S},
)
LOSS = broker_drill(
    "broker-packet-loss",
    "With 5 % packet loss between the nodes, no message is lost and leadership stays stable.",
    _with(lambda drill: Loss(drill.broker.nodes, LOSS_PERCENT, drill.broker.nodes)),
    Promise(),
    consumers=MIXED,
    source=_QUORUM,
    parameters={"percent": LOSS_PERCENT, "slow_s": SLOW_S},
)

SCENARIOS: tuple[Scenario, ...] = (
    broker_drill(
        "broker-paused-leader-short",
        "When the leader is paused for two seconds, no acknowledged message is lost.",
        _with(lambda drill: Pause(drill.leader), SHORT_PAUSE_S),
        Promise(),
        consumers=ASYNC,
        source=_QUORUM,
        parameters={"pause_s": SHORT_PAUSE_S},
    ),
    replace(FROZEN, judge=with_checks(FROZEN.judge, led_by_majority)),
    replace(DELAY, judge=with_checks(DELAY.judge, elections_bounded(_MOST_ELECTIONS))),
    replace(LOSS, judge=with_checks(LOSS.judge, elections_bounded(_MOST_ELECTIONS))),
    broker_drill(
        "broker-cpu-squeeze",
        "When the leader is throttled to 0.05 cores, no acknowledged message is lost and service recovers.",
        _with(lambda drill: CpuSqueeze(drill.leader, 0.05)),
        Promise(),
        consumers=ASYNC,
        source=_QUORUM,
        parameters={"cores": 0.05, "slow_s": SLOW_S},
    ),
    broker_drill(
        "broker-disk-full",
        "When a node's disk is full, publishers are blocked, no acknowledged message is lost, and publishing "
        "resumes afterwards.",
        _with(lambda drill: DiskFull(drill.leader), 4.0),
        Promise(),
        consumers=ASYNC,
        source="RabbitMQ documentation, Free Disk Space Alarms",
    ),
)
