"""Scenarios without their time limits, for ``sim run --scenarios`` beside other tests."""

from __future__ import annotations

from dataclasses import replace

from sim.scenarios.failover.broker.broker_drills import MIXED, broker_drill
from sim.scenarios.failover.broker.broker_nodes import kill_follower
from sim.scenarios.failover.checks.broker_drills import Promise

from sim.history import Outcome
from sim.scenario import ScenarioContext

_FOLLOWER = broker_drill(
    "broker-follower",
    "When a follower is killed, no acknowledged message is lost, and it catches up after its restart.",
    kill_follower,
    Promise(),
    consumers=MIXED,
    source="failover/broker-follower, without its limit for a gap between confirms",
)


def _run(context: ScenarioContext) -> None:
    """A scenario begins with its first observation, and the drill's own may take seconds."""
    context.record("began", "", Outcome.OK)
    _FOLLOWER.run(context)


SCENARIOS = [replace(_FOLLOWER, name="untimed/broker-follower", run=_run)]
