"""Kills no node, a follower, or a majority of the nodes, to compare the outage with that of a failed leader."""

from __future__ import annotations

from contextlib import ExitStack

from sim.faults.kill import Kill
from sim.scenario import Scenario

from ..checks.broker_drills import Promise
from .broker_drills import ASYNC, MIXED, OUTAGE_S, POLLING, Drill, broker_drill, no_trouble

_JEPSEN = "Jepsen total-queue (jepsen.checker), rabbitmq/jepsen"
_QUORUM = "RabbitMQ documentation, Quorum Queues"
_NOISE_MS = 400.0
_RAFT_NOTE = "Raft elects the leader: cluster_partition_handling (autoheal) is not involved (C9)"


def kill_follower(drill: Drill) -> None:
    """Kill a follower that the publisher is not connected to: a lost connection would look like an outage."""
    victim = next(node for node in drill.followers if node != drill.pipeline.node)
    with Kill(victim, ready=drill.serves(victim)).inject(drill.context) as killed:
        if killed:
            drill.recover()


def kill_majority(drill: Drill) -> None:
    """Kill the leader and one follower. The last node must confirm nothing until either of them is back."""
    victims = (drill.leader, drill.followers[0])
    with ExitStack() as faults:
        killed = [
            faults.enter_context(Kill(victim, ready=drill.serves(victim)).inject(drill.context)) for victim in victims
        ]
        if all(killed):
            drill.wait_under_load(OUTAGE_S)
    drill.recover(at_least_s=0.0)


SCENARIOS: tuple[Scenario, ...] = (
    *(
        broker_drill(
            f"broker-no-fault-{name}",
            f"Without a fault, {who} receive every message once, and every queue is empty at the end.",
            no_trouble,
            Promise(faults=0),
            consumers=consumers,
            source=_JEPSEN,
        )
        for name, who, consumers in (
            ("async", "subscribed consumers", ASYNC),
            ("polling", "polling consumers", POLLING),
            ("mixed", "subscribed and polling consumers", MIXED),
        )
    ),
    broker_drill(
        "broker-follower",
        "When a follower is killed, confirms continue without a gap, and it catches up after its restart.",
        kill_follower,
        Promise(quiet_ms=_NOISE_MS),
        consumers=MIXED,
        source=_QUORUM,
        parameters={"noise_ms": _NOISE_MS},
    ),
    broker_drill(
        "broker-majority",
        "When two of three nodes are killed, nothing is confirmed until one is back, and no confirmed message is lost.",
        kill_majority,
        Promise(faults=2, silent=True, by_design=_RAFT_NOTE),
        source=_QUORUM,
    ),
)
