"""Restarts RabbitMQ nodes under load: a rolling restart, a follower that has to catch up, and all nodes at once."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from sim.faults.kill import Kill
from sim.faults.rolling import Rolling
from sim.faults.terminate import Terminate
from sim.faults.together import Together
from sim.scenario import Capability, Scenario

from ..checks.broker_drills import Promise
from ..checks.partitions import (
    cluster_is_complete,
    no_election_after_rejoin,
    restarted_one_by_one,
    with_checks,
)
from .broker_drills import ASYNC, MIXED, Drill, broker_drill
from .partition_observations import record_members, record_replicas

AWAY_S = 6.0
_REUNION_S = 300.0
"""How long restarted nodes wait for each other before they give up: ten times 30 s."""
_QUORUM = "RabbitMQ documentation, Quorum Queues"
_UPGRADING = "RabbitMQ documentation, Upgrading (check_if_node_is_quorum_critical)"


def _serves(drill: Drill) -> Callable[[str], bool]:
    """A check whether the node is back in the cluster and its replica of the queue is online."""

    def ready(node: str) -> bool:
        found = drill.broker.queue(drill.queue) or {}
        return node in drill.broker.running_nodes(node) and node in found.get("online", ())

    return ready


def _roll(drill: Drill) -> None:
    """Restart the nodes in turn, each once no quorum queue would lose its majority without it."""
    gate = drill.broker.quorum_critical
    with Rolling(drill.broker.nodes, _serves(drill), lambda node: not gate(node)).inject(drill.context):
        pass
    drill.recover(at_least_s=0.0)


def _follower_away(drill: Drill) -> None:
    """Keep a follower down while hundreds of messages are published, so that it has to catch up."""
    victim = next(node for node in drill.followers if node != drill.pipeline.node)
    with Kill(victim, ready=drill.serves(victim)).inject(drill.context) as killed:
        if killed:
            drill.wait_under_load(AWAY_S)
    drill.wait_for_members()
    record_replicas(drill.context, drill.broker, drill.queue)


def _all_down(drill: Drill) -> None:
    faults = tuple(Terminate(node, drill.serves(node), ready_deadline_s=_REUNION_S) for node in drill.broker.nodes)
    with Together(faults).inject(drill.context):
        pass
    drill.recover(at_least_s=0.0)
    record_members(drill.context, drill.broker)


ROLLING = broker_drill(
    "broker-rolling-restart",
    "A rolling restart, in which each node waits until no queue would lose its majority, loses no acknowledged "
    "message.",
    _roll,
    Promise(),
    consumers=MIXED,
    source=_UPGRADING,
    capabilities=(Capability.POD_CHANGES,),
)
REJOIN = broker_drill(
    "broker-rejoin",
    "A node that was down catches up when it rejoins, and triggers no election.",
    _follower_away,
    Promise(),
    consumers=ASYNC,
    source=_QUORUM,
    parameters={"away_s": AWAY_S},
)

ALL_NODES = broker_drill(
    "broker-all-nodes",
    "When all nodes are stopped and started, the cluster forms again by itself and no acknowledged message is lost.",
    _all_down,
    Promise(faults=3, all_down=True),
    consumers=ASYNC,
    source="RabbitMQ documentation, Clustering (restarting a cluster); Quorum Queues",
)

SCENARIOS: tuple[Scenario, ...] = (
    replace(ROLLING, judge=with_checks(ROLLING.judge, restarted_one_by_one(3))),
    replace(REJOIN, judge=with_checks(REJOIN.judge, no_election_after_rejoin)),
    replace(ALL_NODES, judge=with_checks(ALL_NODES.judge, cluster_is_complete)),
)
