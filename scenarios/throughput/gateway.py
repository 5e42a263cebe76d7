"""Sends the shop's requests at a fixed rate and checks the objectives; latency counts from each request's due time."""

from __future__ import annotations

from contextlib import ExitStack

from sim.checks.statistics.load_history import CONTROL, MEASURED, WARM_UP
from sim.load.open_loop import Segment
from sim.scenario import Scenario, ScenarioContext

from .checks.gateway import judge_gateway
from .direct import CONTROL_S, STALL_S, stall_actions
from .recording import record
from .shop_load import shoppers

RATE_PER_S = 20.0
WARM_UP_S = 4.0
MEASURED_S = 30.0


def run(context: ScenarioContext) -> None:
    gateway = context.servers.gateway().name

    with shoppers(context, RATE_PER_S) as engine, ExitStack() as fault:
        record(context, engine.name, gateway, engine.play(Segment(WARM_UP, RATE_PER_S, WARM_UP_S)))
        record(context, engine.name, gateway, engine.play(Segment(MEASURED, RATE_PER_S, MEASURED_S)))
        stall = stall_actions(context, fault, gateway)
        record(context, engine.name, gateway, engine.play(Segment(CONTROL, RATE_PER_S, CONTROL_S), stall))


GATEWAY = Scenario(
    name="throughput/gateway",
    claim="At a minimum request rate, 99 % of requests succeed and 99 % are answered within a second of "
    "their scheduled time.",
    section="9",
    needs=("gateway", "service"),
    all_services=True,
    needs_reset_after=True,
    run=run,
    judge=judge_gateway,
    essential=False,
    source="document, section 9 (alert above 1 s); wrk2 on coordinated omission; SRE workbook on error budgets",
    parameters={
        "rate_per_s": RATE_PER_S,
        "warm_up_s": WARM_UP_S,
        "measured_s": MEASURED_S,
        "control_s": CONTROL_S,
        "stall_s": STALL_S,
    },
)
