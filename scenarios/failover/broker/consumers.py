"""Kills consumers that hold unacknowledged messages: these must be redelivered."""

from __future__ import annotations

from sim.scenario import Scenario

from ..checks.broker_drills import Promise
from .broker_drills import ASYNC, EARLY_ACK, MIXED, Drill, broker_drill

_DEATHS = 3
_BETWEEN_S = 1.0


def consumers_die(drill: Drill) -> None:
    """Kill the consumers repeatedly, with the messages they hold; the control's consumer is killed as well."""
    for _ in range(_DEATHS):
        drill.reading.kill()
        if drill.early_ack is not None:
            drill.early_ack.kill()
        drill.wait_under_load(_BETWEEN_S)


SCENARIOS: tuple[Scenario, ...] = (
    broker_drill(
        "consumer-dies",
        "A killed consumer's unacknowledged messages are redelivered with the redelivered flag, so that they "
        "can be deduplicated.",
        consumers_die,
        Promise(faults=_DEATHS, flagged=True, control=EARLY_ACK),
        consumers=ASYNC,
        source="RabbitMQ documentation, Consumer Acknowledgements, Automatic Requeueing; Jepsen total-queue",
        parameters={"deaths": float(_DEATHS)},
    ),
    broker_drill(
        "consumer-dies-mixed",
        "When subscribed and polling consumers are killed, their unacknowledged messages are redelivered and "
        "no confirmed message is lost.",
        consumers_die,
        Promise(faults=_DEATHS, flagged=True),
        consumers=MIXED,
        source="RabbitMQ documentation, Consumer Acknowledgements; rabbitmq/jepsen, mixed clients",
        parameters={"deaths": float(_DEATHS)},
    ),
)
