"""Kills the leader of a queue under load: acknowledged messages must survive, and another node must take over."""

from __future__ import annotations

from sim.checks.recovery import RECOVERY_DEADLINE_S
from sim.faults.kill import Kill
from sim.scenario import Scenario

from ..checks.broker_drills import Promise
from .broker_drills import ASYNC, CONTROL_MESSAGES, MIXED, POLLING, UNREPLICATED, Drill, broker_drill

_SOURCE = "Jepsen total-queue (jepsen.checker); RabbitMQ documentation, Quorum Queues"
_PARAMETERS = {"control_messages": float(CONTROL_MESSAGES), "recovery_deadline_s": RECOVERY_DEADLINE_S}


def kill_leader(drill: Drill) -> None:
    victim = drill.leader
    with Kill(victim, ready=drill.serves(victim)).inject(drill.context) as killed:
        if killed:
            drill.recover(not_led_by=victim)


BROKER_LEADER = broker_drill(
    "broker-leader",
    "When a queue's leader is killed, no acknowledged message is lost and another node is elected.",
    kill_leader,
    Promise(elects=True, control=UNREPLICATED),
    consumers=ASYNC,
    source=_SOURCE,
    essential=True,
    parameters=_PARAMETERS,
)

SCENARIOS: tuple[Scenario, ...] = (
    BROKER_LEADER,
    broker_drill(
        "broker-leader-polling",
        "When a queue's leader is killed under polling consumers, no acknowledged message is lost and another "
        "is elected.",
        kill_leader,
        Promise(elects=True),
        consumers=POLLING,
        source=f"{_SOURCE}; rabbitmq/jepsen, polling clients",
    ),
    broker_drill(
        "broker-leader-mixed",
        "When a queue's leader is killed under subscribed and polling consumers, no acknowledged message is "
        "lost and another is elected.",
        kill_leader,
        Promise(elects=True),
        consumers=MIXED,
        source=f"{_SOURCE}; rabbitmq/jepsen, mixed clients",
    ),
)
