"""A short Locust run of shoppers who check out through the gateway while others browse."""

from __future__ import annotations

from contextlib import ExitStack

from sim.checks import operations as ops
from sim.checks.statistics.load_history import CONTROL, MEASURED, WARM_UP
from sim.documented.checks.facts import ask
from sim.documented.load.arrivals import customers_needed
from sim.documented.load.people import People
from sim.documented.seeding.gateway_adapter import GatewayAdapter
from sim.load.open_loop import Segment
from sim.scenario import Scenario, ScenarioContext

from .checks.checkouts import judge_checkouts
from .direct import CONTROL_S, STALL_S, in_attempt, stall_actions
from .recording import record
from .shop_load import people_for, shoppers

_MIX = {"checkout": 25, "browse": 75}
"""Checkouts alone would saturate two slow cores before there are enough samples for a 99th percentile."""
_ONE_PAGE = {"limit": 100}
"""Far more orders than one shopper has the time to place."""
RATE_PER_S = 24.0
WARM_UP_S = 2.0
MEASURED_S = 15.0
"""A 99th percentile needs 299 samples."""


def run(context: ScenarioContext) -> None:
    gateway = context.servers.gateway().name
    people = people_for(context, customers_needed(_MIX, RATE_PER_S))
    measured = in_attempt(Segment(MEASURED, RATE_PER_S, MEASURED_S), context.attempt)
    with shoppers(context, RATE_PER_S, _MIX, people) as engine, ExitStack() as fault:
        record(context, engine.name, gateway, engine.play(Segment(WARM_UP, RATE_PER_S, WARM_UP_S)))
        record(context, engine.name, gateway, engine.play(measured))
        ask(context, ops.ORDER_COUNT, gateway, lambda: _count_orders(context, people))
        stall = stall_actions(context, fault, gateway)
        record(context, engine.name, gateway, engine.play(Segment(CONTROL, RATE_PER_S, CONTROL_S), stall))


def _count_orders(context: ScenarioContext, people: People) -> int:
    shop = GatewayAdapter(context.servers.gateway(), context.clock, context.rng)
    pages = [
        shop.as_bearer(customer.token).call("GET", "/api/orders", query=_ONE_PAGE) for customer in people.customers
    ]
    return sum(len(page.document["items"]) for page in pages)


CHECKOUTS = Scenario(
    name="throughput/checkouts",
    claim="The gateway sustains a minimum rate of checkouts, each of which leaves an order; 99 % of the requests "
    "succeed within a second of their scheduled time.",
    section="9",
    needs=("gateway", "service"),
    all_services=True,
    needs_reset_after=True,
    run=run,
    judge=judge_checkouts,
    source="document, section 9 (alert above 1 s); wrk2 on coordinated omission",
    parameters={
        "rate_per_s": RATE_PER_S,
        "warm_up_s": WARM_UP_S,
        "measured_s": MEASURED_S,
        "control_s": CONTROL_S,
        "stall_s": STALL_S,
    },
)
