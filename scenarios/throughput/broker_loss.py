"""Kills a RabbitMQ node at 70 % of the maximum load, and measures the outage until the objectives are met again.

That load must first be handled steadily. If it is not, the measured maximum was too high, and the next lower rate is
used instead. The node stays down during the load: the platform must work without it, and on a single machine a starting
node would take CPU time from the others.
"""

from __future__ import annotations

from contextlib import ExitStack
from dataclasses import replace

from sim.checks.statistics.load_history import WARM_UP
from sim.documented.load.shop_engine import ShopEngine
from sim.errors import SimError, Unreachable
from sim.faults.kill import Kill
from sim.load.open_loop import Segment
from sim.load.timed_actions import TimedAction
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocols.messaging_protocol import BrokerCluster
from sim.services.contract.queues import requests_queue

from .checks.broker_loss import KNEE_SHARE, LOADED, RECOVERY_BOUND_S, STEADY, judge_broker_loss
from .knee import WARM_UP_S, Ladder
from .knee_steps import carried_rates, take_over_steps
from .recording import record
from .shop_load import inject_until_closed, shoppers

LADDER = Ladder((20.0, 40.0, 70.0, 110.0, 160.0, 220.0, 300.0), step_s=5.0, refinements=0)
STEADY_S = 8.0
OUTAGE_S = RECOVERY_BOUND_S
_CALM_S = 5.0


def broker_loss(ladder: Ladder = LADDER) -> Scenario:
    def run(context: ScenarioContext) -> None:
        taken_over = bool(take_over_steps(context))
        if taken_over and not carried_rates(context):
            return  # the recorded steps show why: the objectives are not met even without a fault
        gateway = context.servers.gateway().name
        with shoppers(
            context, KNEE_SHARE * carried_rates(context)[0] if taken_over else ladder.rates_per_s[-1]
        ) as engine:
            if taken_over:
                # Open connections and fill caches before the measurement.
                first = Segment(WARM_UP, KNEE_SHARE * carried_rates(context)[0], WARM_UP_S)
                record(context, engine.name, gateway, engine.play(first))
            else:
                ladder.climb(context, engine)
                context.clock.sleep_s(_CALM_S)
            rate_per_s = _steady_rate(context, engine, ladder)
            if not rate_per_s:
                return
            segment = Segment(LOADED, rate_per_s, STEADY_S + OUTAGE_S)
            victim = _busiest(context)
            broker = context.servers.broker()
            kill = Kill(victim, ready=lambda: _serves(broker, victim))
            with ExitStack() as fault:
                actions = (TimedAction(STEADY_S, lambda: inject_until_closed(fault, kill, context)),)
                record(context, engine.name, gateway, engine.play(segment, actions))

    return Scenario(
        name="throughput/broker-loss",
        claim="At 70 % of the maximum load (the knee), the objectives are met again within 30 s after a broker "
        "node is killed.",
        section="6",
        needs=("gateway", "service", "rabbitmq"),
        needs_reset_after=True,
        run=run,
        judge=judge_broker_loss,
        essential=False,
        source="document, sections 6 (automatic election) and 9; SRE workbook on burn rates",
        parameters={
            "knee_share": KNEE_SHARE,
            "steady_s": STEADY_S,
            "outage_s": OUTAGE_S,
            "recovery_bound_s": RECOVERY_BOUND_S,
        },
    )


def _steady_rate(context: ScenarioContext, engine: ShopEngine, ladder: Ladder) -> float:
    """The highest rate that is handled steadily, at the given share of each measured maximum; 0.0 if none is."""
    rates = (round(KNEE_SHARE * knee_per_s, 1) for knee_per_s in carried_rates(context))
    proof = replace(ladder, step_s=STEADY_S)
    return next((rate for rate in rates if proof.carries(context, engine, rate, prefix=STEADY)), 0.0)


def _busiest(context: ScenarioContext) -> str:
    """The node that leads the busiest service's request queue. Raises Unreachable if the queue has no leader."""
    queue = requests_queue(context.topology.services["products"].name)
    leader = str((context.servers.broker().queue(queue) or {}).get("leader", ""))
    if not leader:
        raise Unreachable(f"The queue {queue} has no leader.")
    return leader


def _serves(broker: BrokerCluster, node: str) -> bool:
    try:
        return node in broker.running_nodes(node)
    except SimError:
        return False
